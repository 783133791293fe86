package backup_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/store/storetest"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// mergeEntries returns the entries with which a partition copies and absorbs the child with a number, given the child's first state and
// its later commands.
func mergeEntries(t *testing.T, number uint32, child *store.Store, slots ring.Range, commands ...[][]byte) (entries [][][]byte) {
	var status store.CopyStatus
	add := func(step command.CopyStep, to store.CopyStatus, data ...[]byte) {
		_, args := (&command.CopyRequest{Step: step, From: status, To: to, Data: data}).Command(false)
		entries, status = append(entries, args), to
	}
	add(command.CopyReset, store.CopyStatus{Merge: 1, Child: number, FirstSlot: uint16(slots.First), EndSlot: uint16(slots.End)})
	pieces := child.NewExporter(1 << 20)
	defer pieces.Release()
	piece, isLast := pieces.Next()
	require.True(t, isLast)
	to := status
	to.Index = backup.InitialIndex
	add(command.CopyPiece, to, piece)
	var batches [][]byte
	for _, args := range commands {
		batches = append(batches, batch.AppendCommand(batch.AppendHeader(nil, 1, 1, Second(1).UnixMilli()), args))
		batch.SetFormat(batches[len(batches)-1], formats.Latest)
	}
	to.Frozen, to.Revision = true, child.Revision()+1
	add(command.CopyEntries, to, batches...)
	return append(entries, command.MergeRequest{Step: command.MergeAbsorb, Number: 1, Child: number}.Args())
}

func TestArchivesOfAllBuildsWithAMerge(t *testing.T) {
	low, high := keysIn()
	golden.Read(t, "merge-archive", func(t *testing.T) []byte {
		dir := t.TempDir()
		h := NewCluster(t, OpenDirBucket(t, dir))
		h.BackUp("first")
		childLog := [][][]byte{set(high, "1"), command.MergeRequest{Step: command.MergeFreeze, Number: 1, Child: 2}.Args()}
		lower, upper := ring.NewSlotMap(2, ring.History{}).Ranges[1].Halves()
		child := NewPartition(1).Store.Split(lower, upper, 2)
		parentLog := append([][][]byte{command.Split(command.SplitRequest{Into: 2})},
			mergeEntries(t, 2, child, upper, childLog...)...)
		h.ArchiveEntries(0, 1, 1)
		h.ArchiveEntries(1, 1, 1, append(parentLog, set(low, "2"), [][]byte{[]byte("INCR"), []byte(high)})...)
		h.ArchiveEntries(2, 2, 2, childLog...)
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		past, err := restore.At(t.Context(), OpenDirBucket(t, golden.Unpack(t, content)), At(Second(9)), t.TempDir(), ClusterA)
		require.NoError(t, err)
		s, err := past.Store(t.Context(), 1)
		require.NoError(t, err)
		for _, key := range []string{low, high} {
			it, ok := s.Get([]byte(key))
			require.True(t, ok, key)
			require.Equal(t, "2", string(it.Value), key)
		}
	})
}

// The primary's clock is ahead, so there are recovery points after the merge that lack the decision of a transaction which the
// child has finished. The parent must not provide the child's keys at such a point.
func TestMergeDoesNotRestoreHalfATransaction(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	h.BackUp("first")
	_, high := keysIn()
	other := "b"
	require.Zero(t, ring.Partition(ring.Slot([]byte(other)), 2))
	step := func(name string, about []byte, key string, writes bool) [][]byte {
		var program command.Transaction
		if writes {
			program.Add(catalog.Commands.Lookup([]byte("set")), set(key, "1"), 2)
		}
		_, args := program.Command(nil)
		return [][]byte{[]byte(name), []byte("12345678"), about, args[1], []byte(key)}
	}
	finish := step("ringkv.finish", nil, high, true)
	childLog := [][][]byte{
		step("ringkv.lock", make([]byte, 5), high, false), finish, command.MergeRequest{Step: command.MergeFreeze, Number: 1, Child: 2}.Args(),
	}
	lower, upper := ring.NewSlotMap(2, ring.History{}).Ranges[1].Halves()
	child := NewPartition(1).Store.Split(lower, upper, 2)
	merge := mergeEntries(t, 2, child, upper, childLog...)
	h.ArchiveEntries(0, 1, 8, step("ringkv.decide", batch.AppendCommand(nil, finish), other, true))
	h.ArchiveEntries(1, 1, 1, append([][][]byte{command.Split(command.SplitRequest{Into: 2})}, merge...)...)
	h.ArchiveEntries(2, 2, 2, childLog...)

	for target, want := range map[int]int{7: 0, 8: 1} {
		past, err := restore.At(t.Context(), h.Location, At(Second(target)), t.TempDir(), ClusterA)
		require.NoError(t, err)
		for p := range 2 {
			s, err := past.Store(t.Context(), p)
			require.NoError(t, err)
			require.Equal(t, want, s.Len(), "partition %d after %d seconds", p, target)
		}
	}
}

// With many merges, replaying the absorbing partition for each absorbed one would take quadratic time.
func TestAbsorbingPartitionIsReplayedOnce(t *testing.T) {
	h := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	h.BackUp("first")
	_, high := keysIn()
	childLog := [][][]byte{set(high, "1"), command.MergeRequest{Step: command.MergeFreeze, Number: 1, Child: 1}.Args()}
	merge := mergeEntries(t, 1, NewPartition(1).Store, ring.NewSlotMap(2, ring.History{}).Ranges[1], childLog...)
	h.ArchiveEntries(0, 1, 1, append(merge, set("b", "0"), [][]byte{[]byte("INCR"), []byte(high)})...)
	h.ArchiveEntries(1, 1, 1, childLog...)

	for _, order := range [][]int{{0, 1}, {1, 0}} {
		past, err := restore.At(t.Context(), h.Location, At(Second(9)), t.TempDir(), ClusterA)
		require.NoError(t, err)
		replays, swap := 0, storetest.NewSwap(t, 0)
		past.SetNewStore(func() *store.Store { replays++; return swap.NewStore() })
		for _, p := range order {
			s, err := past.Store(t.Context(), p)
			require.NoError(t, err)
			it, _ := s.Get([]byte([]string{"b", high}[p]))
			require.Equal(t, []string{"0", "2"}[p], string(it.Value), order)
			require.Equal(t, 1, s.Len(), order)
			s.CloseFiles()
		}
		require.Equal(t, []int{1, 3}[order[0]], replays, order)
		require.NoError(t, past.Close())
		require.NoError(t, swap.Pass())
		require.Zero(t, swap.Disk, "every store was closed")
	}
}
