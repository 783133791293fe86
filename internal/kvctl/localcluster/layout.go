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
)

// host is where all nodes listen. A local cluster has no access control, so it
// does not listen on the network.
const host = "127.0.0.1"

// The ports of a node, from its RESP port on. Nodes are portsPerNode apart.
const (
	respOffset = iota
	peerOffset
	metricsOffset
	httpOffset
	clusterOffset
	portsUsed    // of portsPerNode
	portsPerNode = 10
)

// MaxNodes is how many nodes a local cluster can have.
const MaxNodes = 100

// Addresses are where a node listens, as host:port.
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

// checkPorts tells which port of a node is taken, if any, before its process
// finds out. first is the node's first port.
func checkPorts(first int, name string) error {
	for p := first; p < first+portsUsed; p++ {
		listener, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(p)))
		if errors.Is(err, syscall.EADDRINUSE) {
			return fmt.Errorf("port %d of node %s is in use by %s", p, name, holder(p, runtime.GOOS))
		}
		if err != nil {
			return fmt.Errorf("port %d of node %s cannot be used: %w", p, name, err)
		}
		listener.Close()
	}
	return nil
}

// holder is who probably has a port.
func holder(port int, system string) string {
	if system == "darwin" && (port == 5000 || port == 7000) {
		return "another program, probably the macOS AirPlay Receiver"
	}
	return "another program"
}

// freePorts names ports for that many nodes that are free at the moment.
func freePorts(nodes int) string {
	port, err := FreePort(nodes)
	if err != nil {
		return "PORT"
	}
	return strconv.Itoa(port)
}

// blockPorts is how far apart FreePort puts clusters: ten nodes have room in a block.
const blockPorts = portsPerNode * MaxNodes / 10

// FreePort returns a base port whose ports are all free for that many nodes. No other call gets them for as long as this
// process lives, in whichever process it is.
func FreePort(nodes int) (int, error) {
	// Below the range that Linux takes for outgoing connections (32768), so that
	// none of them gets in the way later.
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

// claimed are the listeners that mark blocks as taken. They are never closed, or the garbage collector would.
var claimed struct {
	sync.Mutex
	listeners []net.Listener
}

// claim marks all blocks that a cluster reaches into, each by its first node's last port, which no node uses. It looks at no
// port of a block that is taken: another process may be about to listen there.
func claim(base, nodes int) (claims []net.Listener, ok bool) {
	for block := base; block < firstPort(base, nodes); block += blockPorts {
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(block+portsPerNode-1)))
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
		_ = l.Close() // nobody has connected
	}
}

// nodeName is what a node may be called: it is the name of a folder and of a
// seat.
var nodeName = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,40}[a-z0-9])?$`)

func checkName(name string) error {
	if !nodeName.MatchString(name) {
		return fmt.Errorf("node name %q: must consist of lowercase letters, digits and dashes, such as n4", name)
	}
	return nil
}

// slotOf is the slot that a name asks for: n1 has slot 0, n2 slot 1, and so on.
// False for other names.
func slotOf(name string) (int, bool) {
	if len(name) < 2 || name[0] != 'n' || name[1] == '0' {
		return 0, false
	}
	n, err := strconv.Atoi(name[1:])
	return n - 1, err == nil && n >= 1 && n <= MaxNodes
}
