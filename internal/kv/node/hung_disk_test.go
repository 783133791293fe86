package node_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// hangingFS is a volume whose operations wait while a lock is held. reads applies to the contents of files, and others to the rest.
type hangingFS struct {
	vfs.FS
	reads, others sync.RWMutex
	// freeReads is the number of reads that still pass without the lock.
	freeReads atomic.Int64
}

// hang holds the locks until the returned function is called or the test ends.
func hang(t *testing.T, locks ...*sync.RWMutex) (release func()) {
	for _, lock := range locks {
		lock.Lock()
	}
	release = sync.OnceFunc(func() {
		for _, lock := range locks {
			lock.Unlock()
		}
	})
	t.Cleanup(release)
	return release
}

func pass(lock *sync.RWMutex) {
	lock.RLock()
	defer lock.RUnlock()
}

func (fs *hangingFS) open(open func(string) (vfs.File, error), name string) (vfs.File, error) {
	pass(&fs.others)
	f, err := open(name)
	if err != nil {
		return nil, err
	}
	return hangingFile{f, fs}, nil
}

func (fs *hangingFS) Create(name string) (vfs.File, error) { return fs.open(fs.FS.Create, name) }
func (fs *hangingFS) Open(name string) (vfs.File, error)   { return fs.open(fs.FS.Open, name) }

func (fs *hangingFS) OpenReadWrite(name string) (vfs.File, error) {
	return fs.open(fs.FS.OpenReadWrite, name)
}

func (fs *hangingFS) Usage(dir string) (vfs.Usage, error) {
	pass(&fs.others)
	return fs.FS.Usage(dir)
}

type hangingFile struct {
	vfs.File
	fs *hangingFS
}

func (f hangingFile) ReadAt(p []byte, offset int64) (int, error) {
	if f.fs.freeReads.Add(-1) < 0 {
		pass(&f.fs.reads)
	}
	return f.File.ReadAt(p, offset)
}

func (f hangingFile) WriteAt(p []byte, offset int64) (int, error) {
	pass(&f.fs.others)
	return f.File.WriteAt(p, offset)
}

func volumeOf(n *nodetest.Node) *hangingFS { return n.Options.FS.(*hangingFS) }

func startWithHangingVolumes(t *testing.T, partitions int, configure func(*nodetest.Node)) []*nodetest.Node {
	return nodetest.Start(t, nodetest.Options{Nodes: 3, Partitions: partitions, Configure: func(n *nodetest.Node) {
		n.Options.FS = &hangingFS{FS: n.Options.FS}
		configure(n)
	}})
}

// awaitProblems waits until the health model reports exactly the given problems.
func awaitProblems(t *testing.T, nodes []*nodetest.Node, want ...string) {
	fixture.WaitFor(t, fmt.Sprintf("the problems %q", want), func() bool {
		var o health.Observation
		for _, n := range nodes {
			status, err := n.Node.Status(t.Context())
			require.NoError(t, err)
			o.Nodes = append(o.Nodes, health.Node{Name: n.Options.Name, Status: status})
		}
		var found []string
		for _, f := range health.Check(o, health.Commands{}) {
			found = append(found, f.Message)
		}
		return slices.Equal(found, want)
	})
}

func TestClusterServesWhileTheLeadersVolumeHangs(t *testing.T) {
	t.Parallel()
	nodes := startWithHangingVolumes(t, 2, func(*nodetest.Node) {})
	a, b := nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2)
	sick := nodetest.Leader(t, 0, nodes...)
	release := hang(t, &volumeOf(sick).reads, &volumeOf(sick).others)
	for i, n := range slices.Concat([]*nodetest.Node{sick}, nodes) {
		require.Equal(t, fmt.Sprintf(":%d\r\n", i+1), n.Do("INCR", "counter"))
		require.Equal(t, "+OK\r\n", n.Do("MSET", a, n.Options.Name, b, n.Options.Name))
		require.Equal(t, nodetest.Bulk(n.Options.Name), sick.Do("GET", b))
	}
	require.False(t, sick.Leads(0) || sick.Leads(1))
	awaitProblems(t, nodes, "the disk of "+sick.Options.Name+" does not respond")

	for _, name := range []string{"first", "second"} { // the second change meets the first one's write
		_, err := sick.Node.ChangeUsers(t.Context(), cluster.ChangeUsers{By: "test", Set: []cluster.SetUser{{Name: name}}})
		require.NoError(t, err)
		require.NotNil(t, sick.Node.Users().User(name))
	}

	release()
	awaitProblems(t, nodes)
	next := nodetest.Leader(t, 0, nodes...)
	hang(t, &volumeOf(next).others)
	require.Equal(t, ":5\r\n", next.Do("INCR", "counter"))
	require.Equal(t, "+OK\r\n", next.Do("MSET", a, "last", b, "last"))
}

func TestHungVolumesOfAnIdleClusterAreReported(t *testing.T) {
	t.Parallel()
	nodes := startWithHangingVolumes(t, 1, func(*nodetest.Node) {})
	leader := nodetest.Leader(t, 0, nodes...)
	var followers []string
	for _, n := range nodes {
		if n != leader {
			hang(t, &volumeOf(n).others)
			followers = append(followers, n.Options.Name)
		}
	}
	awaitProblems(t, nodes, "the disk of "+strings.Join(followers, ", ")+" does not respond, so writes fail in 1 partition: 0")
}

func TestColdValuesAreServedWhileTheLeadersReadsHang(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ isForwarded, lacksLease bool }{
		"to its own clients": {}, "to another node's": {isForwarded: true}, "without a lease": {lacksLease: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := startWithHangingVolumes(t, 1, func(n *nodetest.Node) {
				n.Options.Tiering, n.Options.MemoryLimit = true, 4<<20
				if c.lacksLease {
					n.Options.Timing.LeaseTicks = 1
				}
			})
			const keys = 150
			value := strings.Repeat("v", 60<<10)
			sick := nodetest.Leader(t, 0, nodes...)
			for i := range keys {
				require.Equal(t, "+OK\r\n", sick.Do("SET", fmt.Sprint("k", i), value))
			}
			reader := sick
			if c.isForwarded {
				reader = nodes[(slices.Index(nodes, sick)+1)%len(nodes)]
			}
			hang(t, &volumeOf(sick).reads)
			for i := range keys {
				require.Equal(t, nodetest.Bulk(value), reader.Do("GET", fmt.Sprint("k", i)))
			}
			require.False(t, sick.Leads(0))
		})
	}
}

// The follower needs entries that the leader has only on its disk.
func TestLeaderWhoseReadsHangResignsAlthoughAFollowerIsBehind(t *testing.T) {
	t.Parallel()
	nodes := startWithHangingVolumes(t, 1, func(n *nodetest.Node) { n.Options.Tiering, n.Options.MemoryLimit = true, 4<<20 })
	sick := nodetest.Leader(t, 0, nodes...)
	i := slices.Index(nodes, sick)
	behind, other := nodes[(i+1)%3], nodes[(i+2)%3]
	behind.StopAndWaitForPeers(sick, other)
	value := strings.Repeat("v", 60<<10)
	for i := range 150 {
		require.Equal(t, "+OK\r\n", sick.Do("SET", fmt.Sprint("k", i), value))
	}
	hang(t, &volumeOf(sick).reads)
	behind.Start()
	require.Equal(t, nodetest.Bulk(value), sick.Do("GET", "k0"))
	require.False(t, sick.Leads(0))
}
