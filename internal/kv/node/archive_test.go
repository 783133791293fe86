package node

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// A backup plus the archived log reproduces the state of the replicas, even across a leader failure and a split.
func TestArchivedLogReproducesReplicaState(t *testing.T) {
	t.Parallel()
	place := cluster.BackupDestination{URL: "file://" + t.TempDir()}
	nodes := make([]*testNode, 3)
	for i := range nodes {
		nodes[i] = newTestNode(t, fmt.Sprintf("%s/n%d", t.TempDir(), i+1))
		nodes[i].openBackups = openDirectory
		nodes[i].start()
	}
	m := testMap(nodes, 4, 3)
	m.BatchFormat = formats.Latest
	m.Settings.Backups = cluster.Backups{Place: place, LogSeconds: 1}
	publish(t, m, nodes...)
	waitReady(t, nodes...)
	write := func(round int, through *testNode) {
		for i := range 100 {
			require.NotContains(t, through.do("SADD", fmt.Sprintf("set-%d", i%30), fmt.Sprint(round), fmt.Sprint(i), "a", "b"), "-")
			require.NotContains(t, through.do("SPOP", fmt.Sprintf("set-%d", i%30)), "-")
			require.NotContains(t, through.do("SET", fmt.Sprintf("key-%d", i), fmt.Sprint(round), "EX", "1000"), "-")
		}
	}
	write(1, nodes[0])
	backUp(t, m, nodes[0].node)
	write(2, nodes[1])
	nodes[0].stopAndWaitForPeers(nodes[1:]...)
	waitReady(t, nodes[1:]...)
	write(3, nodes[2])
	split(t, 1, nodes[1:]...)
	write(4, nodes[1])

	wanted := cluster.MillisOf(time.Now())
	b, err := openDirectory(place)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		backups, err := backup.List(t.Context(), b, m.ClusterID)
		require.NoError(t, err)
		return backups[0].RestorableTo >= wanted
	}, testTimeout, 100*time.Millisecond)
	past, err := backup.At(t.Context(), b, wanted, t.TempDir(), m.ClusterID)
	require.NoError(t, err)
	keys := [4]int{}
	for _, r := range nodes[1].node.allReplicas() {
		from := r.Partition()
		if from == 4 {
			from = 1
		}
		s, err := past.Store(t.Context(), int(from))
		require.NoError(t, err)
		require.Eventually(t, func() bool {
			live := r.Store()
			live.RLock()
			defer live.RUnlock()
			if from != 1 {
				return live.Revision() == s.Revision() && live.Hash() == s.Hash()
			}
			same := 0
			live.Scan(0, 1<<20, func(key []byte, it store.Item) bool {
				if then, there := s.Get(key); there && then.Version == it.Version {
					same++
				}
				return true
			})
			return same == live.Len()
		}, testTimeout, time.Millisecond, "partition %d", r.Partition())
		if keys[from] += r.Store().Len(); from != 1 || r.Partition() == 4 {
			require.Equal(t, keys[from], s.Len())
		}
	}
}

// A transaction's lock delays the flush in one partition, so there is a recovery point at which the others could be empty already.
func TestNoRecoveryPointIsInsideAFlush(t *testing.T) {
	t.Parallel()
	place := cluster.BackupDestination{URL: "file://" + t.TempDir()}
	s := newTestNode(t, t.TempDir())
	s.openBackups = openDirectory
	s.start()
	m := testMap([]*testNode{s}, 4, 1)
	m.BatchFormat = formats.Latest
	m.Settings.Backups = cluster.Backups{Place: place, LogSeconds: 1}
	publish(t, m, s)
	waitReady(t, s)
	backUp(t, m, s.node)
	moment := func() cluster.Millis { // after all earlier entries, and before all later ones
		now := cluster.MillisOf(time.Now())
		require.Eventually(t, func() bool { return cluster.MillisOf(time.Now()) > now }, testTimeout, time.Millisecond)
		return now
	}
	moment()
	keysAt := map[cluster.Millis]int{}
	var last cluster.Millis
	for _, flush := range []string{"FLUSHALL", "ringkv.flushdb"} {
		require.Equal(t, "+OK\r\n", s.do("MSET", "a", "1", "b", "1", "c", "1", "d", "1")) // one in each partition
		plan, _ := s.node.view.Load().router.Plan(s.newCall("MSET", "d", "2", "a", "2"), 1, 1, nil)
		locked, id := plan.Participants[0], []byte(flush[:8])
		step := func(spec *command.Spec, args [][]byte) {
			replies := make(chan []byte, 1)
			s.node.sendStep(locked.Partition, spec, args, s.node.clock.Monotonic()+testTimeout.Nanoseconds(), func(r []byte) { replies <- r })
			require.Equal(t, "*0\r\n", string(<-replies))
		}
		step(plan.Lock(locked, &command.Lock{ID: id, Coordinator: string(s.node.id)}))
		c := s.newCall(flush)
		s.node.Submit([]*command.Call{c})
		require.Eventually(t, func() bool { // the flush has reached the first partition
			first := s.node.replica(0).Store()
			first.RLock()
			defer first.RUnlock()
			return first.MetadataCount(store.Transactions) > 0 || first.Len() == 0
		}, testTimeout, time.Millisecond)
		keysAt[moment()] = 4
		step(plan.Release(locked, id))
		require.Equal(t, "+OK\r\n", string(c.Wait()))
		last = moment()
		keysAt[last] = 0
	}

	b, err := openDirectory(place)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		backups, err := backup.List(t.Context(), b, m.ClusterID)
		return err == nil && backups[0].RestorableTo >= last
	}, testTimeout, 50*time.Millisecond)
	for at, want := range keysAt {
		past, err := backup.At(t.Context(), b, at, t.TempDir(), m.ClusterID)
		require.NoError(t, err)
		keys := 0
		for partition := range past.Partitions() {
			st, err := past.Store(t.Context(), partition)
			require.NoError(t, err)
			keys += st.Len()
		}
		require.Equal(t, want, keys)
	}
}

// backUp writes a backup of the node's replicas to the backup location.
func backUp(t *testing.T, m *cluster.Map, n *Node) {
	b, err := openDirectory(m.Settings.Backups.Place)
	require.NoError(t, err)
	made := &backup.Manifest{Format: backup.Format, Name: "first", ClusterID: m.ClusterID, Attempt: "a", Taken: cluster.MillisOf(time.Now())}
	for i, r := range n.allReplicas() {
		var stand replica.Checkpoint
		var state io.WriterTo
		var p backup.Partition
		n.shardOf(r.Partition()).do(func() {
			st := r.Store()
			st.Lock()
			defer st.Unlock()
			snapshot := st.Snapshot()
			stand, state, p.Revision, p.Keys = r.Checkpoint(), snapshot, st.Revision(), uint64(st.Len())
		})
		p.Index = stand.Applied
		p.Size, p.CRC, err = backup.PutSnapshot(t.Context(), b, backup.SnapshotObjectName(m.ClusterID, "first", "a", i), func(w io.Writer) error {
			_, err := state.WriteTo(w)
			return err
		})
		require.NoError(t, err)
		made.Partitions = append(made.Partitions, p)
	}
	require.NoError(t, made.Save(t.Context(), b))
}
