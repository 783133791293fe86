//go:build linux

package chaos

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// network is a bridge with a veth link to every node. Node i has the address 10.77.0.i; clients and the coordinator use
// bridgeAddress.
type network struct {
	mu        sync.Mutex
	rules     map[string]int  // reference counts of filters, by node and rule; guarded by mu
	shaped    map[int]bool    // nodes with a throttled link; guarded by mu
	unplugged map[int]int     // number of faults keeping each link down; guarded by mu
	attached  map[int]bool    // nodes that have a link; guarded by mu
	failed    func(err error) // called if a network change fails, which invalidates the run
}

const bridgeAddress = "10.77.0.254"

func address(node int) string { return "10.77.0." + strconv.Itoa(node) }

func namespace(node int) string { return "n" + strconv.Itoa(node) }

func newNetwork(failed func(error)) (*network, error) {
	n := &network{rules: map[string]int{}, shaped: map[int]bool{}, unplugged: map[int]int{}, attached: map[int]bool{}, failed: failed}
	return n, runCommands(
		"ip link add chaos0 type bridge",
		"ip addr add "+bridgeAddress+"/24 dev chaos0",
		"ip link set chaos0 up",
	)
}

// runCommands runs the command lines in order and stops at the first error.
func runCommands(lines ...string) error {
	for _, line := range lines {
		words := strings.Fields(line)
		if err := command(words[0], words[1:]...); err != nil {
			return err
		}
	}
	return nil
}

// attach creates a node's network namespace and link. It is idempotent.
func (n *network) attach(node int) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.attached[node] {
		return nil
	}
	n.attached[node] = true
	name := namespace(node)
	return runCommands(
		"ip netns add "+name,
		"ip link add v"+name+" type veth peer name eth0 netns "+name,
		"ip link set v"+name+" master chaos0 up",
		"ip -n "+name+" link set lo up",
		"ip -n "+name+" addr add "+address(node)+"/24 dev eth0",
		"ip -n "+name+" link set eth0 up",
	)
}

// inNamespace runs start on a thread in a node's network namespace, which child processes inherit.
func inNamespace(node int, start func() error) error {
	failure := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread exits with the goroutine
		failure <- func() error {
			f, err := os.Open("/run/netns/" + namespace(node))
			if err != nil {
				return err
			}
			defer f.Close()
			if err := unix.Setns(int(f.Fd()), unix.CLONE_NEWNET); err != nil {
				return fmt.Errorf("enter the network of node %d: %w", node, err)
			}
			return start()
		}()
	}()
	return <-failure
}

// filter drops a node's incoming packets that match rule until the returned function is called.
func (n *network) filter(node int, rule ...string) (end func()) {
	key := fmt.Sprint(node, rule)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.rules[key]++; n.rules[key] == 1 {
		n.reportError(n.iptables(node, "-A", rule))
	}
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.rules[key]--; n.rules[key] == 0 {
			n.reportError(n.iptables(node, "-D", rule))
		}
	}
}

func (n *network) iptables(node int, action string, rule []string) error {
	args := append([]string{"netns", "exec", namespace(node), "iptables", "-w", action, "INPUT"}, rule...)
	return command("ip", append(args, "-j", "DROP")...)
}

func (n *network) reportError(err error) {
	if err != nil {
		n.failed(err)
	}
}

// dropFrom drops all packets that node receives from another node.
func (n *network) dropFrom(node, from int) (end func()) { return n.filter(node, "-s", address(from)) }

// dropSomeFrom is like dropFrom for the given fraction of the packets.
func (n *network) dropSomeFrom(node, from int, share float64) (end func()) {
	return n.filter(node, "-s", address(from), "-m", "statistic", "--mode", "random", "--probability", strconv.FormatFloat(share, 'f', 2, 64))
}

// dropRandomly drops the given fraction of a node's incoming packets.
func (n *network) dropRandomly(node int, share float64) (end func()) {
	return n.filter(node, "-i", "eth0", "-m", "statistic", "--mode", "random", "--probability", strconv.FormatFloat(share, 'f', 2, 64))
}

// throttle limits a node's outgoing bandwidth to rate. Up to half a second of traffic is queued and the rest is
// dropped.
func (n *network) throttle(node int, rate string) (end func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.shaped[node] {
		return func() {}
	}
	n.shaped[node] = true
	n.reportError(command("tc", "-n", namespace(node), "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", rate, "burst", "16kb",
		"latency", "500ms"))
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.shaped[node] = false
		n.reportError(command("tc", "-n", namespace(node), "qdisc", "del", "dev", "eth0", "root"))
	}
}

// unplug disconnects a node from all peers and clients.
func (n *network) unplug(node int) (end func()) {
	set := func(by int, state string) {
		n.mu.Lock()
		defer n.mu.Unlock()
		before := n.unplugged[node]
		n.unplugged[node] += by
		if before == 0 || n.unplugged[node] == 0 {
			n.reportError(command("ip", "link", "set", "v"+namespace(node), state))
		}
	}
	set(1, "down")
	return func() { set(-1, "up") }
}
