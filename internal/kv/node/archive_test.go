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
func TestTheArchivedLogLeadsToTheStateOfTheCopies(t *testing.T) {
	t.Parallel()
	place := cluster.BackupPlace{URL: "file://" + t.TempDir()}
	seats := make([]*seat, 3)
	for i := range seats {
		seats[i] = seatOn(t, fmt.Sprintf("%s/n%d", t.TempDir(), i+1))
		seats[i].openBackups = openFolder
		seats[i].start()
	}
	m := testMap(seats, 4, 3)
	m.BatchFormat = formats.Latest
	m.Settings.Backups = cluster.Backups{Place: place, LogSeconds: 1}
	publish(t, m, seats...)
	waitReady(t, seats...)
	write := func(round int, through *seat) {
		for i := range 100 {
			require.NotContains(t, through.do("SADD", fmt.Sprintf("set-%d", i%30), fmt.Sprint(round), fmt.Sprint(i), "a", "b"), "-")
			require.NotContains(t, through.do("SPOP", fmt.Sprintf("set-%d", i%30)), "-")
			require.NotContains(t, through.do("SET", fmt.Sprintf("key-%d", i), fmt.Sprint(round), "EX", "1000"), "-")
		}
	}
	write(1, seats[0])
	backUp(t, m, seats[0].node)
	write(2, seats[1])
	seats[0].stopNoticed(seats[1:]...)
	waitReady(t, seats[1:]...)
	write(3, seats[2])
	split(t, 1, seats[1:]...)
	write(4, seats[1])

	wanted := cluster.MillisOf(time.Now())
	b, err := openFolder(place)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		backups, err := backup.List(t.Context(), b, m.ClusterID)
		require.NoError(t, err)
		return backups[0].RestorableTo >= wanted
	}, patience, 100*time.Millisecond)
	past, err := backup.At(t.Context(), b, wanted, t.TempDir(), m.ClusterID)
	require.NoError(t, err)
	keys := [4]int{}
	for _, r := range seats[1].node.allReplicas() {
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
		}, patience, time.Millisecond, "partition %d", r.Partition())
		if keys[from] += r.Store().Len(); from != 1 || r.Partition() == 4 {
			require.Equal(t, keys[from], s.Len())
		}
	}
}

// A transaction's lock delays the flush in one partition, so there is a recovery point at which the others could be empty already.
func TestNoRecoveryPointIsInsideAFlush(t *testing.T) {
	t.Parallel()
	place := cluster.BackupPlace{URL: "file://" + t.TempDir()}
	s := seatOn(t, t.TempDir())
	s.openBackups = openFolder
	s.start()
	m := testMap([]*seat{s}, 4, 1)
	m.BatchFormat = formats.Latest
	m.Settings.Backups = cluster.Backups{Place: place, LogSeconds: 1}
	publish(t, m, s)
	waitReady(t, s)
	backUp(t, m, s.node)
	moment := func() cluster.Millis { // after all earlier entries, and before all later ones
		now := cluster.MillisOf(time.Now())
		require.Eventually(t, func() bool { return cluster.MillisOf(time.Now()) > now }, patience, time.Millisecond)
		return now
	}
	moment()
	keysAt := map[cluster.Millis]int{}
	var last cluster.Millis
	for _, flush := range []string{"FLUSHALL", "ringkv.flushdb"} {
		require.Equal(t, "+OK\r\n", s.do("MSET", "a", "1", "b", "1", "c", "1", "d", "1")) // one in each partition
		plan, _ := s.node.view.Load().router.Plan(s.newCall("MSET", "d", "2", "a", "2"), 1, 1, nil)
		locked, id := plan.Places[0], []byte(flush[:8])
		step := func(spec *command.Spec, args [][]byte) {
			replies := make(chan []byte, 1)
			s.node.carry(locked.Partition, spec, args, s.node.clock.Monotonic()+patience.Nanoseconds(), func(r []byte) { replies <- r })
			require.Equal(t, "*0\r\n", string(<-replies))
		}
		step(plan.Lock(locked, &command.Lock{ID: id, Node: string(s.node.id)}))
		c := s.newCall(flush)
		s.node.Submit([]*command.Call{c})
		require.Eventually(t, func() bool { // the flush has reached the first partition
			first := s.node.replica(0).Store()
			first.RLock()
			defer first.RUnlock()
			return first.Documents(store.Transactions) > 0 || first.Len() == 0
		}, patience, time.Millisecond)
		keysAt[moment()] = 4
		step(plan.Release(locked, id))
		require.Equal(t, "+OK\r\n", string(c.Wait()))
		last = moment()
		keysAt[last] = 0
	}

	b, err := openFolder(place)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		backups, err := backup.List(t.Context(), b, m.ClusterID)
		return err == nil && backups[0].RestorableTo >= last
	}, patience, 50*time.Millisecond)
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
	b, err := openFolder(m.Settings.Backups.Place)
	require.NoError(t, err)
	made := &backup.Manifest{Format: backup.Format, Name: "first", ClusterID: m.ClusterID, Attempt: "a", Taken: cluster.MillisOf(time.Now())}
	for i, r := range n.allReplicas() {
		var stand replica.Stand
		var state io.WriterTo
		var p backup.Partition
		n.shardOf(r.Partition()).do(func() {
			st := r.Store()
			st.Lock()
			defer st.Unlock()
			snapshot := st.Snapshot()
			stand, state, p.Revision, p.Keys = r.Stand(), snapshot, st.Revision(), uint64(st.Len())
		})
		p.Index = stand.Applied
		p.Size, p.CRC, err = backup.PutState(t.Context(), b, backup.StateName(m.ClusterID, "first", "a", i), func(w io.Writer) error {
			_, err := state.WriteTo(w)
			return err
		})
		require.NoError(t, err)
		made.Partitions = append(made.Partitions, p)
	}
	require.NoError(t, made.Save(t.Context(), b))
}
