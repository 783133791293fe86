package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/store/storetest"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// startMerge publishes a map that asks for a child to be merged into its parent, and returns that map.
func startMerge(t testing.TB, child uint32, nodes ...*testNode) *cluster.Map {
	v := nodes[0].node.router.View()
	m := v.Map.Clone()
	m.Revision++
	m.Splits[int(child)-m.Partitions].Done = true
	m.SetMerge(ring.Merge{Child: child, Into: v.SlotMap.Absorber(child), Number: m.Revision})
	publish(t, m, nodes...)
	return m
}

// awaitMerge waits until the nodes have learned of a merge by themselves, and then completes it as the coordinator does.
func awaitMerge(t testing.TB, m *cluster.Map, child uint32, nodes ...*testNode) {
	t.Helper()
	for _, s := range nodes {
		require.Eventually(t, func() bool { return s.node.SlotMap().IsMerged(child) }, testTimeout, time.Millisecond)
	}
	m = m.Clone()
	m.Revision++
	m.Splits[int(child)-m.Partitions].Merged = true
	publish(t, m, nodes...)
	for _, s := range nodes {
		require.Eventually(t, func() bool {
			r := s.node.replica(child)
			return r == nil ||
				s.node.RemoveReplica(context.Background(), cluster.RemoveReplica{ClusterID: m.ClusterID, Partition: child, ID: r.ID()}) == nil
		}, testTimeout, time.Millisecond)
	}
}

func merge(t testing.TB, child uint32, nodes ...*testNode) {
	t.Helper()
	awaitMerge(t, startMerge(t, child, nodes...), child, nodes...)
}

// keyIn returns a key of a partition.
func keyIn(s *testNode, partition uint32) string {
	for i, keys := 0, s.node.router.Keys(); ; i++ {
		if key := "key-" + strconv.Itoa(i); keys.Partition(keys.Slot([]byte(key))) == partition {
			return key
		}
	}
}

// During merges, no increment is lost, duplicated or reordered, keyspace-wide commands see each key once, and no client
// gets an error.
func TestMergeUnderLoad(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 2)
	const keys, clients = 24, 4
	key := func(i int) string { return "key-" + strconv.Itoa(i) }
	for i := range keys {
		require.Equal(t, "+OK\r\n", nodes[0].do("SET", key(i), "0"))
	}
	var stop atomic.Bool
	var counts [keys]int
	var all sync.WaitGroup
	for c := range clients { // each has its own keys
		all.Go(func() {
			for n := 0; !stop.Load(); n++ {
				i, j, s := (c+n*clients)%keys, (c+(n+1)*clients)%keys, nodes[n%3]
				switch n % 5 {
				case 0:
					require.Equal(t, fmt.Sprintf(":%d\r\n", keys), s.do("DBSIZE"))
				case 1:
					counts[i]++
					counts[j]++
					require.Equal(t, ":7\r\n", s.do("EVAL", "redis.call('INCR', KEYS[1]) redis.call('INCR', KEYS[2]) return 7", "2", key(i), key(j)))
				case 2: // a pipeline across partitions
					counts[i] += 2
					counts[j] += 2
					require.Equal(t, fmt.Sprintf(":%d, :%d, :%d, :%d", counts[i]-1, counts[j]-1, counts[i], counts[j]),
						repliesOf(s.startPipeline(true, "INCR "+key(i), "INCR "+key(j), "INCR "+key(i), "INCR "+key(j))))
				default:
					calls := make([]*command.Call, 4)
					for k := range calls {
						calls[k] = s.newCall("INCR", key(i))
						s.node.Submit(calls[k : k+1])
					}
					for _, call := range calls {
						counts[i]++
						require.Equal(t, fmt.Sprintf(":%d\r\n", counts[i]), string(call.Wait()))
					}
				}
			}
		})
	}
	defer all.Wait()
	defer stop.Store(true)
	for _, parent := range []uint32{0, 0, 1} {
		split(t, parent, nodes...)
	}
	for _, child := range []uint32{3, 2, 1} {
		merge(t, child, nodes...)
	}
	for child := uint32(4); child < 12; child++ { // each step restores the split count from before the previous one
		split(t, 0, nodes...)
		merge(t, child, nodes...)
	}
	stop.Store(true)
	all.Wait()

	restart(t, nodes, func(*testNode) {})
	for i := range keys {
		require.Equal(t, bulk(strconv.Itoa(counts[i])), nodes[i%3].do("GET", key(i)), key(i))
	}
}

// The child's keys move into a partition that the scan has already passed.
func TestScanMissesNoKeyAcrossMerge(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	const keys = 100
	for i := range keys {
		s.do("SET", "key-"+strconv.Itoa(i), "v")
	}
	inTransaction := func(args ...string) string { return strings.TrimPrefix(s.exec(nil, strings.Join(args, " ")), "*1\r\n") }
	calls := 0
	alternately := func(args ...string) string {
		calls++
		return []func(...string) string{s.do, inTransaction}[calls%2](args...)
	}
	for _, do := range []func(...string) string{s.do, s.doAsClusterClient, inTransaction, alternately} {
		split(t, 0, s)
		child := uint32(s.node.router.Map().Count() - 1)
		seen := map[string]bool{}
		for cursor, merged := "0", false; ; {
			reply := strings.Split(do("SCAN", cursor, "COUNT", "1"), "\r\n")
			require.Equal(t, "*2", reply[0])
			for _, line := range reply {
				if strings.HasPrefix(line, "key-") {
					seen[line] = true
				}
			}
			if cursor = reply[2]; cursor == "0" {
				require.True(t, merged)
				break
			}
			if !merged {
				merge(t, child, s)
				merged = true
			}
		}
		require.Len(t, seen, keys)
	}
}

func TestBlockedClientIsServedAfterMerge(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 1, 1)
	split(t, 0, nodes...)
	key := keyIn(nodes[0], 1)
	pop := nodes[1].newCall("BLPOP", key, "0")
	nodes[1].node.Submit([]*command.Call{pop})
	merge(t, 1, nodes...)
	require.Equal(t, ":1\r\n", nodes[0].do("RPUSH", key, "job"))
	require.Equal(t, "*2\r\n"+bulk(key)+bulk("job"), string(pop.Wait()))
}

// restart restarts all nodes, after change has adjusted each.
func restart(t testing.TB, nodes []*testNode, change func(*testNode)) {
	for _, s := range nodes {
		s.stop()
	}
	for _, s := range nodes {
		change(s)
		s.start()
	}
	waitReady(t, nodes...)
}

// The list is far larger than a fragment, and changes throughout the copy.
func TestQueueWorksWhileItsPartitionIsCopied(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 3)
	restart(t, nodes, func(s *testNode) { s.mergeFragment = 4 << 10 })
	split(t, 0, nodes...)
	const backlog = 5000
	queue := keyIn(nodes[0], 1)
	push := []string{"RPUSH", queue}
	for i := range backlog {
		push = append(push, fmt.Sprint("job-", i))
	}
	nodes[0].do(push...)
	nodes[0].do("SETRANGE", "{"+queue+"}long", "20000", "x")
	m, done := startMerge(t, 1, nodes...), 0
	for ; !nodes[0].node.SlotMap().IsMerged(1); done++ {
		require.Equal(t, fmt.Sprintf("$%d job-%d", len(strconv.Itoa(done))+4, done), nodes[done%3].script(
			"redis.call('RPUSH', KEYS[1], ARGV[1]) return redis.call('LPOP', KEYS[1])", "1", queue, fmt.Sprint("job-", backlog+done)))
	}
	awaitMerge(t, m, 1, nodes...)
	var want strings.Builder
	for i := range backlog {
		want.WriteString(bulk(fmt.Sprint("job-", done+i)))
	}
	require.Equal(t, fmt.Sprintf("*%d\r\n%s", backlog, &want), nodes[1].do("LRANGE", queue, "0", "-1"))
	require.Equal(t, ":20001\r\n", nodes[2].do("STRLEN", "{"+queue+"}long"))
}

// The child's copy includes the start of a staged value, and the lock that owns it.
func TestMergeDuringATransfer(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 1, 2)
	s := nodes[0]
	split(t, 0, nodes...)
	rename, block := s.pauseRename()
	require.EqualValues(t, 1, block.Partition)
	m := startMerge(t, 1, nodes...)
	require.Eventually(t, func() bool {
		return s.node.replica(0).State().CopyStatus().Index != 0 || s.node.SlotMap().IsMerged(1)
	}, testTimeout, time.Millisecond)
	s.node.router.Route(block)
	require.Equal(t, "+OK\r\n", fixture.Reply(t, rename))
	awaitMerge(t, m, 1, nodes...)
	restart(t, nodes, func(*testNode) {})
	verify := `for i = 1, 2000 do assert(redis.call('SISMEMBER', KEYS[1], 'member-' .. i) == 1) end return redis.call('SCARD', KEYS[1])`
	require.Equal(t, ":2000", s.script(verify, "1", "a"))
	require.Equal(t, ":1\r\n", s.do("DBSIZE"))
	require.False(t, hasStaged(nodes...))
}

func TestChildDeclinesMergeIfTheCopyDoesNotFit(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 1, 1, 1)
	s := nodes[0]
	restart(t, nodes, func(s *testNode) { s.memoryLimit = 6 << 20 })
	split(t, 0, s)
	key := keyIn(s, 1)
	for i := range 16 {
		require.Equal(t, ":262144\r\n", s.do("SETRANGE", fmt.Sprint("{", key, "}", i), "262143", "x"))
	}
	m := startMerge(t, 1, s)
	require.Eventually(t, func() bool { return s.node.replica(1).Status().Declined == m.Revision }, testTimeout, time.Millisecond)
	m = m.Clone()
	m.Revision, m.Splits[0].Merge = m.Revision+1, 0
	publish(t, m, s)
	require.Eventually(t, func() bool { return s.node.replica(0).State().CopyStatus().Merge == 0 }, testTimeout, time.Millisecond)
	require.Equal(t, "+OK\r\n", s.do("FLUSHALL"))
	merge(t, 1, s)
}

// With one partition left, the transactions of these commands have a single participant.
func TestKeyspaceWideCommandsAfterTheLastMerge(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	split(t, 0, s)
	merge(t, 1, s)
	require.Equal(t, "+OK\r\n", s.do("MSET", "a", "b", "b", "2"))
	require.Equal(t, "$1 2", s.script("return redis.call('GET', redis.call('GET', 'a'))", "0"))
	require.Equal(t, ":2", s.script("return #redis.call('KEYS', '*')", "0"))
	require.Equal(t, "+OK\r\n", s.do("ringkv.swapdb", "0", "1"))
	require.Equal(t, ":0\r\n", s.do("EXISTS", "a", "b"))
	require.Equal(t, "+OK\r\n", s.do("ringkv.swapdb", "0", "1"))
	require.Equal(t, ":2\r\n", s.do("DBSIZE"))
	require.Equal(t, "+OK\r\n", s.do("FLUSHALL"))
	require.Equal(t, "$-1\r\n", s.do("RANDOMKEY"))
	require.Zero(t, lockCount([]*testNode{s}))
}

// copySnapshot copies a child to its parent for the given merge, as a leader does that then fails. It returns the copy's status.
func copySnapshot(t *testing.T, s *testNode, parent, child uint32, number uint64) store.CopyStatus {
	var source replica.MergeSource
	var pieces *store.Exporter
	s.node.replicas.shardOf(child).do(func() {
		source, _ = s.node.replica(child).MergeSource()
		source.State.Update(func(st *store.Store) { pieces = st.NewExporter(1 << 20) })
	})
	defer source.State.Update(func(*store.Store) { pieces.Release() })
	status := s.copyStep(parent, &command.CopyRequest{Step: command.CopyReset, To: store.CopyStatus{
		Merge: number, Child: child, FirstSlot: uint16(source.Slots.First), EndSlot: uint16(source.Slots.End), ID: 1,
	}})
	for status.Index == 0 {
		piece, isLast := pieces.Next()
		to := status
		if to.Fragments++; isLast {
			to.Index, to.Term = source.Index, source.Term
		}
		status = s.copyStep(parent, &command.CopyRequest{Step: command.CopyPiece, From: status, To: to, Data: [][]byte{piece}})
		require.Equal(t, to, status)
	}
	return status
}

func (s *testNode) copyStep(parent uint32, request *command.CopyRequest) store.CopyStatus {
	spec, args := request.Command(false)
	reply := s.submitTo(parent, command.NewCall(spec, args, 2))
	status, ok := command.ParseCopyReply([]byte(reply))
	require.True(s.t, ok, reply)
	return status
}

// With Sync: Interval, a power loss can replace entries of the child that the parent has already applied to its copy.
func TestCopyDoesNotContinueFromAReplacedEntry(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	split(t, 0, s)
	key := keyIn(s, 1)
	status := copySnapshot(t, s, 0, 1, s.node.router.Map().Revision+1)
	lost := batch.AppendCommand(batch.AppendHeader(nil, 1, 1, 1), [][]byte{[]byte("set"), []byte(key), []byte("lost")})
	to := status
	to.Index, to.Term = status.Index+1, status.Term+1
	request := &command.CopyRequest{Step: command.CopyEntries, From: status, To: to, Data: [][]byte{lost}}
	require.Equal(t, to, s.copyStep(0, request))
	require.Equal(t, to, s.copyStep(0, request), "a duplicate has no effect")
	s.node.replica(0).State().Update(func(st *store.Store) {
		require.Equal(t, s.node.replica(1).State().Revision()+1, st.Incoming.Copy().Revision())
	})
	s.do("SET", key, "kept")
	s.do("SET", "{"+key+"}later", "v")
	merge(t, 1, s)
	require.Equal(t, bulk("kept"), s.do("GET", key))
}

// The child's replicas are deleted after a merge, so the parent's entries must be durable by then.
func TestMergeSurvivesPowerLossWithIntervalSync(t *testing.T) {
	t.Parallel()
	s := startTestNode(t, "n")
	m := testMap([]*testNode{s}, 1, 1)
	m.BatchFormat, m.Settings.Sync = formats.Latest, cluster.SyncInterval
	publish(t, m, s)
	waitReady(t, s)
	split(t, 0, s)
	key := keyIn(s, 1)
	s.do("SET", key, "v")
	startMerge(t, 1, s)
	require.Eventually(t, func() bool { return s.node.SlotMap().IsMerged(1) }, testTimeout, time.Millisecond)
	crashed := s.fs.(*crashfs.FS).Crash(0, 1)
	s.listener.Close()
	s.http.Close()
	_ = s.node.Close() // its file system is gone
	s.fs = crashed
	s.start()
	waitReady(t, s)
	require.Equal(t, bulk("v"), s.do("GET", key))
}

// The parent cannot absorb the child while it has a lock, and only the frozen child can say that the transaction is aborted.
func TestFrozenChildResolvesTransactions(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	split(t, 0, s)
	a, b := keyIn(s, 0), keyIn(s, 1)
	plan := s.newPlan(s.newCall("MSET", a, "1", b, "1"), "gone")
	require.Equal(t, "*0\r\n", s.step(plan.Lock(plan.Participants[0], false)))
	merge(t, 1, s)
	commit, _ := plan.Commit(false)
	require.Equal(t, "-"+command.ErrTxnsPaused+"\r\n", s.step(commit))
	require.Equal(t, ":0\r\n", s.do("EXISTS", a, b))
}

// A superseded primary stays fenced, and must still show the keys of a child that was frozen at the time.
func TestFencedParentAbsorbsAFrozenChild(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	split(t, 0, s)
	key := keyIn(s, 1)
	require.Equal(t, "+OK\r\n", s.do("SET", key, "v"))
	unlockParent := lockKey(t, s, keyIn(s, 0))
	startMerge(t, 1, s)
	fixture.WaitFor(t, "the freeze", s.node.replica(1).IsFrozen)
	s.node.replica(0).State().Update(func(st *store.Store) { st.SetAccess(store.Fenced) })
	unlockParent()
	fixture.WaitFor(t, "the merge", func() bool { return s.node.SlotMap().IsMerged(1) })
	read := s.newCall("GET", key)
	read.ReadAny = true
	require.Equal(t, bulk("v"), s.submit(read))
	require.Contains(t, s.do("SET", key, "w"), "-READONLY")
}

// A lock in the parent keeps the child frozen for longer than the calls may take. Partition 1 has no part in the merge.
func TestCallsWaitForASlowMerge(t *testing.T) {
	t.Parallel()
	nodes := startStoppableCluster(t, 2, 2)
	split(t, 0, nodes...)
	s := leaderOf(t, 0, nodes...)
	a, b := keyIn(s, 0), keyIn(s, 2)
	require.Equal(t, "+OK\r\n", s.do("SET", b, "v"))
	stopClocks(nodes)
	unlockParent := lockKey(t, s, a)
	m := startMerge(t, 2, nodes...)
	fixture.WaitFor(t, "the freeze", func() bool { return s.node.replica(2).IsFrozen() })

	var calls []*command.Call
	for _, s := range nodes {
		start := func(args ...string) *command.Call {
			c := s.newCall(args...)
			s.node.router.Start(c, s.node.clock.Monotonic()+DefaultCallTimeout.Nanoseconds())
			return c
		}
		inParent, inChild := "{"+a+"}"+s.name, "{"+b+"}"+s.name
		script := scriptArgs("ringkv.run", "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])", inParent+"s", inChild+"s")
		calls = append(calls, start("GET", b), start("INCR", inChild), start("KEYS", b), start("MSET", inParent+"m", "1", inChild+"m", "1"),
			start(script...))
	}
	const step = 400 * time.Millisecond // six of them are too short for recovery to release the lock
	other := nodes[1-slices.Index(nodes, s)]
	for range 6 {
		paused := func(s *testNode) int64 { return s.node.stalls.Elapsed(2) - s.node.stalls.InCommands() }
		here, there := paused(s), paused(other)
		other.advance(step) // before the report arrives
		s.advance(step)
		fixture.WaitFor(t, "the report of the pause", func() bool { return paused(s) > here && paused(other) > there })
	}
	for _, s := range nodes {
		require.Equal(t, s.node.stalls.InCommands(), s.node.stalls.Elapsed(1))
	}
	unlockParent()
	want := "$1 v, :1, *1 $" + strconv.Itoa(len(b)) + " " + b + ", +OK, :1"
	require.Equal(t, want+", "+want, repliesOf(calls))
	awaitMerge(t, m, 2, nodes...)
}

// The copy takes a million entries.
func TestCopyingAChildExtendsDeadlines(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 1, 1, 1)
	s := nodes[0]
	restart(t, nodes, func(s *testNode) { s.mergeFragment = 2 })
	split(t, 0, s)
	s.do("SETRANGE", keyIn(s, 1), "2000000", "x")
	paused := func() int64 { return s.node.stalls.Elapsed(0) - s.node.stalls.InCommands() }
	before := paused()
	startMerge(t, 1, s)
	fixture.WaitFor(t, "a longer extension than a split causes", func() bool { return paused() > before+time.Second.Nanoseconds() })
	require.False(t, s.node.replica(1).IsFrozen())
}

// Delayed requests must not replace the keys of a later child with the same slots.
func TestChildIsAbsorbedOnce(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	split(t, 0, s)
	merge(t, 1, s)
	split(t, 0, s)
	parent, old := s.node.replica(0), s.node.router.Map().Splits[0].Merge
	status := copySnapshot(t, s, 0, 2, s.node.router.Map().Revision+1)
	to := status
	to.Merge, to.Frozen, to.Revision = old, true, s.node.replica(2).State().Revision()
	s.copyStep(0, &command.CopyRequest{Step: command.CopyEntries, From: status, To: to})
	require.Eventually(t, func() bool { return parent.State().CopyStatus().Merge == 0 }, testTimeout, time.Millisecond)
	require.Equal(t, "+OK\r\n", s.do("SET", keyIn(s, 0), "v"))
	require.EqualValues(t, 1, parent.Status().Extent)
}

// Partitions 2 and 3 are in the backup and merge afterwards, 1 has merged before it, and 4 exists only in between. The backup
// has the start of the copy of 3.
func TestPointInTimeRecoveryAcrossMerges(t *testing.T) {
	t.Parallel()
	location := cluster.BackupLocation{URL: "file://" + t.TempDir()}
	s := newTestNode(t, t.TempDir())
	s.openBackups = openDirectory
	s.start()
	m := testMap([]*testNode{s}, 1, 1)
	m.BatchFormat, m.Settings.Backups = formats.Latest, cluster.Backups{Location: location, LogSeconds: 1}
	publish(t, m, s)
	waitReady(t, s)
	b, err := openDirectory(location)
	require.NoError(t, err)
	const keys = 40
	var moments []cluster.Millis
	write := func() { // one transaction sets every key to the number of earlier writes, and a plain command adds one
		args := []string{"MSET"}
		for i := range keys {
			args = append(args, "key-"+strconv.Itoa(i), strconv.Itoa(len(moments)))
		}
		require.Equal(t, "+OK\r\n", s.do(args...))
		require.Equal(t, "+OK\r\n", s.do("SET", "new-"+strconv.Itoa(len(moments)), strconv.Itoa(len(moments))))
		now := cluster.MillisOf(time.Now())
		require.Eventually(t, func() bool { return cluster.MillisOf(time.Now()) > now }, testTimeout, time.Millisecond)
		moments = append(moments, now)
	}
	split(t, 0, s)
	merge(t, 1, s)
	split(t, 0, s)
	split(t, 2, s)
	s.do("SET", keyIn(s, 3), "before")
	copySnapshot(t, s, 2, 3, s.node.router.Map().Revision+1)
	snapshotter := manager.Snapshotter{
		Cluster: func() (int, []manager.Peer) { return 1, []manager.Peer{{Member: s.node.Backups(), Name: s.name}} },
		History: func() ring.History { return s.node.router.Map().History },
	}
	set, err := snapshotter.Take(t.Context())
	require.NoError(t, err)
	require.Equal(t, []int{0, 2, 3}, set.Existing())
	manifest := &backup.Manifest{
		Format: backup.Format, Name: "first", ClusterID: m.ClusterID, Attempt: "a", Taken: set.Taken, Partitions: set.Partitions,
		History: set.History,
	}
	for _, p := range set.Existing() {
		state, err := set.Open(t.Context(), p)
		require.NoError(t, err)
		name, part := backup.SnapshotObjectName(m.ClusterID, "first", "a", p), &manifest.Partitions[p]
		part.Size, part.CRC, err = backup.PutSnapshot(t.Context(), b, name, func(w io.Writer) error {
			_, err := io.Copy(w, state)
			return errors.Join(err, state.Close())
		})
		require.NoError(t, err)
	}
	set.Close()
	require.NoError(t, manifest.Save(t.Context(), b))
	require.NoError(t, restore.Verify(t.Context(), b, manifest, func(uint64) {}))
	require.Eventually(t, func() bool { return cluster.MillisOf(time.Now()) > set.Taken }, testTimeout, time.Millisecond)

	write()
	for _, change := range []func(){
		func() { merge(t, 3, s) }, func() { split(t, 2, s) }, func() { merge(t, 4, s) }, func() { merge(t, 2, s) }, func() { split(t, 0, s) },
	} {
		change()
		write()
	}
	require.Eventually(t, func() bool {
		backups, err := backup.List(t.Context(), b, m.ClusterID)
		require.NoError(t, err)
		return backups[0].RestorableTo >= slices.Max(moments)
	}, testTimeout, 100*time.Millisecond)
	for n, at := range moments {
		past, err := restore.At(t.Context(), b, at, t.TempDir(), m.ClusterID)
		require.NoError(t, err)
		if n%2 == 1 {
			past.SetNewStore(storetest.NewSwap(t, 16<<10).NewStore)
		}
		total := 0
		for _, p := range set.Existing() {
			st, err := past.Store(t.Context(), p)
			require.NoError(t, err)
			total += st.Len()
			st.Scan(0, 1<<20, func(key []byte, it store.Item) bool {
				require.True(t, manifest.SlotMap().Ranges[p].Has(ring.Slot(key)), "%s is in partition %d after write %d", key, p, n)
				if strings.HasPrefix(string(key), "key-") {
					require.Equal(t, strconv.Itoa(n), string(it.Value), "%s", key)
				}
				return true
			})
		}
		require.Equal(t, keys+n+1, total, "after write %d", n)
	}
}
