package store

import (
	"bytes"
	"errors"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

const largeValueBytes = 2 * largeBytes

func snapshotWithLargeString(t *testing.T) []byte {
	s := New(1)
	s.Set([]byte("large"), make([]byte, largeValueBytes), 0)
	s.Set([]byte("small"), []byte("v"), 0)
	snapshot := s.Snapshot()
	defer snapshot.Release()
	var b bytes.Buffer
	_, err := snapshot.WriteTo(&b)
	require.NoError(t, err)
	return b.Bytes()
}

func TestALargeStringThatIsNotWantedTakesNoMemory(t *testing.T) {
	snapshot, s := snapshotWithLargeString(t), New(1)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	require.NoError(t, s.RestoreOnly(bytes.NewReader(snapshot), func(key []byte) bool { return string(key) == "small" }))
	var keys []string
	_, err := ReadKeys(bytes.NewReader(snapshot), func(r *Record) error {
		keys = append(keys, string(r.Key))
		return nil
	})
	runtime.ReadMemStats(&after)
	require.NoError(t, err)
	require.ElementsMatch(t, []string{"large", "small"}, keys)
	require.Equal(t, 1, s.Len())
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(largeValueBytes))
}

// smallHost is a SwapHost with that many bytes of memory.
type smallHost int64

var errNoMemory = errors.New("the host has too little memory")

func (h smallHost) UseMemory(bytes int64) (int64, error) {
	if bytes > int64(h) {
		return 0, errNoMemory
	}
	return int64(h), nil
}

func (smallHost) AwaitDisk(int64) error { return nil }

func (smallHost) AddDisk(int64) {}

func TestASwapAsksForMemoryBeforeItReadsALargeString(t *testing.T) {
	snapshot := snapshotWithLargeString(t)
	for memory, want := range map[smallHost]error{2 * largeValueBytes: errNoMemory, 4 * largeValueBytes: nil} {
		swap := NewSwap(t.TempDir(), memory)
		require.ErrorIs(t, swap.NewStore().Restore(bytes.NewReader(snapshot)), want)
		swap.Close()
	}
}
