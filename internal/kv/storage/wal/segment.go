package wal

import (
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// segment is a log file that has its final name. All segments are readable, and only the newest is appended to.
type segment struct {
	number uint64
	file   vfs.File
	bytes  int64 // size of the file when it was opened or created
	// end is the offset up to which the writer has filled the file. A write that is larger than a segment extends it.
	end atomic.Int64

	mu      sync.Mutex
	readers int
	removed bool // deleted; the last reader closes the file
}

func (s *segment) size() int64 { return max(s.bytes, s.end.Load()) }

// release drops a reference taken by segments.acquire.
func (s *segment) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readers--
	if s.removed && s.readers == 0 {
		_ = s.file.Close() // no longer written to
	}
}

// segments are the files of the log, in order.
type segments struct {
	mu   sync.RWMutex
	list []*segment
}

func (ss *segments) add(s *segment) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.list = append(ss.list, s)
}

// acquire returns a segment for reading, or nil if it is deleted.
func (ss *segments) acquire(number uint64) *segment {
	ss.mu.RLock()
	defer ss.mu.RUnlock()
	for _, s := range ss.list {
		if s.number == number {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.readers++
			return s
		}
	}
	return nil
}

// snapshot returns a copy of the current list.
func (ss *segments) snapshot() []*segment {
	ss.mu.RLock()
	defer ss.mu.RUnlock()
	return append([]*segment(nil), ss.list...)
}

// removeOldest removes the oldest segment from the list and reports whether it has no readers.
func (ss *segments) removeOldest() (noReaders bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s := ss.list[0]
	ss.list = append([]*segment(nil), ss.list[1:]...)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removed = true
	if s.readers == 0 {
		_ = s.file.Close() // no longer written to
	}
	return s.readers == 0
}

// bytes returns the total size of all segments.
func (ss *segments) bytes() int64 {
	ss.mu.RLock()
	defer ss.mu.RUnlock()
	var n int64
	for _, s := range ss.list {
		n += s.size()
	}
	return n
}

func (ss *segments) close() {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, s := range ss.list {
		s.mu.Lock()
		s.removed = true
		if s.readers == 0 {
			_ = s.file.Close() // all acknowledged data is synced
		}
		s.mu.Unlock()
	}
	ss.list = nil
}
