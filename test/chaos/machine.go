//go:build linux

package chaos

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// machine is a node and its environment: a process, a volume and a network link.
type machine struct {
	process
	number    int
	dir       string // contains the log file and the volume
	volume    string // path of the volume
	kind      volumeKind
	disk      *crashDisk // nil unless the volume can simulate a power loss
	addrs     localcluster.Addresses
	admin     *admin.Client
	leaving   atomic.Bool // the coordinator was asked to decommission it
	corrupted atomic.Bool // its volume was corrupted in this round, so it may fail to start
	failing   atomic.Bool // disk errors were injected in this round, so it is expected to exit
	filled    atomic.Bool // its volume was filled in this round

	volumeMu sync.Mutex // held while the volume is modified
	removed  bool       // it was taken away; guarded by volumeMu
}

// volumeKind is the type of storage behind a node's volume.
type volumeKind string

const (
	volumeDir     volumeKind = "directory"
	volumeTmpfs   volumeKind = "tmpfs"
	volumeCrashFS volumeKind = "power"
)

// kindOf assigns volume kinds in rotation. Of every five machines, three can lose power, enough for all replicas of a
// partition; one can fill up; and one uses a plain directory.
func kindOf(number int, m *capabilities) volumeKind {
	switch {
	case m.noSandbox != "":
	case number%5 < 3 && m.noFUSE == "":
		return volumeCrashFS
	case number%5 == 3 && m.noTmpfs == "":
		return volumeTmpfs
	}
	return volumeDir
}

// tmpfsBytes fits a node's log segments and ballast file with little to spare.
const tmpfsBytes = "640m"

func mountTmpfs(at string) error { return unix.Mount("tmpfs", at, "tmpfs", 0, "size="+tmpfsBytes) }

// newMachine creates and starts a machine with an empty volume.
func (c *chaos) newMachine(number int) (*machine, error) {
	m := &machine{number: number, kind: cmp.Or(c.volumes, kindOf(number, c.caps)), dir: filepath.Join(c.dir, namespace(number))}
	m.volume = filepath.Join(m.dir, "volume")
	if err := os.MkdirAll(m.volume, 0o755); err != nil {
		return nil, err
	}
	bind := "127.0.0.1"
	m.addrs = localcluster.AddressesOf(c.basePort, number-1)
	m.launch = func(start func() error) error { return start() }
	if c.network != nil {
		bind = address(number)
		port := func(n int) string { return net.JoinHostPort(bind, strconv.Itoa(n)) }
		m.addrs = localcluster.Addresses{RESP: port(6379), Cluster: port(6380), HTTP: port(8080), Peer: port(7000), Metrics: port(9090)}
		m.launch = func(start func() error) error { return inNamespace(number, start) }
		if err := c.network.attach(number); err != nil {
			return nil, err
		}
	}
	var err error
	switch m.kind {
	case volumeTmpfs:
		err = mountTmpfs(m.volume)
	case volumeCrashFS:
		m.disk, err = mountCrashDisk(m.volume)
	}
	if err != nil {
		return nil, fmt.Errorf("volume of %s: %w", namespace(number), err)
	}
	m.admin = admin.NewClient(m.addrs.Peer)
	m.process.name = namespace(number)
	m.logFile = filepath.Join(m.dir, "node.log")
	port := func(at string) string { _, port, _ := net.SplitHostPort(at); return port }
	m.args = []string{
		filepath.Join(c.binaries, "kvnode"), "--name", m.name, "--dir", filepath.Join(m.volume, "data"), "--bind", bind,
		"--resp-port", port(m.addrs.RESP), "--cluster-port", port(m.addrs.Cluster), "--http-port", port(m.addrs.HTTP),
		"--peer-port", port(m.addrs.Peer), "--metrics-port", port(m.addrs.Metrics), "--drain-timeout", "5s",
		"--protected-mode", "no", "--require-peer-tls=false", // the network is private to the run
	}
	if c.soak != nil {
		m.args = append(m.args, c.soak.nodeFlags()...)
	}
	m.onUnexpectedExit = func(how string) { c.nodeDied(m, how) }
	return m, m.run()
}

// Expected consequences of faults, which the report counts.
const (
	countVolumeReplaced  = "nodes whose damaged volume was replaced"
	countDiskFailureExit = "nodes that exited because their disk failed"
	countFullVolumeExit  = "starts of a new node that failed because its volume was full"
)

// nodeDied handles an unexpected exit, and reports a problem unless an injected fault explains it.
func (c *chaos) nodeDied(m *machine, how string) {
	last, recent := lastLines(m.logFile, 3), lastLines(m.logFile, 10)
	switch all := lastLines(m.logFile, 200); {
	case strings.Contains(all, "panic:") || strings.Contains(all, "fatal error:"):
		c.problem("%s panicked (%s): %s", m.name, how, all)
	case m.failing.Load() && strings.Contains(recent, syscall.EIO.Error()):
		// The exit may come long after the fault: the node may have been paused, or restarted on the failing disk.
		c.logf("%s exited as expected (%s): %s", m.name, how, last)
		c.count(countDiskFailureExit)
	case m.filled.Load() && strings.Contains(lastLines(m.logFile, 1), syscall.ENOSPC.Error()) && m.isNew():
		// Only a node that has run before has space in reserve. This one must start when the volume has space again.
		c.logf("%s cannot initialize its full volume (%s): %s", m.name, how, last)
		c.count(countFullVolumeExit)
	case m.corrupted.Load():
		// The node reports that its log is beyond repair. The other replicas have the data, so replace the volume as an
		// administrator would.
		c.logf("%s does not start from its damaged volume (%s), which is replaced: %s", m.name, how, last)
		c.count(countVolumeReplaced)
		if err := m.wipe(); err != nil && !m.failing.Load() { // on a failing disk, the next exit retries
			c.problem("%s: %v", m.name, err)
		}
	default:
		c.problem("%s exited unexpectedly (%s): %s", m.name, how, last)
	}
}

// isNew reports whether the node on the machine's volume has not joined the cluster yet.
func (m *machine) isNew() bool {
	_, err := os.Stat(filepath.Join(m.volume, "data", "map.json"))
	return errors.Is(err, os.ErrNotExist)
}

// wipe empties the machine's volume. Its process must be down.
func (m *machine) wipe() error {
	m.volumeMu.Lock()
	defer m.volumeMu.Unlock()
	if m.removed {
		return nil
	}
	return os.RemoveAll(filepath.Join(m.volume, "data"))
}

// lastLines returns the last n lines of a log file.
func lastLines(name string, n int) string {
	b, err := os.ReadFile(name)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(b)), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n    ")
}
