package restore

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestVerificationFindsADuplicateKey(t *testing.T) {
	s := store.New(0)
	s.Set([]byte("key-a"), []byte("1"), 0)
	s.Set([]byte("key-b"), []byte("2"), 0)
	intact, err := io.ReadAll(snapshotReader(s))
	require.NoError(t, err)
	repeated := bytes.Replace(intact[:len(intact)-crc32.Size], []byte("key-b"), []byte("key-a"), 1)
	repeated = binary.LittleEndian.AppendUint32(repeated, crc32.Checksum(repeated, castagnoli))
	keys, _, err := scanAndCount(func(use func(io.Reader) error) error { return use(bytes.NewReader(intact)) })
	require.NoError(t, err)
	require.Equal(t, uint64(2), keys)
	_, _, err = scanAndCount(func(use func(io.Reader) error) error { return use(bytes.NewReader(repeated)) })
	require.ErrorIs(t, err, store.ErrCorrupt)
	require.ErrorContains(t, err, "duplicate key")
}
