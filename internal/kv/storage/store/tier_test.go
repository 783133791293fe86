package store

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

func volumeIn(t testing.TB, fs vfs.FS, dir string) *Volume {
	files, found, err := valuefile.Open(valuefile.Options{FS: fs, Dir: dir, FileBytes: 64 << 10})
	require.NoError(t, err)
	t.Cleanup(func() {
		files.Close()
		found.Close()
	})
	return NewVolume(files, 0)
}

func newTiered(v *Volume) *Store {
	s := New(goldenSeed)
	s.Tiering.UseVolume(v)
	return s
}

// fillMixed sets strings of all sizes, some with expiry times, a packed set, and a large list and set with the given number of elements.
func fillMixed(s *Store, keys, elements int) {
	for i := range keys {
		s.Set(fmt.Append(nil, "key", i), bytes.Repeat(fmt.Append(nil, i%10), i%300), int64(i%3)*4_102_444_800_000)
	}
	s.Put([]byte("packed"), Set, &Collection{Packed: tree.AppendElement(nil, bytes.Repeat([]byte("m"), 100))}, 0)
	list, set := s.Tree(nil, List, 0, tree.Root{}), s.Tree(nil, Set, 0, tree.Root{})
	for i := range elements {
		element := fmt.Appendf(nil, "element %0*d", 10+i%50, i)
		list.Append(element)
		p, _ := set.Seek(set.Order.AppendKey(nil, element))
		set.Insert(&p, element)
	}
	s.Put([]byte("list"), List, &Collection{Trees: [2]tree.Root{list.Root}}, 0)
	s.Put([]byte("set"), Set, &Collection{Trees: [2]tree.Root{set.Root}}, 0)
}

func spilledPair(t *testing.T) (warm, cold *Store) {
	warm, cold = New(goldenSeed), newTiered(volumeIn(t, crashfs.New(), "/values"))
	fillMixed(warm, 3000, 8000)
	fillMixed(cold, 3000, 8000)
	require.NoError(t, cold.SpillAll())
	return warm, cold
}

// writeLocal returns a store's local snapshot and its files.
func writeLocal(t testing.TB, s *Store) ([]byte, *Files) {
	var b bytes.Buffer
	snap := s.Snapshot()
	defer snap.Release()
	files, err := snap.WriteLocal(&b)
	require.NoError(t, err)
	return b.Bytes(), files
}

func TestSpillingFreesMemoryAndKeepsTheState(t *testing.T) {
	warm, cold := spilledPair(t)
	require.Less(t, cold.MemoryBytes(), warm.MemoryBytes()/3)
	require.InEpsilon(t, warm.Bytes(), cold.Bytes()+cold.Tiering.ColdBytes(), 0.02)
	require.Equal(t, warm.Hash(), cold.Hash())
	for _, key := range []string{"key299", "packed", "list"} {
		a, _ := warm.Head([]byte(key))
		b, _ := cold.Head([]byte(key))
		require.Equal(t, warm.SizeOf([]byte(key), a), cold.SizeOf([]byte(key), b), key)
	}
}

func TestSnapshotsOfColdValues(t *testing.T) {
	warm, cold := spilledPair(t)
	portable := snapshotBytes(t, cold)
	require.Equal(t, snapshotBytes(t, warm)[:snapshotHeader], portable[:snapshotHeader], "other nodes get the usual format")
	snap := cold.Snapshot()
	detached := snap.Detach()
	snap.Release()
	local, files := writeLocal(t, cold)
	defer files.Close()
	require.Less(t, len(local), len(portable)/4)

	cold.Clear()
	writeLocal(t, cold) // drops all files from the store
	var later bytes.Buffer
	_, err := detached.WriteTo(&later)
	require.NoError(t, err)
	require.Equal(t, portable, later.Bytes())

	plain, tiered := New(1), newTiered(cold.Tiering.tier.Volume)
	require.ErrorContains(t, plain.Restore(bytes.NewReader(local)), "refers to value files")
	require.NoError(t, plain.Restore(bytes.NewReader(portable)))
	require.NoError(t, tiered.Restore(bytes.NewReader(local)))
	require.Equal(t, warm.Hash(), plain.Hash())
	require.Equal(t, warm.Hash(), tiered.Hash())
	it, _ := tiered.Get([]byte("set"))
	set := tiered.Tree(nil, Set, 0, it.Collection().Trees[0])
	for i := range 8000 {
		require.True(t, set.SeekName(new(tree.Cursor), fmt.Appendf(nil, "element %0*d", 10+i%50, i)), "the inner nodes are rebuilt")
	}
}

func TestSnapshotDuringAMergeIsDetachedWithoutItsValues(t *testing.T) {
	_, s := spilledPair(t)
	lower, upper := ring.AllSlots.Halves()
	child := s.Split(lower, upper, 1)
	copyChild(t, s, child, 64<<10, func() {})
	child.CloseFiles()
	require.NoError(t, s.SpillAll())
	require.True(t, s.Incoming.Copy().Tiering.HasCold())
	want := s.Hash()

	snap, cold := s.Snapshot(), s.Incoming.Copy().Tiering.ColdBytes()
	detached := snap.Detach()
	require.NotNil(t, detached)
	defer detached.Close()
	snap.Release()
	outline, err := io.Copy(io.Discard, detached.scratch.Reader())
	require.NoError(t, err)
	require.Less(t, outline, cold)

	s.Clear()
	s.Incoming.Discard()
	s.Tiering.SealFile(false)
	_, files := writeLocal(t, s) // drops all files from the store
	files.Close()
	require.NoError(t, s.Tiering.tier.Files.Sweep())
	var later bytes.Buffer
	_, err = detached.WriteTo(&later)
	require.NoError(t, err)
	restored := New(1)
	require.NoError(t, restored.Restore(&later))
	require.Equal(t, want, restored.Hash())
}

func TestFilesAreDroppedOnlyAfterASnapshotWithoutThem(t *testing.T) {
	_, s := spilledPair(t)
	files := s.Tiering.tier.Files
	_, durable := writeLocal(t, s)
	s.Clear()
	s.Tiering.SealFile(false)
	require.NoError(t, files.Sweep())
	size := files.Bytes()
	require.NotZero(t, size)

	open := s.Snapshot()
	s.Set([]byte("later"), make([]byte, 100), 0)
	require.NoError(t, s.SpillAll())
	_, err := open.WriteLocal(io.Discard)
	require.NoError(t, err)
	open.Release()
	s.Tiering.SealFile(false)
	require.NoError(t, files.Sweep())
	require.Equal(t, size+100, files.Bytes(), "the snapshot on disk still needs them")
	durable.Close()
	require.NoError(t, files.Sweep())
	require.EqualValues(t, 100, files.Bytes())
	it, _ := s.Get([]byte("later"))
	require.Len(t, it.Value, 100)
}

func TestHandSparesUsedValuesOnce(t *testing.T) {
	s := newTiered(volumeIn(t, crashfs.New(), "/values"))
	s.Set([]byte("used"), make([]byte, 100), 0)
	s.Set([]byte("unused"), make([]byte, 100), 0)
	s.RecordUse([]byte("used"), false)
	var transfer Transfer
	for _, wantCold := range []int{1, 2} {
		require.True(t, s.Tiering.CollectUnused(&transfer, false))
		require.NoError(t, transfer.Write())
		s.Tiering.Install(&transfer)
		it, _ := s.Head([]byte("used"))
		require.Equal(t, wantCold == 2, it.IsCold())
		require.Equal(t, wantCold, s.Tiering.Usage().ColdKeys)
	}
}

// Writes, snapshots and splits happen between the steps of every kind of transfer.
func TestTransfersSkipValuesThatChange(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	warm, cold := spilledPair(t)
	change := func() {
		for range 50 {
			key, value, op := fmt.Append(nil, "key", r.IntN(3000)), bytes.Repeat([]byte{byte(r.Uint32())}, 64+8*r.IntN(3)), r.IntN(8)
			rank := r.Uint32N(8000)
			for _, s := range []*Store{warm, cold} {
				switch it, exists := s.Head(key); {
				case op == 0:
					s.Delete(key)
				case op == 1 && exists:
					s.SetExpiry(key, 4_102_444_800_000-it.ExpireAt/2)
				case op == 2:
					it, _ := s.Get([]byte("list"))
					c := it.Collection()
					list := s.Tree(nil, List, 0, c.Trees[0])
					p := list.At(rank)
					list.Replace(&p, value)
					c.Trees[0] = list.Root
					s.Put([]byte("list"), List, &c, 0)
				default:
					s.Set(key, value, 0)
				}
			}
		}
	}
	var transfer Transfer
	var cursor Cursor
	for round := range 60 {
		change()
		if round%3 == 0 {
			cold.Tiering.CollectUnused(&transfer, round%2 == 0)
		} else {
			cold.Tiering.CollectCold(&transfer, &cursor, func(file uint32) bool { return file%4 == uint32(round%4) })
			require.NoError(t, transfer.Read())
		}
		if change(); round%3 != 2 {
			require.NoError(t, transfer.Write())
		}
		open, hash := cold.Snapshot(), warm.Hash()
		cold.Tiering.Install(&transfer)
		_, files := writeLocal(t, cold)
		files.Close()
		require.NoError(t, cold.Tiering.tier.Files.Sweep())
		var b bytes.Buffer
		_, err := open.WriteTo(&b)
		require.NoError(t, err)
		open.Release()
		restored := New(1)
		require.NoError(t, restored.Restore(&b))
		require.Equal(t, hash, restored.Hash())
		require.Equal(t, hash, cold.Hash())
	}
}

func TestSplitAndMergeShareFiles(t *testing.T) {
	warm, cold := spilledPair(t)
	lower, upper := ring.AllSlots.Halves()
	written, coldBytes := cold.Tiering.tier.Files.Bytes(), cold.Tiering.ColdBytes()
	warmChild, coldChild := warm.Split(lower, upper, 1), cold.Split(lower, upper, 1)
	for _, s := range []*Store{cold, coldChild} {
		require.InEpsilon(t, coldBytes/2, s.Tiering.ColdBytes(), 0.6)
		s.Slots.Prune(math.MaxInt)
		s.Reclaim(math.MaxInt)
		writeLocal(t, s)
	}
	require.Equal(t, warm.Hash(), cold.Hash())
	require.Equal(t, warmChild.Hash(), coldChild.Hash())
	require.Equal(t, written, cold.Tiering.tier.Files.Bytes())
	require.Equal(t, coldBytes, cold.Tiering.ColdBytes()+coldChild.Tiering.ColdBytes())

	for parent, child := range map[*Store]*Store{warm: warmChild, cold: coldChild} {
		status := CopyStatus{Merge: 1, Child: 1, FirstSlot: uint16(upper.First), EndSlot: uint16(upper.End)}
		require.NoError(t, parent.Incoming.SetStatus(status))
		e := child.NewExporter(16 << 10)
		for isLast := false; !isLast; {
			var piece []byte
			piece, isLast = e.Next()
			require.NoError(t, e.Err())
			if parent == cold { // an attempt that misses must leave no trace in the copy
				require.NoError(t, parent.SpillAll())
				l := new(Loads)
				parent.BeginAttempt(l, 0)
				l.Try(func() {
					l.missed = true
					_ = parent.Incoming.AddFragment(piece, true)
				})
				require.False(t, parent.EndAttempt())
			}
			require.NoError(t, parent.Incoming.AddFragment(piece, true))
		}
		e.Release()
		status.Index, status.Frozen, status.Revision = 1, true, child.Revision()
		require.NoError(t, parent.Incoming.SetStatus(status))
	}
	require.True(t, cold.Incoming.Copy().Tiering.HasCold())
	local, _ := writeLocal(t, cold)
	restarted := newTiered(cold.Tiering.tier.Volume)
	require.NoError(t, restarted.Restore(bytes.NewReader(local)))
	restarted.Slots.Set(lower, 1)
	require.NoError(t, warm.Absorb())
	for _, s := range []*Store{cold, restarted} {
		require.NoError(t, s.Absorb())
		require.Equal(t, warm.Hash(), s.Hash())
		require.InEpsilon(t, coldBytes, s.Tiering.ColdBytes(), 0.1)
	}
}

func TestAttemptThatMissesIsUndoneEntirely(t *testing.T) {
	_, s := spilledPair(t)
	s.RecordReply(RequestID{1}, Fingerprint{}, []byte("expires"), 5, 1)
	s.PutMetadata(Scripts, "old", []byte("text"))
	hash, coldBytes, l := s.Hash(), s.Tiering.ColdBytes(), new(Loads)
	s.BeginAttempt(l, 0)
	s.RecordReply(RequestID{2}, Fingerprint{}, []byte("reply"), 99, 9)
	s.PutMetadata(Scripts, "old", nil)
	s.PutMetadata(Scripts, "new", []byte("text"))
	s.SetUsers(1, []byte("users"))
	require.NoError(t, s.Staging.Stage([]byte("staged"), StagedPart{Kind: List}, tree.AppendElement(nil, []byte("element"))))
	s.Copy([]byte("list"), []byte("copy"))
	s.Delete([]byte("set"))
	s.Delete([]byte("key298"))
	_, exists := s.Get([]byte("key299"))
	require.False(t, exists, "a placeholder")
	s.Begin() // never ended, as by an interrupted script
	s.Clear()
	require.False(t, s.EndAttempt())

	require.Equal(t, hash, s.Hash())
	require.Equal(t, coldBytes, s.Tiering.ColdBytes())
	for id, want := range map[byte]bool{1: true, 2: false} {
		_, _, found := s.LookupReply(RequestID{id}, 1)
		require.Equal(t, want, found)
	}
}

func TestLoadingSpillsThroughTheReliefFunction(t *testing.T) {
	warm, s, peak := New(goldenSeed), newTiered(volumeIn(t, crashfs.New(), "/values")), int64(0)
	fillMixed(warm, 10, 60_000)
	s.Tiering.SetRelief(func(growing *Store) {
		peak = max(peak, growing.MemoryBytes())
		require.NoError(t, growing.SpillAll())
	})
	require.NoError(t, s.Restore(bytes.NewReader(snapshotBytes(t, warm))))
	require.Equal(t, warm.Hash(), s.Hash())
	require.NotZero(t, peak)
	require.Less(t, peak, warm.MemoryBytes()/4)
	require.Zero(t, s.Tiering.tier.BlockingReads.Load())
}

func TestLocalSnapshotsOfAllFormatsAreRead(t *testing.T) {
	golden.Read(t, "tiered", func(t *testing.T) []byte {
		dir := t.TempDir()
		s := newTiered(volumeIn(t, vfs.OS{}, filepath.Join(dir, "values")))
		fillMixed(s, 100, 300)
		require.NoError(t, s.SpillAll())
		var transfer Transfer // brings one value back
		s.Tiering.CollectCold(&transfer, new(Cursor), func(uint32) bool { return true })
		require.NoError(t, transfer.Read())
		transfer.items = transfer.items[len(transfer.items)-1:]
		s.Tiering.Install(&transfer)
		local, _ := writeLocal(t, s)
		require.NoError(t, os.WriteFile(filepath.Join(dir, "snapshot"), local, 0o600))
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		dir, want := golden.Unpack(t, content), New(goldenSeed)
		local, err := os.ReadFile(filepath.Join(dir, "snapshot"))
		require.NoError(t, err)
		s := newTiered(volumeIn(t, vfs.OS{}, filepath.Join(dir, "values")))
		require.NoError(t, s.Restore(bytes.NewReader(local)))
		require.True(t, s.Tiering.HasColdLeaves())
		fillMixed(want, 100, 300)
		require.Equal(t, want.Hash(), s.Hash())
	})
}

func FuzzRestoreLocal(f *testing.F) {
	s := newTiered(volumeIn(f, crashfs.New(), "/values"))
	fillMixed(s, 70, 100)
	require.NoError(f, s.SpillAll())
	local, _ := writeLocal(f, s)
	f.Add(local[:len(local)-4])
	f.Fuzz(func(t *testing.T, content []byte) {
		restored := newTiered(s.Tiering.tier.Volume)
		defer restored.CloseFiles()
		if restored.Restore(bytes.NewReader(binary.LittleEndian.AppendUint32(bytes.Clone(content), crc32.Checksum(content, castagnoli)))) == nil {
			writeLocal(t, restored)
		}
	})
}

// SpillAll moves every value that can be cold to a file.
func (s *Store) SpillAll() error {
	var t Transfer
	s.Tiering.hand = Cursor{}
	for complete := false; !complete; {
		complete = s.Tiering.CollectUnused(&t, true)
		if err := t.Write(); err != nil {
			return err
		}
		s.Tiering.Install(&t)
	}
	return nil
}

// Both halves of a split count each other's cold values at first. A node without tiering has no volume once all files are gone.
func TestLocalSnapshotWithoutStubsLoadsWithoutAVolume(t *testing.T) {
	s := newTiered(volumeIn(t, crashfs.New(), "/values"))
	s.Set([]byte("a"), make([]byte, 100), 0) // in the upper half
	require.NoError(t, s.SpillAll())
	list := s.Tree(nil, List, 0, tree.Root{})
	list.Append([]byte("element"))
	s.Put([]byte("b"), List, &Collection{Trees: [2]tree.Root{list.Root}}, 0) // in the lower half
	upper := s.Split(ring.Range{End: ring.Slots / 2}, ring.Range{First: ring.Slots / 2, End: ring.Slots}, 1)

	plain := New(0)
	withoutStubs, _ := writeLocal(t, s)
	require.NoError(t, plain.Restore(bytes.NewReader(withoutStubs)))
	require.Equal(t, s.Hash(), plain.Hash())

	withStubs, _ := writeLocal(t, upper)
	require.ErrorIs(t, plain.Restore(bytes.NewReader(withStubs)), errNoValueFiles)
}
