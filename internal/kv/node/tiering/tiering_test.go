package tiering_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

const (
	memoryLimit = 3 << 20
	valueBytes  = 4000
	valuesDir   = "/data/values"
	ok          = "+OK\r\n"
)

func tiered(n *nodetest.Node) {
	n.Options.MemoryLimit, n.Options.Tiering, n.Options.HistoryBytes, n.Options.Log.RetainBytes = memoryLimit, true, 16<<10, 1
}

func start(t *testing.T, nodes, partitions int) []*nodetest.Node {
	t.Parallel()
	return nodetest.Start(t, nodetest.Options{Nodes: nodes, Partitions: partitions, Configure: tiered})
}

func key(i int) string { return fmt.Sprint("key:", i) }

func value(i, version int) string {
	return strings.Repeat(fmt.Sprintf("%7d:%2d", i, version), valueBytes/10)
}

// each runs a command for every number below count, many at a time, and checks the replies.
func each(t *testing.T, n *nodetest.Node, count int, args func(i int) []string, want func(i int) string) {
	t.Helper()
	const window = 32
	for from := 0; from < count; from += window {
		var calls []*command.Call
		for i := from; i < min(from+window, count); i++ {
			calls = append(calls, n.NewCall(args(i)...))
		}
		n.Node.Submit(slices.Clone(calls))
		for i, c := range calls {
			if reply := fixture.Reply(t, c); want != nil && reply != want(from+i) || want == nil && reply[0] == '-' {
				t.Fatalf("%.40q: unexpected reply %.200q", c.Args, reply)
			}
		}
	}
}

func setStrings(t *testing.T, n *nodetest.Node, count, version int) {
	t.Helper()
	each(t, n, count, func(i int) []string { return []string{"SET", key(i), value(i, version)} }, nil)
}

func requireStrings(t *testing.T, n *nodetest.Node, count, version int) {
	t.Helper()
	each(t, n, count, func(i int) []string { return []string{"GET", key(i)} }, func(i int) string { return nodetest.Bulk(value(i, version)) })
}

// collections has, for each type, the commands that add and read element i, and the reply to the read.
var collections = []struct {
	add, read func(i int) []string
	want      func(i int) string
}{
	{
		func(i int) []string { return []string{"HSET", "hash", key(i), value(i, 0)} },
		func(i int) []string { return []string{"HGET", "hash", key(i)} },
		func(i int) string { return nodetest.Bulk(value(i, 0)) },
	},
	{
		func(i int) []string { return []string{"RPUSH", "list", value(i, 0)} },
		func(i int) []string { return []string{"LINDEX", "list", fmt.Sprint(i)} },
		func(i int) string { return nodetest.Bulk(value(i, 0)) },
	},
	{
		func(i int) []string { return []string{"SADD", "set", value(i, 0)} },
		func(i int) []string { return []string{"SISMEMBER", "set", value(i, 0)} },
		func(int) string { return ":1\r\n" },
	},
	{
		func(i int) []string { return []string{"ZADD", "sorted", fmt.Sprint(i), value(i, 0)} },
		func(i int) []string { return []string{"ZRANK", "sorted", value(i, 0)} },
		func(i int) string { return fmt.Sprintf(":%d\r\n", i) },
	},
	{
		func(i int) []string { return []string{"XADD", "stream", fmt.Sprint(i+1, "-0"), "f", value(i, 0)} },
		func(i int) []string { return []string{"XRANGE", "stream", fmt.Sprint(i + 1), fmt.Sprint(i + 1)} },
		func(i int) string {
			return "*1\r\n*2\r\n" + nodetest.Bulk(fmt.Sprint(i+1, "-0")) + "*2\r\n" + nodetest.Bulk("f") + nodetest.Bulk(value(i, 0))
		},
	},
}

// fill adds count strings, and count elements to a collection of each type.
func fill(t *testing.T, n *nodetest.Node, count int) {
	t.Helper()
	setStrings(t, n, count, 0)
	for _, c := range collections {
		each(t, n, count, c.add, nil)
	}
}

func requireFilled(t *testing.T, n *nodetest.Node, count int) {
	t.Helper()
	requireStrings(t, n, count, 0)
	for _, c := range collections {
		each(t, n, count, c.read, c.want)
	}
}

func status(t *testing.T, n *nodetest.Node) *cluster.NodeStatus {
	t.Helper()
	s, err := n.Node.Status(context.Background())
	require.NoError(t, err)
	return s
}

func spill(t *testing.T, nodes ...*nodetest.Node) {
	t.Helper()
	for _, n := range nodes {
		require.NoError(t, n.Node.Tiering().SpillAll())
	}
}

// crash restarts a node after a power loss.
func crash(t *testing.T, n *nodetest.Node) {
	t.Helper()
	fs := n.Options.FS.(*crashfs.FS)
	n.Stop()
	n.Options.FS = fs.Crash(0.5, 1)
	n.Start()
	nodetest.WaitReady(t, n)
}

// requireEqualReplicas waits until the nodes have the same state of a partition, and checks that none has waited for the disk.
func requireEqualReplicas(t *testing.T, partition uint32, nodes ...*nodetest.Node) {
	t.Helper()
	fixture.WaitFor(t, "equal replicas", func() bool {
		hashes := map[string]bool{}
		for _, n := range nodes {
			s, err := n.Node.PartitionState(context.Background(), partition)
			require.NoError(t, err)
			hashes[s.Hash] = true
		}
		return len(hashes) == 1 && !hashes[""]
	})
	for _, n := range nodes {
		if tier := status(t, n).Tier; tier != nil {
			require.Zero(t, tier.BlockingReads)
		}
	}
}

func TestTenTimesTheMemoryLimitSurvivesAPowerLoss(t *testing.T) {
	n := start(t, 1, 2)[0]
	const count = 10 * memoryLimit / valueBytes / 7
	fill(t, n, count)
	requireFilled(t, n, count)
	require.Less(t, n.Node.MemoryPeak(), uint64(memoryLimit+memoryLimit/4))
	require.Greater(t, status(t, n).Tier.ColdBytes, uint64(9*memoryLimit))
	requireEqualReplicas(t, 0, n)

	crash(t, n)
	requireFilled(t, n, count)
	require.Less(t, n.Node.MemoryPeak(), uint64(memoryLimit+memoryLimit/4))
}

func TestCleanerFreesTheSpaceOfDeadValues(t *testing.T) {
	n := start(t, 1, 1)[0]
	const count = 2000
	setStrings(t, n, count, 0)
	spill(t, n)
	each(t, n, count/2, func(i int) []string { return []string{"DEL", key(2*i + 1)} }, nil)
	fixture.WaitFor(t, "the cleaner", func() bool { return status(t, n).Tier.FileBytes < count/2*valueBytes*3/2 })

	crash(t, n)
	each(t, n, count/2, func(i int) []string { return []string{"GET", key(2 * i)} },
		func(i int) string { return nodetest.Bulk(value(2*i, 0)) })
	require.Equal(t, ok, n.Do("FLUSHALL"))
	fixture.WaitFor(t, "all files to be deleted", func() bool {
		names, err := n.Options.FS.List(valuesDir)
		return err == nil && len(names) == 0
	})
}

// Power is lost while values are being written, spilled and cleaned.
func TestAcknowledgedWritesSurviveAPowerLossAtAnyTime(t *testing.T) {
	n := start(t, 1, 1)[0]
	const count = 1500
	versions, r := make([]int, count), rand.New(rand.NewPCG(1, 2))
	setStrings(t, n, count, 0)
	for round := 1; round <= 3; round++ {
		changed := r.Perm(count)[:count/2]
		each(t, n, len(changed), func(i int) []string {
			versions[changed[i]] = round
			return []string{"SETRANGE", key(changed[i]), "0", value(changed[i], round)}
		}, nil)
		crash(t, n)
	}
	each(t, n, count, func(i int) []string { return []string{"GET", key(i)} },
		func(i int) string { return nodetest.Bulk(value(i, versions[i])) })
}

func TestReplicasAgreeWhetherOrNotTheyTier(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: 3, Partitions: 2, Configure: func(n *nodetest.Node) {
		if n.Options.Name != "n3" {
			tiered(n)
		}
	}})
	const count = 200
	fill(t, nodes[0], count)
	a, b := nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2)
	for _, step := range [][]string{
		{"SET", a, value(1, 1), ok},
		{"APPEND", a, "!", ":4001\r\n"},
		{"RENAME", a, b, ok},
		{"GETRANGE", b, "-3", "-1", nodetest.Bulk(" 1!")},
		{"COPY", "hash", a, ":1\r\n"},
		{"RENAME", a, b, ok},
		{"HGET", b, key(7), nodetest.Bulk(value(7, 0))},
		{"RPUSH", a, value(1, 1), value(2, 2), ":2\r\n"},
		{"BLPOP", a, "0", "*2\r\n" + nodetest.Bulk(a) + nodetest.Bulk(value(1, 1))},
		{"EVAL", "return #redis.call('LPOP', KEYS[1]) + #redis.call('HGET', KEYS[2], 'key:9')", "2", a, b, ":8000\r\n"},
		{"PEXPIRE", b, "1", ":1\r\n"},
	} {
		spill(t, nodes[:2]...)
		require.Equal(t, step[len(step)-1], nodes[1].Do(step[:len(step)-1]...), step[0])
	}
	requireFilled(t, nodes[2], count)
	for partition := range uint32(2) {
		requireEqualReplicas(t, partition, nodes...)
	}
}

func TestReadsWithoutALease(t *testing.T) {
	for _, reads := range []cluster.Reads{cluster.ReadsIndex, cluster.ReadsAny} {
		t.Run(string(reads), func(t *testing.T) {
			t.Parallel()
			nodes := nodetest.Start(t, nodetest.Options{Nodes: 2, Configure: tiered, EditMap: func(m *cluster.Map) { m.Settings.Reads = reads }})
			setStrings(t, nodes[0], 50, 0)
			requireEqualReplicas(t, 0, nodes...)
			for _, n := range nodes {
				spill(t, nodes...)
				requireStrings(t, n, 50, 0)
			}
			requireEqualReplicas(t, 0, nodes...)
		})
	}
}

func TestSplitAndMerge(t *testing.T) {
	nodes := start(t, 2, 1)
	const count = 250
	fill(t, nodes[0], count)
	nodetest.Split(t, 0, nodes...)
	requireFilled(t, nodes[1], count)
	crash(t, nodes[1])
	nodetest.WaitReady(t, nodes...)
	requireEqualReplicas(t, 1, nodes...)
	nodetest.Merge(t, 1, nodes...)
	requireFilled(t, nodes[0], count)
	requireEqualReplicas(t, 0, nodes...)
}

// addLearner adds a replica of partition 0 on a node.
func addLearner(t *testing.T, leader, on *nodetest.Node, id uint64) {
	t.Helper()
	s := status(t, leader)
	require.NoError(t, on.Node.CreateReplica(context.Background(), cluster.CreateReplica{ClusterID: s.ClusterID, ID: id}))
	require.NoError(t, leader.Node.ChangeConfig(context.Background(), cluster.ChangeConfig{
		ClusterID: s.ClusterID, ExpectedIndex: s.Replicas[0].Config.Index, AddLearners: []cluster.Replica{{ID: id, Node: on.Node.ID()}},
	}))
}

func TestNewReplicaSpillsWhileItIsFilled(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: 2, Replicas: 1, Configure: tiered})
	const count = 500
	fill(t, nodes[0], count)
	addLearner(t, nodes[0], nodes[1], 2)
	requireEqualReplicas(t, 0, nodes...)
	require.Less(t, nodes[1].Node.MemoryPeak(), uint64(memoryLimit+memoryLimit/4))

	crash(t, nodes[1])
	requireEqualReplicas(t, 0, nodes...)
	removal := cluster.RemoveReplica{ClusterID: status(t, nodes[1]).ClusterID, ID: 2}
	require.NoError(t, nodes[1].Node.RemoveReplica(context.Background(), removal))
	fixture.WaitFor(t, "the replica's files to be deleted", func() bool { return status(t, nodes[1]).Tier.FileBytes == 0 })
}

func TestMovedValuesStayColdOnBothSides(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: 3, Replicas: 1, Configure: func(n *nodetest.Node) {
		tiered(n)
		n.Options.MemoryLimit, n.Options.Tiering = 100*memoryLimit, n.Options.Name != "n3"
	}})
	fill(t, nodes[0], 200)
	spill(t, nodes[0])
	before := status(t, nodes[0]).Tier
	for i, n := range nodes[1:] {
		addLearner(t, nodes[0], n, uint64(2+i))
		requireEqualReplicas(t, 0, nodes[0], n)
	}
	after := status(t, nodes[0]).Tier
	require.Equal(t, before.Reads, after.Reads)
	require.Equal(t, before.ColdBytes, after.ColdBytes)
	require.Greater(t, status(t, nodes[1]).Tier.ColdBytes, before.ColdBytes*3/4)
}

func TestCorruptValueIsNotMoved(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: 2, Replicas: 1, Configure: tiered})
	setStrings(t, nodes[0], 10, 0)
	spill(t, nodes[0])
	file := path.Join(valuesDir, "0000000001.val")
	require.NoError(t, nodes[0].Options.FS.(*crashfs.FS).Flip(file, 5*valueBytes+1, 3))
	addLearner(t, nodes[0], nodes[1], 2)
	awaitQuarantine(t, nodes[0], "value file "+file+" is corrupt")
	require.Zero(t, status(t, nodes[1]).Replicas[0].Keys)
}

func awaitQuarantine(t *testing.T, n *nodetest.Node, reason string) {
	t.Helper()
	fixture.WaitFor(t, "the quarantine", func() bool { return status(t, n).Replicas[0].State == cluster.ReplicaQuarantined })
	require.Contains(t, strings.Join(status(t, n).Problems, "\n"), reason)
}

func TestCorruptFileQuarantinesItsReplicaAndAnotherServesTheRead(t *testing.T) {
	nodes := start(t, 3, 1)
	setStrings(t, nodes[0], 10, 0)
	leader := nodetest.Leader(t, 0, nodes...)
	spill(t, leader)
	file := path.Join(valuesDir, "0000000001.val")
	require.NoError(t, leader.Options.FS.(*crashfs.FS).Flip(file, 5*valueBytes+1, 3))
	requireStrings(t, leader, 10, 0)
	awaitQuarantine(t, leader, "value file "+file+" is corrupt")
}

func TestMissingFileIsNamedAtStartupAndNoOtherIsDeleted(t *testing.T) {
	n := start(t, 1, 1)[0]
	const count = 1000
	setStrings(t, n, count, 0)
	spill(t, n)
	each(t, n, count/2, func(i int) []string { return []string{"DEL", key(count - 1 - i)} }, nil)
	fixture.WaitFor(t, "a snapshot", func() bool { return status(t, n).Tier.FileBytes < count*valueBytes*3/4 })
	n.Stop()
	fs := n.Options.FS.(*crashfs.FS)
	names, err := fs.List(valuesDir)
	require.NoError(t, err)
	require.NoError(t, fs.MkdirAll("/elsewhere"))
	move := func(from, to string) {
		for _, name := range names[:len(names)-1] {
			require.NoError(t, fs.Rename(path.Join(from, name), path.Join(to, name)))
		}
	}
	move(valuesDir, "/elsewhere")
	n.Start()
	awaitQuarantine(t, n, ".val is missing")

	n.Stop()
	move("/elsewhere", valuesDir)
	n.Start()
	nodetest.WaitReady(t, n)
	requireStrings(t, n, count/2, 0)
}

func TestFullVolumeRefusesWritesAndRecovers(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) {
		tiered(n)
		n.Options.FS.(*crashfs.FS).SetSize(28 << 20)
	}})[0]
	count, reply := 0, ok
	for ; reply == ok; count++ {
		reply = n.Do("SET", key(count), value(count, 0))
	}
	count--
	require.Contains(t, reply, "-DISKFULL")
	require.Greater(t, count*valueBytes, 3*memoryLimit)
	requireStrings(t, n, count, 0)

	each(t, n, count/2, func(i int) []string { return []string{"DEL", key(2 * i)} }, nil)
	for i := range count / 4 {
		fixture.WaitFor(t, "space", func() bool { return n.Do("SET", key(2*i), value(2*i, 0)) == ok })
	}
	requireStrings(t, n, count/4*2, 0)
}

func TestEvictionStartsOnlyWhenTheValueFilesAreFull(t *testing.T) {
	t.Parallel()
	const fileLimit = 3 * memoryLimit
	n := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) {
		tiered(n)
		n.Options.TieringLimit, n.Options.EvictionPolicy = fileLimit, "allkeys-lru"
	}})[0]
	setStrings(t, n, fileLimit/valueBytes/2, 0)
	require.Zero(t, n.Node.Eviction().EvictedKeys())
	setStrings(t, n, 2*fileLimit/valueBytes, 0)
	require.NotZero(t, n.Node.Eviction().EvictedKeys())
}

// Each command is short, but brings a long value or leaf into memory.
func TestShortWritesToLongColdValuesStayWithinMemory(t *testing.T) {
	t.Parallel()
	const limit, length, count = 32 << 20, 1 << 20, 64
	n := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) {
		tiered(n)
		n.Options.MemoryLimit = limit
	}})[0]
	long := strings.Repeat("v", length)
	for i := range count {
		require.Equal(t, ok, n.Do("SET", key(i), long))
	}
	for i := range count / 4 {
		require.Equal(t, fmt.Sprintf(":%d\r\n", i+1), n.Do("RPUSH", "list", long))
	}
	spill(t, n)
	require.EqualValues(t, count*5/4, status(t, n).Tier.ColdBytes/length)
	each(t, n, count, func(i int) []string { return []string{"APPEND", key(i), "!"} }, func(int) string { return ":1048577\r\n" })
	require.Less(t, n.Node.MemoryPeak(), uint64(limit+limit/4))
	requireEqualReplicas(t, 0, n)
}

func TestSwitchingOnAndOff(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{})[0]
	require.Nil(t, n.Node.Tiering())
	const count = 300
	fill(t, n, count)

	tiered(n)
	crash(t, n)
	requireFilled(t, n, count)
	require.Less(t, n.Node.MemoryPeak(), uint64(memoryLimit+memoryLimit/2))
	nodetest.UpdateMap(t, func(m *cluster.Map) { m.Settings.CompactionOperations = 1 }, n)
	require.Equal(t, ok, n.Do("SET", "last", "write"))
	fixture.WaitFor(t, "a snapshot", n.Node.Replicas()[0].HasSnapshotFile)

	n.Options.Tiering, n.Options.MemoryLimit = false, 0
	crash(t, n)
	fixture.WaitFor(t, "the values to return", func() bool { return status(t, n).Tier.FileBytes == 0 })
	crash(t, n)
	require.Nil(t, n.Node.Tiering())
	requireFilled(t, n, count)
}

// blockingFS delays the reads of value files while its gate is locked.
type blockingFS struct {
	vfs.FS
	gate    sync.RWMutex
	waiting atomic.Int32
}

type blockingFile struct {
	vfs.File
	fs *blockingFS
}

func (fs *blockingFS) Create(name string) (vfs.File, error) {
	f, err := fs.FS.Create(name)
	if err == nil && strings.HasPrefix(name, valuesDir) {
		f = blockingFile{f, fs}
	}
	return f, err
}

func (f blockingFile) ReadAt(b []byte, offset int64) (int, error) {
	f.fs.waiting.Add(1)
	f.fs.gate.RLock()
	defer f.fs.gate.RUnlock()
	return f.File.ReadAt(b, offset)
}

func TestNothingElseWaitsForAColdValue(t *testing.T) {
	t.Parallel()
	fs := &blockingFS{FS: crashfs.New()}
	n := nodetest.Start(t, nodetest.Options{Partitions: 2, Configure: func(n *nodetest.Node) {
		tiered(n)
		n.Options.FS, n.Options.Shards = fs, 1
	}})[0]
	cold, other := nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2)
	hot := "{" + cold + "}hot"
	require.Equal(t, ok, n.Do("SET", cold, value(0, 0)))
	require.Equal(t, ok, n.Do("SET", hot, "short"))
	spill(t, n)

	fs.gate.Lock()
	unlock := sync.OnceFunc(fs.gate.Unlock)
	defer unlock()
	read, write := n.NewCall("GETRANGE", cold, "6", "6"), n.NewCall("APPEND", cold, "!")
	n.Node.Submit([]*command.Call{read})
	fixture.WaitFor(t, "the read to reach the disk", func() bool { return fs.waiting.Load() == 1 })
	require.Equal(t, ok, n.Do("SET", hot, "changed"))
	n.Node.Submit([]*command.Call{write})
	fixture.WaitFor(t, "the write to reach the disk", func() bool { return fs.waiting.Load() == 2 })
	require.Equal(t, nodetest.Bulk("changed"), n.Do("GET", hot))
	require.Equal(t, ok, n.Do("SET", other, "v"))

	unlock()
	require.Equal(t, nodetest.Bulk("0"), fixture.Reply(t, read))
	require.Equal(t, ":4001\r\n", fixture.Reply(t, write))
}

func TestPopOfMoreColdDataThanFitsInMemoryIsRefused(t *testing.T) {
	n := start(t, 1, 1)[0]
	const count = 12 << 20 / valueBytes
	each(t, n, count, collections[1].add, nil)
	spill(t, n)
	for _, pop := range []string{"LPOP list 9999", "LMPOP 2 absent list RIGHT COUNT 9999", "BLMPOP 0 1 list LEFT COUNT 9999"} {
		require.Regexp(t, `^-OOM the command would return about 1\d\.\d MiB .* use a lower count`, n.Do(strings.Fields(pop)...), pop)
	}
	require.True(t, strings.HasPrefix(n.Do("LPOP", "list", "100"), "*100\r\n"+nodetest.Bulk(value(0, 0))))
	require.Equal(t, fmt.Sprintf(":%d\r\n", count-100), n.Do("LLEN", "list"))
}

func TestOneEntryLoadsOnlyAFewColdValues(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) {
		tiered(n)
		n.Options.MemoryLimit, n.Options.HeapLimit = 16<<20, 19<<20
	}})[0]
	const count = 32
	for i := range count {
		require.Equal(t, ":1000001\r\n", n.Do("SETRANGE", key(i), "1000000", "x"))
	}
	spill(t, n)
	appendTo := func(i int) []string { return []string{"APPEND", key(i), "y"} }

	var tx command.Transaction
	for i := range count {
		c := n.NewCall(appendTo(i)...)
		tx.Add(c.Spec, c.Args, 2)
	}
	spec, args := tx.Command(nil)
	all := command.NewCall(spec, args, 2)
	n.Node.Submit([]*command.Call{all})
	require.Contains(t, fixture.Reply(t, all), "OOM the command needs about 30.5 MiB")

	entries := func() uint64 {
		status, err := n.Node.Status(t.Context())
		require.NoError(t, err)
		return status.Replicas[0].AppliedIndex
	}
	before := entries()
	each(t, n, count, appendTo, func(int) string { return ":1000002\r\n" })
	fixture.WaitFor(t, "an entry for every four values", func() bool { return entries()-before >= count/4 })
}

func TestCollectionLargerThanMemoryMovesToAnotherPartition(t *testing.T) {
	n := start(t, 1, 2)[0]
	const count = 3 * memoryLimit / valueBytes
	hash := collections[0]
	each(t, n, count, hash.add, nil)
	for _, name := range []string{nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2)} { // one of them is in the other partition
		spill(t, n) // within a partition, the leaves that are in memory are copied at once
		require.Equal(t, ":1\r\n", n.Do("COPY", "hash", name))
	}
	require.Equal(t, ok, n.Do("RENAME", nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2)))
	require.Less(t, n.Node.MemoryPeak(), uint64(memoryLimit+memoryLimit/2))
	crash(t, n)
	each(t, n, count, func(i int) []string { return []string{"HGET", nodetest.KeyOf(1, 2), key(i)} }, hash.want)
}

func TestFollowerRecallsTheValuesThatAreHotOnItsLeader(t *testing.T) {
	nodes := start(t, 2, 1)
	const count, hot = 100, 10
	setStrings(t, nodes[0], count, 0)
	requireEqualReplicas(t, 0, nodes...)
	spill(t, nodes...)
	fixture.WaitFor(t, "both replicas to recall the hot values", func() bool {
		requireStrings(t, nodes[0], hot, 0)
		return status(t, nodes[0]).Tier.ColdKeys == count-hot && status(t, nodes[1]).Tier.ColdKeys == count-hot
	})
}

// sizeFS records the largest size of the value files.
type sizeFS struct {
	vfs.FS
	size func() int64
	peak atomic.Int64
}

// Remove is called only by the goroutine that writes the files, and when their size is at a peak.
func (fs *sizeFS) Remove(name string) error {
	if strings.HasPrefix(name, valuesDir) {
		fs.peak.Store(max(fs.peak.Load(), fs.size()))
	}
	return fs.FS.Remove(name)
}

func TestCleanerStaysWithinTheTieringLimit(t *testing.T) {
	t.Parallel()
	const fileLimit, count = 12 << 20, 9 << 20 / valueBytes
	fs := &sizeFS{FS: crashfs.New()}
	n := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) {
		tiered(n)
		n.Options.FS, n.Options.TieringLimit = fs, fileLimit
		fs.size = func() int64 {
			size, _ := n.Node.Tiering().Space()
			return size
		}
	}})[0]
	setStrings(t, n, count, 0)
	for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(count) {
		if reply := n.Do("SET", key(i), value(i, 1)); reply != ok {
			fixture.WaitFor(t, "space", func() bool { return n.Do("SET", key(i), value(i, 1)) == ok })
		}
	}
	fixture.WaitFor(t, "the cleaner", func() bool { return fs.peak.Load() > 0 })
	require.LessOrEqual(t, fs.peak.Load(), int64(fileLimit))
	requireStrings(t, n, count, 1)
}

func TestSplitsDoNotMultiplyTheMemoryForColdLeaves(t *testing.T) {
	n := start(t, 1, 1)[0]
	each(t, n, 2000, collections[1].add, nil)
	spill(t, n)
	before := status(t, n).Tier.KeyBytes
	nodetest.Split(t, 0, n)
	fixture.WaitFor(t, "the memory to be freed", func() bool { return status(t, n).Tier.KeyBytes < before*3/2 })
	crash(t, n)
	each(t, n, 2000, collections[1].read, collections[1].want)
}
