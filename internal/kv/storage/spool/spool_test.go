package spool

import (
	"math/rand/v2"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

func TestBlobsKeepTheirDataWhileSpaceIsReused(t *testing.T) {
	const memory, blobs, maxSize = 3 * pageBytes, 20, 4 * pageBytes
	dir, source := t.TempDir(), rand.NewChaCha8([32]byte{})
	s, random := In(vfs.OS{}, dir).New(memory), rand.New(source)
	defer s.Close()
	var stored [blobs]Blob
	var want [blobs]string
	for range 1000 {
		i := random.IntN(blobs)
		got, err := stored[i].Bytes()
		require.NoError(t, err)
		require.Equal(t, want[i], string(got))
		require.Len(t, got, stored[i].Len())
		stored[i].Release()

		data := make([]byte, random.IntN(maxSize)/(1+random.IntN(8)))
		_, _ = source.Read(data) // it cannot fail
		want[i] = string(data)
		stored[i], err = s.Put(data)
		require.NoError(t, err)
		require.LessOrEqual(t, s.resident, memory)
		require.LessOrEqual(t, s.size, int64(blobs*maxSize))
	}
	require.NotNil(t, s.file)
	require.Equal(t, s.size, s.dir.Bytes())
	names, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, names, "a crash leaves nothing behind")

	for i := range stored {
		stored[i].Release()
	}
	require.Zero(t, s.resident)
	require.Nil(t, s.file)
	require.Zero(t, s.dir.Bytes())
}

// smallVolume has a fixed amount of free space.
type smallVolume struct {
	vfs.OS
	free uint64
}

func (v smallVolume) Usage(string) (vfs.Usage, error) {
	return vfs.Usage{Total: 1 << 30, Free: v.free}, nil
}

func TestSpoolLeavesSpaceOnTheVolume(t *testing.T) {
	s := In(smallVolume{free: 8 * pageBytes}, t.TempDir()).New(0)
	defer s.Close()
	first, err := s.Put([]byte("kept"))
	require.NoError(t, err)
	_, err = s.Put(make([]byte, 4*pageBytes))
	require.ErrorIs(t, err, ErrNoSpace)
	_, err = s.Put(make([]byte, 3*pageBytes))
	require.NoError(t, err, "the refused blob holds no space")
	got, err := first.Bytes()
	require.NoError(t, err)
	require.Equal(t, "kept", string(got))
}
