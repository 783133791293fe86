package backup_test

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// reshapingCluster logs writes between random splits and merges, one entry per millisecond.
type reshapingCluster struct {
	t       *testing.T
	random  *rand.Rand
	now     cluster.Millis
	history ring.History
	live    []*Partition // by partition
	batches [][][]byte
	values  map[string]string
	// states holds the values at some times.
	states map[cluster.Millis]map[string]string
}

const reshapingInitial = 4

func newReshapingCluster(t *testing.T, random *rand.Rand) *reshapingCluster {
	c := &reshapingCluster{t: t, random: random, now: At(Day), values: map[string]string{}, states: map[cluster.Millis]map[string]string{}}
	for _, slots := range c.slots().Ranges {
		s := store.New(0)
		s.Slots.Set(slots, 0)
		c.add(s)
	}
	return c
}

func (c *reshapingCluster) slots() *ring.SlotMap { return ring.NewSlotMap(reshapingInitial, c.history) }

func (c *reshapingCluster) add(s *store.Store) {
	r := PartitionOf(s, len(c.live), ring.Slots)
	c.live, c.batches = append(c.live, r), append(c.batches, nil)
}

func (c *reshapingCluster) log(partition uint32, args [][]byte) {
	c.now++
	r := c.live[partition]
	entry := batch.AppendCommand(batch.AppendHeader(nil, 1, 1, int64(c.now)), args)
	batch.SetFormat(entry, formats.Latest)
	c.batches[partition] = append(c.batches[partition], entry)
	require.NoError(c.t, r.Apply(entry))
}

func (c *reshapingCluster) step() {
	slots := c.slots()
	for range 6 {
		key := fmt.Sprint("key-", c.random.IntN(60))
		args := [][]byte{[]byte("DEL"), []byte(key)}
		if delete(c.values, key); c.random.IntN(4) > 0 {
			c.values[key] = strconv.Itoa(int(c.now))
			args = set(key, c.values[key])
		}
		c.log(slots.Owner(int(ring.Slot([]byte(key)))), args)
	}
	slot := c.random.IntN(ring.Slots)
	switch p := slots.Owner(slot); {
	case p > 0 && c.random.IntN(3) > 0:
		c.merge(slots.Absorber(p), p)
	case slots.Ranges[p].CanCut(slot):
		c.log(p, command.Split(command.SplitRequest{Into: c.history.AddSplit(reshapingInitial, p, slot), Extent: slots.Extents[p], At: slot}))
		c.history.Splits[len(c.history.Splits)-1].Done = true
		c.add(c.live[p].Child)
	}
	c.states[c.now] = maps.Clone(c.values)
}

func (c *reshapingCluster) merge(parent, child uint32) {
	number, from := uint64(c.now), c.live[child]
	c.log(child, command.MergeRequest{Step: command.MergeFreeze, Number: number, Child: child}.Args())
	c.states[c.now] = maps.Clone(c.values)
	status := store.CopyStatus{Merge: number, Child: child, FirstSlot: uint16(from.Slots.First), EndSlot: uint16(from.Slots.End)}
	_, args := (&command.CopyRequest{Step: command.CopyReset, To: status}).Command(false)
	c.log(parent, args)
	pieces := from.Store.NewExporter(1 << 20)
	defer pieces.Release()
	for !status.Frozen {
		piece, isLast := pieces.Next()
		request := &command.CopyRequest{Step: command.CopyPiece, From: status, Data: [][]byte{piece}}
		if status.Fragments++; isLast {
			status.Index = backup.InitialIndex
			status.Frozen = true
			status.Revision = from.Store.Revision()
		}
		request.To = status
		_, args = request.Command(false)
		c.log(parent, args)
	}
	c.log(parent, command.MergeRequest{Step: command.MergeAbsorb, Number: number, Child: child}.Args())
	c.history.SetMerge(reshapingInitial, ring.Merge{Child: child, Into: parent, Number: number, Done: true})
}

// run takes a backup after some steps, and archives the log of the later ones.
func (c *reshapingCluster) run(b bucket.Bucket, before, after int) {
	for range before {
		c.step()
	}
	clear(c.states)
	m := &backup.Manifest{
		Name: "first", ClusterID: ClusterA, Attempt: "1", Taken: c.now, History: c.history.Clone(),
		Partitions: make([]backup.Partition, len(c.live)),
	}
	for _, p := range c.slots().InOrder() {
		s := c.live[p].Store
		object := backup.SnapshotObjectName(ClusterA, "first", "1", int(p))
		size, crc, err := backup.PutSnapshot(c.t.Context(), b, object, func(w io.Writer) error {
			_, err := io.Copy(w, snapshotOf(c.t, s))
			return err
		})
		require.NoError(c.t, err)
		m.Partitions[p] = backup.Partition{
			Index: uint64(backup.InitialIndex + len(c.batches[p])), Revision: s.Revision(), Keys: uint64(s.Len()), Extent: s.Slots.Extent(),
			Size: size, CRC: crc,
		}
	}
	m.Format = backup.FormatFor(m.History, m.Partitions)
	require.NoError(c.t, m.Save(c.t.Context(), b))
	for range after {
		c.step()
	}
	builder, err := backup.NewLogBuilder()
	require.NoError(c.t, err)
	for p, batches := range c.batches {
		builder.Begin(uint32(p), backup.InitialIndex+1)
		for i, batch := range batches {
			require.NoError(c.t, builder.Add(uint64(backup.InitialIndex+1+i), batch))
		}
		require.NoError(c.t, builder.End(uint64(backup.InitialIndex+len(batches)), 1, At(Second(9))))
	}
	_, err = builder.Put(c.t.Context(), b, ClusterA, "n", backup.LogOrigin{}, Second(9))
	require.NoError(c.t, err)
}

func (c *reshapingCluster) requireRestores(b bucket.Bucket) {
	for _, until := range slices.Sorted(maps.Keys(c.states)) {
		past, err := restore.At(c.t.Context(), b, until, c.t.TempDir(), ClusterA)
		require.NoError(c.t, err)
		slots, got := past.Manifest.SlotMap(), map[string]string{}
		for _, p := range slots.InOrder() {
			s, err := past.Store(c.t.Context(), int(p))
			require.NoError(c.t, err)
			_, err = store.Distribute(snapshotOf(c.t, s), func(key []byte) *store.Store {
				require.True(c.t, slots.Ranges[p].Has(ring.Slot(key)), "partition %d has %s", p, key)
				it, _ := s.Get(key)
				got[string(key)] = string(it.Value)
				return nil
			}, 0)
			require.NoError(c.t, err)
		}
		require.Equal(c.t, c.states[until], got, "after %d ms of %+v", until-At(Day), c.history)
		require.NoError(c.t, past.Close())
	}
}

func TestPointInTimeFollowsAnySplitsAndMerges(t *testing.T) {
	base := seeds.Pick(t)
	for run := range uint64(long.Pick(3, 40)) {
		c, b := newReshapingCluster(t, rand.New(rand.NewPCG(base, run))), OpenDirBucket(t, t.TempDir())
		c.run(b, int(run%3), 12)
		c.requireRestores(b)
	}
}

func TestArchivesOfAllBuildsWithAnySplitsAndMerges(t *testing.T) {
	write := func(t *testing.T, dir string) *reshapingCluster {
		c := newReshapingCluster(t, rand.New(rand.NewPCG(3, 1)))
		c.run(OpenDirBucket(t, dir), 4, 12)
		return c
	}
	golden.Read(t, "ranges-archive", func(t *testing.T) []byte {
		dir := t.TempDir()
		write(t, dir)
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		b := OpenDirBucket(t, golden.Unpack(t, content))
		m, err := backup.Load(t.Context(), b, ClusterA, "first")
		require.NoError(t, err)
		require.Equal(t, 5, m.Format)
		require.NotEmpty(t, m.InitialMerges)
		write(t, t.TempDir()).requireRestores(b)
	})
}

func snapshotOf(t *testing.T, s *store.Store) io.Reader {
	snapshot := s.Snapshot()
	defer snapshot.Release()
	var content bytes.Buffer
	_, err := snapshot.WriteTo(&content)
	require.NoError(t, err)
	return &content
}
