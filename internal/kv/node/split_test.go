package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// split splits a partition and waits until the child has a leader.
func split(t testing.TB, parent uint32, nodes ...*testNode) {
	t.Helper()
	m := nodes[0].node.view.Load().m.Clone()
	into := uint32(m.Count())
	m.Revision++
	m.Splits = append(m.Splits, ring.Split{Parent: parent})
	publish(t, m, nodes...)
	times := 0
	for _, s := range m.Splits[:len(m.Splits)-1] {
		if s.Parent == parent {
			times++
		}
	}
	require.Eventually(t, func() bool {
		l := leaderOf(t, parent, nodes...)
		err := l.node.SplitPartition(context.Background(), cluster.SplitPartition{ClusterID: m.ClusterID, Partition: parent, Into: into, Splits: times})
		if errors.Is(err, cluster.ErrInvalid) {
			t.Fatal(err)
		}
		for _, s := range nodes {
			if s.node.view.Load().routing.leader(into) == "" {
				return false
			}
		}
		return true
	}, testTimeout, time.Millisecond)
}

// During splits, no increment is lost or duplicated, keyspace-wide commands see each key once, and no client gets an
// error.
func TestSplitUnderLoad(t *testing.T) {
	nodes := startLatestCluster(t, 3, 2, 3)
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
					r := s.do("EVAL", "redis.call('INCR', KEYS[1]) redis.call('INCR', KEYS[2]) return 7", "2", "key-"+strconv.Itoa(i), "key-"+strconv.Itoa(j))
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

// waitForIdenticalReplicas waits until the replicas of every partition have the same state.
func waitForIdenticalReplicas(t testing.TB, nodes ...*testNode) {
	t.Helper()
	for p := range nodes[0].node.view.Load().m.Count() {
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
		waits, problem := awaitsParent(f.Replicas[4], f)
		require.True(t, waits, problem)
	}
	f := found(44, 40)
	markSplitsCommitted(f)
	require.Equal(t, uint64(40), f.Replicas[1].HardState.Commit, "Raft panics if the commit index is past the end of the log")
	waits, problem := awaitsParent(f.Replicas[4], f)
	require.False(t, waits)
	require.NotEmpty(t, problem)
}
