package store

import (
	"bytes"
	"io"
	"maps"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

func TestMetadataIsReplicatedState(t *testing.T) {
	s := New(1)
	empty := s.Hash()
	s.PutMetadata(Scripts, "b", []byte("second"))
	s.PutMetadata(Scripts, "a", []byte("first"))
	s.PutMetadata(Libraries, "a", []byte{})
	require.Zero(t, s.Revision())
	require.NotEqual(t, empty, s.Hash())

	p := s.Snapshot()
	s.PutMetadata(Scripts, "a", []byte("changed"))
	s.PutMetadata(Scripts, "b", nil)
	s.Clear()
	require.Equal(t, map[string][]byte{"a": []byte("changed")}, maps.Collect(s.AllMetadata(Scripts)))

	var b bytes.Buffer
	_, err := p.WriteTo(&b)
	require.NoError(t, err)
	p.Release()
	restored := New(2)
	require.NoError(t, restored.Restore(bytes.NewReader(b.Bytes())))
	require.Equal(t, map[string][]byte{"a": []byte("first"), "b": []byte("second")}, maps.Collect(restored.AllMetadata(Scripts)))
	require.NotNil(t, restored.Metadata(Libraries, "a"), "an empty entry is preserved")
	require.Nil(t, restored.Metadata(Libraries, "b"))

	for _, name := range []string{"a", "b"} {
		restored.PutMetadata(Scripts, name, nil)
	}
	restored.PutMetadata(Libraries, "a", nil)
	require.Zero(t, restored.metadata.bytes)
	require.Equal(t, empty, restored.Hash())
}

func TestMetadataKindsListEveryNamespace(t *testing.T) {
	for ns := Namespace(1); ns <= lastNamespace; ns++ {
		require.True(t, slices.ContainsFunc(MetadataKinds, func(k MetadataKind) bool { return k.Namespace == ns }), "namespace %d", ns)
	}
}

func TestSnapshotsAndSplitsCarryEveryMetadataKind(t *testing.T) {
	s := New(1)
	s.SetUsers(1, []byte("users"))
	s.RecordReply(RequestID{1}, Fingerprint{}, []byte("reply"), 2, 1)
	for ns := Namespace(1); ns <= lastNamespace; ns++ {
		s.PutMetadata(ns, "name", []byte("value"))
	}
	var b bytes.Buffer
	p, loaded := s.Snapshot(), New(1)
	_, err := p.WriteTo(&b)
	require.NoError(t, err)
	p.Release()
	require.NoError(t, loaded.Restore(&b))
	child := s.Split(ring.Range{End: ring.Slots / 2}, ring.Range{First: ring.Slots / 2, End: ring.Slots}, 1)
	for _, k := range MetadataKinds {
		require.Equal(t, 1, k.Count(s), "%s stay in the parent", k.Name)
		require.Equal(t, 1, k.Count(loaded), "%s are in a snapshot", k.Name)
		require.Equal(t, k.Inherited, k.Count(child) == 1, "%s in the child of a split", k.Name)
	}
}

// The test is not parallel, because it counts allocations.
func TestSnapshotDoesNotCopyMetadata(t *testing.T) {
	const size = 8 << 20
	s := New(1)
	s.PutMetadata(Scripts, "large", make([]byte, size))
	p := s.Snapshot()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := p.WriteTo(io.Discard)
	runtime.ReadMemStats(&after)
	require.NoError(t, err)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(size/2))
}
