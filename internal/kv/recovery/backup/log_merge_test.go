package backup

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// mergeEntries returns the entries with which partition 1 copies and absorbs partition 2, given the child's state at the split and
// its later commands.
func mergeEntries(t *testing.T, child *store.Store, slots ring.Range, revision uint64, commands ...[][]byte) (entries [][][]byte) {
	var status store.CopyStatus
	add := func(step command.CopyStep, to store.CopyStatus, data ...[]byte) {
		_, args := (&command.CopyRequest{Step: step, From: status, To: to, Data: data}).Command(false)
		entries, status = append(entries, args), to
	}
	add(command.CopyReset, store.CopyStatus{Merge: 1, Child: 2, FirstSlot: uint16(slots.First), EndSlot: uint16(slots.End)})
	pieces := child.NewExporter(1 << 20)
	defer pieces.Release()
	piece, isLast := pieces.Next()
	require.True(t, isLast)
	to := status
	to.Index = initialIndex
	add(command.CopyPiece, to, piece)
	var batches [][]byte
	for _, args := range commands {
		batches = append(batches, command.AppendCommand(command.AppendBatchHeader(nil, 1, 1, second(1).UnixMilli()), args))
		command.SetFormat(batches[len(batches)-1], formats.Latest)
	}
	to.Frozen, to.Revision = true, revision
	add(command.CopyEntries, to, batches...)
	return append(entries, command.MergeRequest{Step: command.MergeAbsorb, Number: 1, Child: 2}.Args())
}

func TestArchivesOfAllBuildsWithAMerge(t *testing.T) {
	low, high := keysIn()
	golden.Read(t, "merge-archive", func(t *testing.T) []byte {
		dir := t.TempDir()
		h := newTestCluster(t, openDirBucket(t, dir))
		h.backUp("first")
		childLog := [][][]byte{set(high, "1"), command.MergeRequest{Step: command.MergeFreeze, Number: 1, Child: 2}.Args()}
		lower, upper := ring.NewSlotMap(2, ring.History{}).Ranges[1].Halves()
		child := newLiveReplay(1).store.Split(lower, upper, 2)
		parentLog := append([][][]byte{command.Split(command.SplitRequest{Into: 2})},
			mergeEntries(t, child, upper, child.Revision()+1, childLog...)...)
		h.archiveEntries(0, 1, 1)
		h.archiveEntries(1, 1, 1, append(parentLog, set(low, "2"), [][]byte{[]byte("INCR"), []byte(high)})...)
		h.archiveEntries(2, 2, 2, childLog...)
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		past, err := At(t.Context(), openDirBucket(t, golden.Unpack(t, content)), at(second(9)), t.TempDir(), clusterA)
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
	h := newTestCluster(t, openDirBucket(t, t.TempDir()))
	h.backUp("first")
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
	child := newLiveReplay(1).store.Split(lower, upper, 2)
	merge := mergeEntries(t, child, upper, child.Revision()+1, childLog...)
	h.archiveEntries(0, 1, 8, step("ringkv.decide", command.AppendCommand(nil, finish), other, true))
	h.archiveEntries(1, 1, 1, append([][][]byte{command.Split(command.SplitRequest{Into: 2})}, merge...)...)
	h.archiveEntries(2, 2, 2, childLog...)

	for target, want := range map[int]int{7: 0, 8: 1} {
		past, err := At(t.Context(), h.location, at(second(target)), t.TempDir(), clusterA)
		require.NoError(t, err)
		for p := range 2 {
			s, err := past.Store(t.Context(), p)
			require.NoError(t, err)
			require.Equal(t, want, s.Len(), "partition %d after %d seconds", p, target)
		}
	}
}
