package store

import (
	"bytes"
	"maps"
	"testing"

	"github.com/stretchr/testify/require"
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

func TestSnapshotWithoutMetadataUsesOlderFormat(t *testing.T) {
	s := New(1)
	s.Set([]byte("k"), []byte("v"), 0)
	require.EqualValues(t, formatWithoutIdempotency, snapshotBytes(t, s)[8])
	s.PutMetadata(Scripts, "a", []byte("text"))
	require.EqualValues(t, snapshotFormat, snapshotBytes(t, s)[8])
}
