package node

import (
	"context"
	"crypto/sha1"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// split splits a partition and waits until the child has a leader.
func split(t testing.TB, parent uint32, nodes ...*testNode) {
	t.Helper()
	m := nodes[0].node.router.View().Map.Clone()
	into := uint32(m.Count())
	m.Revision++
	m.Splits = append(m.Splits, ring.Split{Parent: parent})
	publish(t, m, nodes...)
	var times ring.Extent
	for _, s := range m.Splits[:len(m.Splits)-1] {
		if s.Parent == parent && !s.Merged {
			times++
		}
	}
	require.Eventually(t, func() bool {
		l := leaderOf(t, parent, nodes...)
		err := l.node.SplitPartition(context.Background(), cluster.SplitPartition{
			ClusterID: m.ClusterID, Partition: parent, Into: into, Extent: times,
		})
		if errors.Is(err, cluster.ErrInvalid) {
			t.Fatal(err)
		}
		for _, s := range nodes {
			if s.node.router.View().Leaders.Leader(into) == "" {
				return false
			}
		}
		return true
	}, testTimeout, time.Millisecond)
}

// During splits, no increment is lost or duplicated, keyspace-wide commands see each key once, and no client gets an
// error.
func TestSplitUnderLoad(t *testing.T) {
	nodes := startCluster(t, 3, 2, 3)
	const keys, clients = 60, 6
	var stop atomic.Bool
	var counts [keys]atomic.Int64
	var longest atomic.Int64
	var all sync.WaitGroup
	for i := range keys {
		require.Equal(t, "+OK\r\n", nodes[0].do("SET", "key-"+strconv.Itoa(i), "0"))
	}
	for c := range clients {
		all.Go(func() {
			for n := c; !stop.Load(); n += clients {
				i, s := n%keys, nodes[n%3]
				start := time.Now()
				switch n % 40 {
				case 39:
					require.Equal(t, fmt.Sprintf(":%d\r\n", keys), s.do("DBSIZE"))
				case 38:
					require.Equal(t, keys, strings.Count(s.do("KEYS", "*"), "key-"))
				case 37:
					j := (i + 7) % keys
					counts[i].Add(1)
					counts[j].Add(1)
					r := s.do("EVAL", "redis.call('INCR', KEYS[1]) redis.call('INCR', KEYS[2]) return 7", "2", "key-"+strconv.Itoa(i),
						"key-"+strconv.Itoa(j))
					require.Equal(t, ":7\r\n", r)
				default:
					counts[i].Add(1)
					require.NotContains(t, s.do("INCR", "key-"+strconv.Itoa(i)), "-")
				}
				longest.Store(max(longest.Load(), int64(time.Since(start))))
			}
		})
	}
	for i := range counts {
		require.Eventually(t, func() bool { return counts[i].Load() > 0 }, testTimeout, time.Millisecond)
	}
	for _, parent := range []uint32{0, 1, 0, 2} {
		split(t, parent, nodes...)
	}
	stop.Store(true)
	all.Wait()
	t.Logf("longest command: %v", time.Duration(longest.Load()))
	check := func() {
		t.Helper()
		for i := range keys {
			want := strconv.FormatInt(counts[i].Load(), 10)
			require.Equal(t, bulk(want), nodes[i%3].do("GET", "key-"+strconv.Itoa(i)), "key-%d", i)
		}
	}
	check()
	waitForIdenticalReplicas(t, nodes...)

	// After a restart, the children are recovered from their parents' logs.
	for _, s := range nodes {
		s.stop()
	}
	for _, s := range nodes {
		s.start()
	}
	waitReady(t, nodes...)
	check()
	waitForIdenticalReplicas(t, nodes...)
}

// Transactions, scripts and API requests travel as internal commands. Like any other, they follow their keys if the
// partition splits after they were routed.
func TestInternalCommandsFollowTheirKeysAfterSplit(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 1, 1)
	stays, moves := keyOf(0, 2), keyOf(1, 2)
	newCall := func(spec *command.Spec, args [][]byte) *command.Call { return command.NewCall(spec, args, 2) }
	calls := map[string]func(s *testNode, keys []string) *command.Call{
		"transaction": func(s *testNode, keys []string) *command.Call {
			tx := new(command.Transaction)
			for _, key := range keys {
				incr := s.newCall("INCR", key)
				tx.Add(incr.Spec, incr.Args, 2)
			}
			return newCall(tx.Command(nil))
		},
		"script": func(s *testNode, keys []string) *command.Call {
			const script = "for _, k in ipairs(KEYS) do redis.call('INCR', k) end"
			digest := fmt.Sprintf("%x", sha1.Sum([]byte(script)))
			return s.newCall(append([]string{"ringkv.run", "eval", "", "", digest, script, strconv.Itoa(len(keys))}, keys...)...)
		},
		"API write": func(_ *testNode, keys []string) *command.Call {
			var ops []operations.Op
			for _, key := range keys {
				ops = append(ops, operations.Op{Kind: operations.OpIncrement, Key: []byte(key), Delta: 1})
			}
			return newCall(operations.WriteArgs(ops, true, nil))
		},
	}
	type routedCall struct {
		name string
		from *testNode
		call *command.Call
	}
	var routed []routedCall
	for name, build := range calls {
		for _, s := range nodes { // the leader, and a node that forwards
			routed = append(routed, routedCall{name, s, build(s, []string{moves})}, routedCall{name, s, build(s, []string{stays, moves})})
		}
	}

	split(t, 0, nodes...)
	for _, r := range routed {
		r.from.node.router.Route(&replica.Request{Call: r.call, Deadline: r.from.node.rt.Clock.Monotonic() + testTimeout.Nanoseconds()})
		require.NotRegexp(t, "^-", fixture.Reply(t, r.call), r.name)
	}
	require.Equal(t, bulk(strconv.Itoa(len(routed)/2)), nodes[0].do("GET", stays))
	require.Equal(t, bulk(strconv.Itoa(len(routed))), nodes[0].do("GET", moves))
}

// waitForIdenticalReplicas waits until the replicas of every partition have the same state.
func waitForIdenticalReplicas(t testing.TB, nodes ...*testNode) {
	t.Helper()
	for p := range nodes[0].node.router.View().Map.Count() {
		require.Eventually(t, func() bool {
			var hashes []string
			for _, s := range nodes {
				state, err := s.node.PartitionState(context.Background(), uint32(p))
				require.NoError(t, err)
				hashes = append(hashes, fmt.Sprint(state.Revision, state.Hash))
			}
			return len(slices.Compact(hashes)) == 1
		}, testTimeout, time.Millisecond, "partition %d", p)
	}
}

// A node that stops right after a split may not know yet that the entry is committed.
func TestRecoveryMarksSplitEntryCommitted(t *testing.T) {
	create := []byte(`{"splitFrom":{"partition":1,"index":45}}`)
	found := func(last, commit uint64) *wal.Recovery {
		return &wal.Recovery{Replicas: map[uint32]*wal.Replica{
			1: {Replica: 1, First: 2, Last: last, HardState: wal.HardState{Term: 2, Commit: commit}},
			4: {Replica: 1, Create: create, Snapshot: &wal.SnapshotRef{Term: 1, Index: 1}},
		}}
	}
	for _, c := range []struct{ last, commit, want uint64 }{{50, 44, 45}, {50, 48, 48}, {45, 1, 45}} {
		f := found(c.last, c.commit)
		markSplitsCommitted(f)
		require.Equal(t, c.want, f.Replicas[1].HardState.Commit)
		waits, problem := awaitsParent(4, f)
		require.True(t, waits, problem)
	}
	f := found(44, 40)
	markSplitsCommitted(f)
	require.Equal(t, uint64(40), f.Replicas[1].HardState.Commit, "Raft panics if the commit index is past the end of the log")
	waits, problem := awaitsParent(4, f)
	require.False(t, waits)
	require.NotEmpty(t, problem)
}

// childOf returns the recovered state of a replica that was split from parent and has no snapshot file yet.
func childOf(parent uint32) *wal.Replica {
	create := fmt.Appendf(nil, `{"splitFrom":{"partition":%d,"index":45}}`, parent)
	return &wal.Replica{Replica: 2, Last: 50, Create: create, Snapshot: &wal.SnapshotRef{Term: 1, Index: 1}}
}

func TestGrandchildOfALostReplicaDoesNotWaitForever(t *testing.T) {
	f := &wal.Recovery{Replicas: map[uint32]*wal.Replica{0: {Replica: 1, Last: 50}, 1: childOf(0), 2: childOf(1)}}
	waits, problem := awaitsParent(2, f)
	require.True(t, waits, problem)

	delete(f.Replicas, 0)
	waits, problem = awaitsParent(2, f)
	require.False(t, waits)
	require.Contains(t, problem, "partition 1")
}

func TestRemovalOfAParentStrandsNoChild(t *testing.T) {
	t.Parallel()
	n := startCluster(t, 1, 4, 1)[0].node
	remove := func(p uint32, id uint64) error {
		return n.RemoveReplica(t.Context(), cluster.RemoveReplica{ClusterID: n.router.ClusterID(), Partition: p, ID: id})
	}
	descendants := []uint32{1, 2}
	for _, p := range descendants { // as after a restart, before partition 0 has replayed its split
		require.NoError(t, remove(p, 1))
		n.replicas.mu.Lock()
		n.replicas.pendingChildren[p] = childOf(p - 1)
		n.replicas.mu.Unlock()
	}
	require.ErrorIs(t, remove(0, 1), cluster.ErrConflict)

	parent := n.replica(0)
	n.replicas.Post(parent, func() { parent.Quarantine(errors.New("damaged")) })
	fixture.WaitFor(t, "the quarantine", func() bool { return parent.Status().State == cluster.ReplicaQuarantined })
	require.NoError(t, remove(0, 1))
	for _, p := range descendants {
		require.Equal(t, cluster.ReplicaQuarantined, n.replica(p).Status().State)
		require.NoError(t, remove(p, 2))
	}
}

func TestCommandsForAllPartitionsThatWereRoutedBeforeASplitReachTheChild(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	split(t, 0, s)
	toParent := func(args ...string) string { return flattenReply(s.submitTo(0, s.newCall(args...))) }
	require.Equal(t, "+OK", toParent("ringkv.setting", "notify-keyspace-events", "KEA"))
	require.Regexp(t, `^\$40 `, toParent("ringkv.script", "load", "return 1"))
	for p := range uint32(2) {
		s.node.replica(p).State().View(func(st *store.Store) {
			assert.Equal(t, "KEA", string(st.Metadata(store.Settings, "notify-keyspace-events")), "partition %d", p)
			assert.Positive(t, st.MetadataCount(store.Scripts), "partition %d", p)
		})
	}
	s.do("MSET", "a", "1", "b", "2") // a has moved, and b has not
	require.Equal(t, "+OK", toParent("ringkv.swapdb", "0", "1"))
	require.Equal(t, ":2\r\n", s.do("EXISTS", inDatabase(1, "a"), inDatabase(1, "b")))
	s.do("MSET", "a", "1", "b", "2")
	require.Equal(t, "+OK", toParent("ringkv.flushdb"))
	require.Equal(t, ":0\r\n", s.do("EXISTS", "a", "b"))
}

func TestRandomKeyFollowsASplit(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	s.do("SET", "a", "1")
	before := s.node.router.Keys()
	split(t, 0, s)
	between := s.node.router.Keys()
	split(t, 1, s)
	for _, stale := range []*routing.Router{before, between} {
		c := s.newCall("RANDOMKEY")
		deadline := s.node.clock.Monotonic() + testTimeout.Nanoseconds()
		parts := stale.Route(nil, c)
		routing.Gather(c, parts)
		for _, p := range parts {
			s.node.router.Route(&replica.Request{Call: p.Call, Partition: p.Partition, Deadline: deadline})
		}
		require.Equal(t, "$1\r\na\r\n", fixture.Reply(t, c), "routed to %d partitions", stale.Partitions)
	}
}

// A leader can learn of a planned split before the client's node does.
func TestRandomKeyIgnoresAPlannedSplit(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	s.do("SET", "a", "1")
	s.node.replicas.shardOf(0).do(func() { s.node.replica(0).SetPartitions(2) })
	require.Equal(t, "$1\r\na\r\n", s.do("RANDOMKEY"))
}

// The log from before the split is replayed with a cluster map that has two partitions.
func TestWritesThatUsedAllKeysAreReplayedAfterSplit(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	s.do("MSET", "weight-x", "2", "weight-y", "1")
	s.do("RPUSH", "list", "x", "y")
	require.Equal(t, ":2\r\n", s.do("SORT", "list", "BY", "weight-*", "STORE", "sorted"))
	require.Equal(t, "+OK", s.script("return redis.call('SET', 'size', redis.call('DBSIZE'))", "0"))
	require.Equal(t, "+OK", s.script("return redis.call('SET', 'listed', #redis.call('KEYS', 'weight-*'))", "0"))
	split(t, 0, s)
	s.stop()
	s.start()
	waitReady(t, s)
	require.Equal(t, "*2\r\n"+bulk("4")+bulk("2"), s.do("MGET", "size", "listed"))
	require.Equal(t, "*2\r\n"+bulk("y")+bulk("x"), s.do("LRANGE", "sorted", "0", "-1"))
}
