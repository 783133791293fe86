package store

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// goldenItems are the keys in the golden snapshots. One more key, "deleted", was set and then deleted.
var goldenItems = map[string]Item{
	"":                  {Value: []byte("of the empty key"), Version: 1},
	"plain":             {Value: []byte("value"), Version: 2},
	"with a time":       {Value: []byte("v"), Version: 3, ExpireAt: 4_102_444_800_000},
	"empty":             {Value: []byte{}, Version: 4},
	"\x00\xff\r\n":      {Value: []byte("\x00\xfe\r\n"), Version: 5},
	"set again":         {Value: []byte("second"), Version: 7},
	"longer than a few": {Value: bytes.Repeat([]byte("0123456789"), 100), Version: 8},
}

const goldenSeed = 11

func goldenSnapshot(t *testing.T) []byte {
	s := New(goldenSeed)
	for _, key := range []string{"", "plain", "with a time", "empty", "\x00\xff\r\n", "set again", "set again", "longer than a few"} {
		s.Set([]byte(key), goldenItems[key].Value, goldenItems[key].ExpireAt)
	}
	s.Set([]byte("deleted"), []byte("v"), 0)
	s.Delete([]byte("deleted"))
	s.RecordReply(RequestID{1}, Fingerprint{2}, []byte("answer"), 4_102_444_800_000, 1)
	s.SetUsers(3, []byte("users"))
	s.PutMetadata(Scripts, "digest", []byte("text"))
	return snapshotBytes(t, s)
}

func TestSnapshotsOfAllFormatsAreRead(t *testing.T) {
	golden.Read(t, "snapshot", goldenSnapshot, func(t *testing.T, content []byte) {
		s := New(1)
		require.NoError(t, s.Restore(bytes.NewReader(content)))
		require.EqualValues(t, goldenSeed, s.seed)
		require.EqualValues(t, 10, s.Revision())
		require.Equal(t, len(goldenItems), s.Len())
		for key, want := range goldenItems {
			got, exists := s.Get([]byte(key))
			require.True(t, exists, "key %q", key)
			require.Equal(t, want, got, "key %q", key)
		}
		format := binary.LittleEndian.Uint32(content[8:])
		if format >= 2 {
			require.True(t, s.SetSince([]byte("deleted"), 8), "tombstones are stored since format 2")
		}
		fingerprint, reply, remembered := s.LookupReply(RequestID{1}, 4_102_444_800_000)
		if format >= 3 {
			require.True(t, remembered, "idempotency records are stored since format 3")
			require.Equal(t, Fingerprint{2}, fingerprint)
			require.Equal(t, "answer", string(reply))
		} else {
			require.False(t, remembered)
		}
		if format >= 4 {
			requireUsers(t, s, 3, "users")
		} else {
			requireUsers(t, s, 0, "")
		}
		if format >= 6 {
			require.Equal(t, "text", string(s.Metadata(Scripts, "digest")))
		}
		again := New(1)
		require.NoError(t, again.Restore(bytes.NewReader(snapshotBytes(t, s))))
		require.Equal(t, s.Hash(), again.Hash(), "round trip through the current format")
	})
}

func TestRestoreRejectsNewerFormat(t *testing.T) {
	b := snapshotBytes(t, New(1))
	binary.LittleEndian.PutUint32(b[8:], latestFormat+1)
	b = binary.LittleEndian.AppendUint32(b[:len(b)-4], crc32.Checksum(b[:len(b)-4], castagnoli))
	err := New(1).Restore(bytes.NewReader(b))
	require.ErrorIs(t, err, ErrNewerFormat)
	require.ErrorContains(t, err,
		fmt.Sprintf("format %d, but this version supports up to %d: use the kvnode version that wrote it, or a newer one",
			latestFormat+1, latestFormat))
	require.NotErrorIs(t, err, ErrCorrupt, "a newer format is not corruption")
}
