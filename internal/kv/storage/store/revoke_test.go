package store

import (
	"bytes"
	"io"
	"runtime"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

const copyRoom = 1 << 20

// rewriteEach changes every key of a store with 8 MB, and returns the most memory that it has added at any time.
func rewriteEach(s *Store, change func(key []byte)) (added int64) {
	before := s.MemoryBytes()
	for i := range s.Len() {
		change(benchKey(nil, i))
		added = max(added, s.MemoryBytes()-before)
	}
	return added
}

func TestWritesThatCopyTooMuchRevokeSnapshots(t *testing.T) {
	for name, change := range map[string]func(s *Store, key []byte){
		"expiry": func(s *Store, key []byte) { s.SetExpiry(key, 1) },
		"rename": func(s *Store, key []byte) { s.Rename(key, append(key, 'x')) },
		"patch":  func(s *Store, key []byte) { s.PatchString(key, 0, Patch{0, []byte("x")}) },
	} {
		for _, length := range []int{2000, 100_000} {
			s, plain := filledStore(8_000_000/length, length), filledStore(8_000_000/length, length)
			garbage := rewriteEach(plain, func(key []byte) { change(plain, key) })
			snapshot := s.Snapshot()
			s.LimitCopies(copyRoom)
			added := rewriteEach(s, func(key []byte) { change(s, key) })
			require.Less(t, added, garbage+3*copyRoom, "%s of %d bytes", name, length)
			require.Equal(t, plain.Hash(), s.Hash())
			require.False(t, s.Usage().Frozen)
			_, err := snapshot.WriteTo(io.Discard)
			require.ErrorIs(t, err, ErrRevoked)

			s.LimitCopies(0)
			require.Equal(t, s.Hash(), mustRestore(t, snapshotBytes(t, s)).Hash(), "a later snapshot works")
			snapshot.Release()
			require.False(t, s.HasSnapshots())
		}
	}
}

func TestDeletesRevokeSnapshotsOnlyIfARollbackCopiesTheValues(t *testing.T) {
	for mayRollBack, want := range map[bool]error{false: nil, true: ErrRevoked} {
		s := filledStore(80, 100_000)
		hash, snapshot := s.Hash(), s.Snapshot()
		s.LimitCopies(copyRoom)
		if mayRollBack {
			s.Begin()
		}
		rewriteEach(s, func(key []byte) { s.Delete(key) })
		if mayRollBack {
			s.Rollback()
			require.Equal(t, hash, s.Hash())
		}
		_, err := snapshot.WriteTo(io.Discard)
		require.ErrorIs(t, err, want)
	}
}

func TestCopiesOfTreeNodesRevokeAnExporter(t *testing.T) {
	s, key := New(1), []byte("list")
	addMembers(s, key, 0, 300_000)
	exporter := s.NewExporter(1 << 10)
	defer exporter.Release()
	s.LimitCopies(copyRoom)
	it, _ := s.Get(key)
	list := s.Tree(key, List, 0, it.Collection().Trees[0])
	list.EachLeafNode(func(l tree.Leaf) { list.Nodes.Edit(l.ID) })
	for isLast := false; !isLast && exporter.Err() == nil; {
		_, isLast = exporter.Next()
	}
	require.ErrorIs(t, exporter.Err(), ErrRevoked)
}

// blockedWriter calls a function in the middle of a snapshot.
type blockedWriter struct{ meanwhile func() }

func (w *blockedWriter) Write(b []byte) (int, error) {
	if w.meanwhile != nil {
		w.meanwhile()
		w.meanwhile = nil
	}
	return len(b), nil
}

func TestRevokingFreesMemoryWhileTheSnapshotIsBeingWritten(t *testing.T) {
	s := filledStore(80, 100_000)
	var chunks []weak.Pointer[byte]
	for _, c := range s.arena.chunks[1:] {
		chunks = append(chunks, weak.Make(&c.data[0]))
	}
	snapshot, alive := s.Snapshot(), 0
	_, err := snapshot.WriteTo(&blockedWriter{func() {
		s.LimitCopies(copyRoom)
		rewriteEach(s, func(key []byte) { s.Set(key, bytes.Repeat(key[:1], 100_000), 0) })
		runtime.GC()
		for _, c := range chunks {
			if c.Value() != nil {
				alive++
			}
		}
	}})
	require.ErrorIs(t, err, ErrRevoked)
	require.LessOrEqual(t, alive, 1, "only the record that is being written")
}
