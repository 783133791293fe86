package exposure

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/ringkv/ringkv/test/exposure/probe"
	"github.com/ringkv/ringkv/test/need"
)

// network is a bridge between machines. It is in a namespace of its own, so no packet can leave it.
type network struct {
	t        *testing.T
	bridge   *machine
	machines []*machine
}

func newNetwork(t *testing.T) *network {
	if testing.Short() {
		t.Skip("slow: starts real processes")
	}
	need.Program(t, "ip", "iproute2")
	n := &network{t: t, bridge: newMachine(t)}
	n.bridge.ip("link add bridge type bridge", "link set bridge up")
	return n
}

// add connects a new machine.
func (n *network) add() *machine {
	m := newMachine(n.t)
	n.machines = append(n.machines, m)
	number := len(n.machines)
	m.address = "10.78.0." + strconv.Itoa(number)
	n.bridge.ip(
		fmt.Sprintf("link add port%d type veth peer name eth0 netns %d", number, m.thread),
		fmt.Sprintf("link set port%d master bridge up", number),
	)
	m.ip("link set lo up", "address add "+m.address+"/24 dev eth0", "link set eth0 up")
	return m
}

// machine is a network namespace with a working directory. It lasts as long as its thread, on which its sockets and processes are created.
type machine struct {
	t       *testing.T
	address string
	dir     string
	thread  int
	work    chan func()
	ended   chan struct{}
}

func newMachine(t *testing.T) *machine {
	m := &machine{t: t, dir: t.TempDir(), work: make(chan func()), ended: make(chan struct{})}
	created := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so that the thread ends with the goroutine
		m.thread = unix.Gettid()
		created <- unix.Unshare(unix.CLONE_NEWNET)
		for {
			select {
			case f := <-m.work:
				f()
			case <-m.ended:
				return
			}
		}
	}()
	t.Cleanup(func() { close(m.ended) })
	err := <-created
	if errors.Is(err, unix.EPERM) {
		need.Missing(t, "network namespaces cannot be created: run the test as root")
	}
	require.NoError(t, err)
	return m
}

// do runs f in the machine's namespace.
func (m *machine) do(f func() error) error {
	result := make(chan error, 1)
	select {
	case m.work <- func() { result <- f() }:
		return <-result
	case <-m.ended:
		return net.ErrClosed
	}
}

func (m *machine) ip(commands ...string) {
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n"))
	var out strings.Builder
	cmd.Stderr = &out
	require.NoError(m.t, m.do(cmd.Run), "%v: %s", commands, &out)
}

// dial connects from the machine. The host must be an IP address, because a name would be dialed on another thread.
func (m *machine) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = m.do(func() error {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// ports returns the TCP ports on which the machine listens, at any address.
func (m *machine) ports() (ports []uint16) {
	for _, table := range []string{"tcp", "tcp6"} {
		content, err := os.ReadFile(fmt.Sprintf("/proc/self/task/%d/net/%s", m.thread, table))
		if errors.Is(err, os.ErrNotExist) {
			continue // a kernel without IPv6
		}
		require.NoError(m.t, err)
		ports = append(ports, probe.ListeningPorts(string(content))...)
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

// at returns the address at which other machines reach a port.
func (m *machine) at(port uint16) string {
	return netip.AddrPortFrom(netip.MustParseAddr(m.address), port).String()
}
