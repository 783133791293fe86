package restore

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestVerificationFindsADuplicateKeyWithAnyMemory(t *testing.T) {
	const count = 1000
	s := store.New(0)
	for i := range count {
		s.Set(fmt.Appendf(nil, "key-%03d", i), []byte("1"), 0)
	}
	intact, err := io.ReadAll(snapshotReader(s))
	require.NoError(t, err)
	for memory, wantPasses := range map[int64]int{maxVerifyMemory: 1, count * hashBytes / 4: 5} {
		passes := 0
		scan := func(snapshot []byte) (keys uint64, err error) {
			keys, _, err = scanAndCount(func(use func(io.Reader) error) error {
				passes++
				return use(bytes.NewReader(snapshot))
			}, count, memory)
			return keys, err
		}
		keys, err := scan(intact)
		require.NoError(t, err)
		require.Equal(t, uint64(count), keys)
		require.Equal(t, wantPasses, passes)
		for i := 1; i < count; i += 20 { // their hashes belong to different passes
			repeated := bytes.Replace(intact[:len(intact)-crc32.Size], []byte("key-000"), fmt.Appendf(nil, "key-%03d", i), 1)
			_, err = scan(binary.LittleEndian.AppendUint32(repeated, crc32.Checksum(repeated, castagnoli)))
			require.ErrorIs(t, err, store.ErrCorrupt)
			require.ErrorContains(t, err, "duplicate key")
		}
	}
}
