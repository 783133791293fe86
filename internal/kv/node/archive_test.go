package node

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A backup plus the archived log reproduces the state of the replicas, even across a leader failure and a split.
func TestArchivedLogReproducesReplicaState(t *testing.T) {
	t.Parallel()
	location := cluster.BackupLocation{URL: "file://" + t.TempDir()}
	nodes := make([]*testNode, 3)
	for i := range nodes {
		nodes[i] = newTestNode(t, fmt.Sprintf("%s/n%d", t.TempDir(), i+1))
		nodes[i].openBackups = openDirectory
		nodes[i].start()
	}
	m := testMap(nodes, 4, 3)
	m.Settings.Backups = cluster.Backups{Location: location, LogSeconds: 1}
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
	b, err := openDirectory(location)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		backups, err := backup.List(t.Context(), b, m.ClusterID)
		require.NoError(t, err)
		return backups[0].RestorableTo >= wanted
	}, testTimeout, 100*time.Millisecond)
	past, err := restore.At(t.Context(), b, wanted, t.TempDir(), m.ClusterID)
	require.NoError(t, err)
	keys := [4]int{}
	for _, r := range nodes[1].node.replicas.All() {
		from := r.Partition()
		if from == 4 {
			from = 1
		}
		s, err := past.Store(t.Context(), int(from))
		require.NoError(t, err)
		require.Eventually(t, func() (equal bool) {
			r.State().View(func(live *store.Store) {
				if from != 1 {
					equal = live.Revision() == s.Revision() && live.Hash() == s.Hash()
					return
				}
				same := 0
				live.Scan(0, 1<<20, func(key []byte, it store.Item) bool {
					if then, exists := s.Get(key); exists && then.Version == it.Version {
						same++
					}
					return true
				})
				equal = same == live.Len()
			})
			return equal
		}, testTimeout, time.Millisecond, "partition %d", r.Partition())
		if keys[from] += r.State().Len(); from != 1 || r.Partition() == 4 {
			require.Equal(t, keys[from], s.Len())
		}
	}
}

// The archive interval is longer than the test, and a node that has restarted does not know that it was the leader.
func TestArchiveHasNoGapAfterARestartDuringAMove(t *testing.T) {
	t.Parallel()
	location := cluster.BackupLocation{URL: "file://" + t.TempDir()}
	b, err := openDirectory(location)
	require.NoError(t, err)
	from, to := newTestNode(t, t.TempDir()+"/n1"), newTestNode(t, t.TempDir()+"/n2")
	from.openBackups, to.openBackups = openDirectory, openDirectory
	from.start()
	to.start()
	m := testMap([]*testNode{from, to}, 1, 1)
	m.BatchFormat, m.Initial = formats.Latest, assignReplicas([]*testNode{from}, 1, 1)
	m.Settings.Backups = cluster.Backups{Location: location, LogSeconds: 3600}
	publish(t, m, from, to)
	waitReady(t, from, to)
	backUp(t, m, from.node)
	require.NoError(t, from.node.ArchiveNow(t.Context())) // waits for the first round, if that has begun
	require.Equal(t, "+OK\r\n", from.do("SET", "before", "v"))

	eventually := func(what string, holds func() bool) {
		require.Eventually(t, holds, testTimeout, time.Millisecond, what)
	}
	change := func(leader *testNode, c cluster.ChangeConfig) {
		config := func() cluster.Config { return leader.node.replica(0).Status().Config }
		c.ClusterID, c.ExpectedIndex = m.ClusterID, config().Index
		eventually("a change of the configuration", func() bool {
			_ = leader.node.ChangeConfig(t.Context(), c) // rejected after an election, and while the learner lags
			now := config()
			return now.Index > c.ExpectedIndex && !now.Joint()
		})
	}
	require.NoError(t, to.node.CreateReplica(t.Context(), cluster.CreateReplica{ClusterID: m.ClusterID, ID: 2}))
	change(from, cluster.ChangeConfig{AddLearners: []cluster.Replica{{ID: 2, Node: to.node.ID()}}})
	eventually("the snapshot", func() bool { return to.node.replica(0).State().Len() == 1 })
	change(from, cluster.ChangeConfig{Promote: []uint64{2}})
	eventually("the new leader", func() bool {
		_ = from.node.TransferLeader(t.Context(), cluster.TransferLeader{ClusterID: m.ClusterID, To: 2}) // rejected once it has succeeded
		_, leads := to.node.replica(0).Leadership()
		return leads
	})
	change(to, cluster.ChangeConfig{Remove: []uint64{1}})
	from.stopAndWaitForPeers(to)
	require.Equal(t, "+OK\r\n", to.do("SET", "after", "v"))
	require.NoError(t, to.node.ArchiveNow(t.Context()))
	from.start()
	require.NoError(t, from.node.RemoveReplica(t.Context(), cluster.RemoveReplica{ClusterID: m.ClusterID, ID: 1}))

	manifest, err := backup.Load(t.Context(), b, m.ClusterID, "first")
	require.NoError(t, err)
	archive := backup.NewLogReader(b, manifest)
	for atEnd := false; !atEnd; {
		atEnd, err = archive.Read(t.Context())
		require.NoError(t, err)
	}
	require.False(t, archive.IsEmpty())
	require.NoError(t, archive.CheckGaps(true))
}

// A transaction's lock delays the flush in one partition, so there is a recovery point at which the others could be empty already.
func TestNoRecoveryPointIsInsideAFlush(t *testing.T) {
	t.Parallel()
	location := cluster.BackupLocation{URL: "file://" + t.TempDir()}
	s := newTestNode(t, t.TempDir())
	s.openBackups = openDirectory
	s.start()
	m := testMap([]*testNode{s}, 4, 1)
	m.Settings.Backups = cluster.Backups{Location: location, LogSeconds: 1}
	publish(t, m, s)
	waitReady(t, s)
	backUp(t, m, s.node)
	instant := func() cluster.Millis { // after all earlier entries, and before all later ones
		now := cluster.MillisOf(time.Now())
		require.Eventually(t, func() bool { return cluster.MillisOf(time.Now()) > now }, testTimeout, time.Millisecond)
		return now
	}
	instant()
	keysAt := map[cluster.Millis]int{}
	var last cluster.Millis
	for _, flush := range []string{"FLUSHALL", "ringkv.flushdb"} {
		require.Equal(t, "+OK\r\n", s.do("MSET", "a", "1", "b", "1", "c", "1", "d", "1")) // one in each partition
		lock := command.Lock{ID: []byte(flush[:8]), Coordinator: string(s.node.id)}
		plan := twophase.NewPlan(s.node.router.Keys(), s.newCall("MSET", "d", "2", "a", "2"), lock)
		require.Equal(t, "*0\r\n", s.step(plan.Lock(plan.Participants[0], false)))
		c := s.newCall(flush)
		s.node.Submit([]*command.Call{c})
		require.Eventually(t, func() bool { // the flush has reached the first partition
			first := s.node.replica(0).State()
			return first.HasLocks() || first.Len() == 0
		}, testTimeout, time.Millisecond)
		keysAt[instant()] = 4
		require.Equal(t, "*0\r\n", s.step(plan.Locks.Release()[0]))
		require.Equal(t, "+OK\r\n", string(c.Wait()))
		last = instant()
		keysAt[last] = 0
	}

	b, err := openDirectory(location)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		backups, err := backup.List(t.Context(), b, m.ClusterID)
		return err == nil && backups[0].RestorableTo >= last
	}, testTimeout, 50*time.Millisecond)
	for at, want := range keysAt {
		past, err := restore.At(t.Context(), b, at, t.TempDir(), m.ClusterID)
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
	b, err := openDirectory(m.Settings.Backups.Location)
	require.NoError(t, err)
	made := &backup.Manifest{Format: backup.Format, Name: "first", ClusterID: m.ClusterID, Attempt: "a", Taken: cluster.MillisOf(time.Now())}
	for i, r := range n.replicas.All() {
		var checkpoint replica.Checkpoint
		var state io.WriterTo
		var p backup.Partition
		n.replicas.shardOf(r.Partition()).do(func() {
			snapshot := r.State().Snapshot()
			checkpoint, state, p.Revision, p.Keys = r.Checkpoint(), snapshot, snapshot.Revision, uint64(snapshot.Keys)
		})
		p.Index = checkpoint.Applied
		p.Size, p.CRC, err = backup.PutSnapshot(t.Context(), b, backup.SnapshotObjectName(m.ClusterID, "first", "a", i), func(w io.Writer) error {
			_, err := state.WriteTo(w)
			return err
		})
		require.NoError(t, err)
		made.Partitions = append(made.Partitions, p)
	}
	require.NoError(t, made.Save(t.Context(), b))
}
