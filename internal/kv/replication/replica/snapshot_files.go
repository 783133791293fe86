package replica

import (
	"fmt"
	"io"
	"path"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// snapshotFiles reads and writes a replica's snapshot files. It is safe for concurrent use.
type snapshotFiles struct {
	*member
	fs           vfs.FS
	dir          string
	seed         uint64 // see Options.Seed
	historyBytes int
	tiering      Tiering       // may be nil
	staged       *spool.Spool  // for the entries that a standby stages
	named        atomic.Uint64 // counts the calls of uniqueNumber
	// loads counts the calls of load in progress, and loaded the bytes that the latest one has read.
	loads  atomic.Int32
	loaded atomic.Uint64
}

// stagedMemory is how much of the entries that a standby has staged a replica keeps in memory.
const stagedMemory = 128 << 10

// newStore returns an empty store to load a snapshot into.
func (s *snapshotFiles) newStore() *store.Store {
	st := store.New(s.seed)
	st.Feed.KeepHistory(s.historyBytes)
	st.UseSpool(s.staged)
	if s.tiering != nil {
		s.tiering.Attach(st)
	}
	return st
}

// write writes and syncs a snapshot file and records its name, size and CRC in ref.
func (s *snapshotFiles) write(ref *wal.SnapshotRef, name string, body func(io.Writer) error) error {
	f, err := wal.CreateSnapshotFile(s.fs, s.dir, name)
	if err != nil {
		return fmt.Errorf("create snapshot %s: %w", name, err)
	}
	if err := body(f); err != nil {
		f.Abort()
		return fmt.Errorf("write snapshot %s: %w", name, err)
	}
	size, crc, err := f.Commit()
	if err != nil {
		return fmt.Errorf("finish snapshot %s: %w", name, err)
	}
	ref.File, ref.Size, ref.CRC = name, size, crc
	return nil
}

// remove deletes a snapshot file that the log does not reference.
func (s *snapshotFiles) remove(ref *wal.SnapshotRef) {
	s.host.Background(func() {
		if err := s.fs.Remove(path.Join(s.dir, ref.File)); err != nil {
			s.logger.Warn("failed to delete an unused snapshot; it will be deleted at the next start", "error", err)
		}
	})
}

// load fills a store from a snapshot file, calling pause between reads.
func (s *snapshotFiles) load(st *store.Store, name string, pause func()) error {
	f, err := wal.OpenSnapshotFile(s.fs, s.dir, name)
	if err != nil {
		return fmt.Errorf("open snapshot %s: %w", name, err)
	}
	defer f.Close()
	s.loaded.Store(0)
	s.loads.Add(1)
	defer s.loads.Add(-1)
	fill := func() error { return st.Restore(countingReader{pacedReader{f, pause}, &s.loaded}) }
	if s.tiering != nil {
		err = s.tiering.Load(st, false, fill)
	} else {
		err = fill()
	}
	if err != nil {
		st.CloseFiles()
		return fmt.Errorf("load snapshot %s: %w", name, err)
	}
	return nil
}

// uniqueNumber returns a number for the name of a snapshot file. Its timestamp makes it unique across restarts.
func (s *snapshotFiles) uniqueNumber() uint64 {
	return uint64(s.clock.WallMillis())<<8 + s.named.Add(1)
}

// writeLocal is write for a snapshot that may refer to value files, which it returns.
func (s *snapshotFiles) writeLocal(
	ref *wal.SnapshotRef, name string, body func(io.Writer) (*store.Files, error),
) (files *store.Files, err error) {
	err = s.write(ref, name, func(w io.Writer) (err error) {
		files, err = body(w)
		return err
	})
	if err != nil {
		files.Close()
		return nil, err
	}
	return files, nil
}
