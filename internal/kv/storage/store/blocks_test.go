package store

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

// scratchFS keeps the files that it has created, and counts those that are open.
type scratchFS struct {
	vfs.FS
	files []vfs.File
	open  int
}

type scratchFile struct {
	vfs.File
	of *scratchFS
}

func (fs *scratchFS) Create(name string) (vfs.File, error) {
	f, err := fs.FS.Create(name)
	fs.files, fs.open = append(fs.files, f), fs.open+1
	return scratchFile{f, fs}, err
}

func (f scratchFile) Close() error {
	f.of.open--
	return f.File.Close()
}

func newSpooling(fs vfs.FS) *Store {
	s := New(goldenSeed)
	s.UseSpool(spool.In(fs, "/").NewGreedy(0))
	return s
}

var largeBlock = bytes.Repeat([]byte("block"), 100_000)

func requireBlock(t *testing.T, s *Store, name string) {
	t.Helper()
	data, err := s.Block(BlockPrefix + name)
	require.NoError(t, err)
	require.True(t, bytes.Equal(largeBlock, data))
}

func TestBlocksTakeNoMemoryAndAreFreedByTheirLastHolder(t *testing.T) {
	fs := &scratchFS{FS: crashfs.New()}
	s := newSpooling(fs)
	s.PutBlock(BlockPrefix+"b", largeBlock)
	s.PutBlock(BlockPrefix+"a", largeBlock)
	require.Equal(t, []string{BlockPrefix + "a", BlockPrefix + "b"}, slices.Collect(s.BlockNames(BlockPrefix)))
	require.Less(t, s.Usage().Live, int64(len(largeBlock)))
	require.Greater(t, s.Usage().Data, int64(2*len(largeBlock)))

	hash, snapshot := s.Hash(), s.Snapshot()
	lower, upper := ring.AllSlots.Halves()
	child := s.Split(lower, upper, 1)
	for name := range s.BlockNames(BlockPrefix) {
		s.PutBlock(name, nil)
	}
	require.Zero(t, s.BlockBytes())
	requireBlock(t, child, "b")
	child.CloseFiles()

	var saved bytes.Buffer
	_, err := snapshot.WriteTo(&saved)
	require.NoError(t, err)
	snapshot.Release()
	require.Zero(t, fs.open)

	loaded := newSpooling(fs)
	require.NoError(t, loaded.Restore(&saved))
	require.Equal(t, hash, loaded.Hash())
	require.Less(t, loaded.Usage().Live, int64(len(largeBlock)))
	requireBlock(t, loaded, "a")
}

func TestAttemptThatMissesKeepsTheBlocks(t *testing.T) {
	_, s := spilledPair(t)
	s.UseSpool(spool.In(crashfs.New(), "/").NewGreedy(0))
	s.PutBlock(BlockPrefix+"a", largeBlock)
	hash, l := s.MetadataHash(), new(Loads)
	s.BeginAttempt(l, 1)
	s.PutBlock(BlockPrefix+"a", nil)
	s.PutBlock(BlockPrefix+"b", []byte("other"))
	l.Try(func() { s.Get([]byte("key299")) })
	require.False(t, s.EndAttempt())
	require.Equal(t, hash, s.MetadataHash())
	requireBlock(t, s, "a")
}

func TestBlockStaysInMemoryWithoutAFile(t *testing.T) {
	s := New(goldenSeed)
	s.UseSpool(spool.In(crashfs.New(), "/missing").NewGreedy(0))
	s.PutBlock(BlockPrefix+"a", largeBlock)
	requireBlock(t, s, "a")
	require.Greater(t, s.Usage().Live, int64(len(largeBlock)))
}

func TestCorruptBlockIsNeitherReadNorSaved(t *testing.T) {
	fs := &scratchFS{FS: crashfs.New()}
	s := newSpooling(fs)
	s.PutBlock(BlockPrefix+"a", largeBlock)
	_, err := fs.files[0].WriteAt([]byte("x"), 1000)
	require.NoError(t, err)
	_, err = s.Block(BlockPrefix + "a")
	require.ErrorContains(t, err, "corrupt")
	_, err = s.Snapshot().WriteTo(new(bytes.Buffer))
	require.ErrorContains(t, err, "corrupt")
}
