package localcluster

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"runtime"
	"strconv"
	"sync"
	"syscall"

	"github.com/ringkv/ringkv/internal/tcp"
)

// host is the address on which all nodes listen. A local cluster has no access control by default, so it stays on
// loopback.
const host = "127.0.0.1"

// Offsets of a node's ports from its RESP port. Consecutive nodes are portsPerNode apart.
const (
	respOffset = iota
	peerOffset
	metricsOffset
	httpOffset
	clusterOffset
	portsUsed    // number of ports in use
	portsPerNode = 10
)

// MaxNodes is the maximum number of nodes in a local cluster.
const MaxNodes = 100

// Addresses are a node's listen addresses, as host:port.
type Addresses struct {
	RESP    string `json:"resp"`              // plain Redis clients: base + 10*slot
	Peer    string `json:"peer"`              // other nodes and the coordinator: + 1
	Metrics string `json:"metrics,omitempty"` // Prometheus and health: + 2
	HTTP    string `json:"http,omitempty"`    // HTTP and gRPC: + 3
	Cluster string `json:"cluster,omitempty"` // Redis cluster clients: + 4
}

// AddressesOf returns the addresses of the node in a slot (0, 1, 2, ...) of a
// cluster whose first port is base.
func AddressesOf(base, slot int) Addresses { return addressesFrom(firstPort(base, slot)) }

// addressesFrom returns the addresses of a node whose first port is first.
func addressesFrom(first int) Addresses {
	at := func(offset int) string { return net.JoinHostPort(host, strconv.Itoa(first+offset)) }
	return Addresses{
		RESP:    at(respOffset),
		Peer:    at(peerOffset),
		Metrics: at(metricsOffset),
		HTTP:    at(httpOffset),
		Cluster: at(clusterOffset),
	}
}

func firstPort(base, slot int) int { return base + portsPerNode*slot }

// checkPorts returns an error if one of a node's ports, starting at first, is in use. This catches conflicts before the
// process starts.
func checkPorts(first int, name string) error {
	for p := first; p < first+portsUsed; p++ {
		_, err := tcp.Probe(net.JoinHostPort(host, strconv.Itoa(p)))
		if errors.Is(err, syscall.EADDRINUSE) {
			return fmt.Errorf("port %d of node %s is in use by %s", p, name, likelyPortOwner(p, runtime.GOOS))
		}
		if err != nil {
			return fmt.Errorf("port %d of node %s cannot be used: %w", p, name, err)
		}
	}
	return nil
}

// likelyPortOwner describes the program that is probably using a port.
func likelyPortOwner(port int, system string) string {
	if system == "darwin" && (port == 5000 || port == 7000) {
		return "another program, probably the macOS AirPlay Receiver"
	}
	return "another program"
}

// freePorts suggests a currently free base port for the given number of nodes, for use in error messages.
func freePorts(nodes int) string {
	port, err := FreePort(nodes)
	if err != nil {
		return "PORT"
	}
	return strconv.Itoa(port)
}

// blockPorts is the size of the port blocks that FreePort allocates. A block fits ten nodes.
const blockPorts = portsPerNode * MaxNodes / 10

// FreePort returns a base port with enough free ports for the given number of nodes. The ports stay reserved against
// other calls, in any process, until this process exits.
func FreePort(nodes int) (int, error) {
	// Stay below Linux's ephemeral port range, which starts at 32768, so that outgoing connections cannot take the
	// ports later.
	const first, last = 17000, 32000
next:
	for base := first; base+portsPerNode*nodes < last; base += blockPorts {
		claims, ok := claim(base, nodes)
		if !ok {
			continue
		}
		for slot := range nodes {
			if checkPorts(firstPort(base, slot), "") != nil {
				release(claims)
				continue next
			}
		}
		claimed.Lock()
		claimed.listeners = append(claimed.listeners, claims...)
		claimed.Unlock()
		return base, nil
	}
	return 0, fmt.Errorf("cannot find %d consecutive free ports between %d and %d", portsPerNode*nodes, first, last)
}

// claimed holds the listeners that reserve blocks, so that the garbage collector does not close them.
var claimed struct {
	sync.Mutex
	listeners []net.Listener
}

// claim reserves every block that a cluster needs by listening on the last port of the block's first node, which nodes
// do not use. It probes no other port of a reserved block, because another process may be about to listen there.
func claim(base, nodes int) (claims []net.Listener, ok bool) {
	for block := base; block < firstPort(base, nodes); block += blockPorts {
		l, err := tcp.Listen(net.JoinHostPort(host, strconv.Itoa(block+portsPerNode-1)))
		if err != nil {
			release(claims)
			return nil, false
		}
		claims = append(claims, l)
	}
	return claims, true
}

func release(claims []net.Listener) {
	for _, l := range claims {
		_ = l.Close() // never accepted a connection
	}
}

// nodeName matches valid node names, which are also used as directory and member names.
var nodeName = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,40}[a-z0-9])?$`)

func checkName(name string) error {
	if !nodeName.MatchString(name) {
		return fmt.Errorf("node name %q: must consist of lowercase letters, digits and dashes, such as n4", name)
	}
	return nil
}

// slotOf returns the slot implied by a name: 0 for n1, 1 for n2, and so on. It returns false for other names.
func slotOf(name string) (int, bool) {
	if len(name) < 2 || name[0] != 'n' || name[1] == '0' {
		return 0, false
	}
	n, err := strconv.Atoi(name[1:])
	return n - 1, err == nil && n >= 1 && n <= MaxNodes
}
