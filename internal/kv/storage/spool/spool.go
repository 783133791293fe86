// Package spool buffers data that may not fit into memory. A Spool keeps a fixed amount in memory, and the rest in a temporary file.
// Nothing is durable.
package spool

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// pageBytes is the unit in which the file's space is allocated and reused.
const pageBytes = 32 << 10

// ErrNoSpace means that the volume cannot take more of a spool's data.
var ErrNoSpace = errors.New("the volume has too little free space")

// Dir is where spools keep their files. It is safe for concurrent use.
type Dir struct {
	fs    vfs.FS
	path  string
	bytes atomic.Int64
}

// In returns the Dir for an existing directory.
func In(fs vfs.FS, path string) *Dir { return &Dir{fs: fs, path: path} }

// Bytes returns the size of the spools' files. They have no names, so a listing does not show them.
func (d *Dir) Bytes() int64 { return d.bytes.Load() }

// New returns a spool that keeps up to memory bytes in memory. Its file takes at most a third of the space that is free.
func (d *Dir) New(memory int) *Spool { return &Spool{dir: d, memory: memory} }

// NewGreedy is like New, but the file may take all free space. It is for data that the caller has already found room for.
func (d *Dir) NewGreedy(memory int) *Spool { return &Spool{dir: d, memory: memory, isGreedy: true} }

// Spool holds blobs until they are released. It is safe for concurrent use. A nil Spool keeps all blobs in memory.
type Spool struct {
	dir      *Dir
	memory   int
	isGreedy bool // see Dir.NewGreedy

	mu       sync.Mutex
	resident int      // bytes of the blobs in memory
	file     vfs.File // unlinked; nil while it would be empty
	size     int64    // of the file
	free     []int64  // offsets of its unused pages
}

// Memory returns how many bytes the spool keeps in memory at most.
func (s *Spool) Memory() int { return s.memory }

// Blob is data in a Spool. The zero value is empty.
type Blob struct {
	spool *Spool
	data  []byte  // if it is in memory
	pages []int64 // otherwise
	size  int
}

// InMemory returns a blob that belongs to no spool.
func InMemory(data []byte) Blob { return Blob{data: data, size: len(data)} }

// Put stores data, which the caller must not modify afterwards.
func (s *Spool) Put(data []byte) (Blob, error) {
	if s == nil || len(data) == 0 {
		return InMemory(data), nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.resident+cap(data) <= s.memory {
		s.resident += cap(data)
		return Blob{spool: s, data: data, size: len(data)}, nil
	}
	b := Blob{spool: s, size: len(data)}
	for content := range slices.Chunk(data, pageBytes) {
		page, err := s.allocate()
		if err == nil {
			b.pages = append(b.pages, page)
			_, err = s.file.WriteAt(content, page)
		}
		if vfs.IsOutOfSpace(err) {
			err = ErrNoSpace
		}
		if err != nil {
			s.release(&b)
			return Blob{}, fmt.Errorf("write a temporary file: %w", err)
		}
	}
	return b, nil
}

// allocate returns the offset of an unused page.
func (s *Spool) allocate() (int64, error) {
	if n := len(s.free) - 1; n >= 0 {
		page := s.free[n]
		s.free = s.free[:n]
		return page, nil
	}
	if !s.isGreedy && s.exceedsShare() {
		return 0, ErrNoSpace
	}
	if s.file == nil {
		if err := s.create(); err != nil {
			return 0, err
		}
	}
	s.size += pageBytes
	s.dir.bytes.Add(pageBytes)
	return s.size - pageBytes, nil
}

func (s *Spool) exceedsShare() bool {
	u, err := s.dir.fs.Usage(s.dir.path)
	return err == nil && u.Total > 0 && uint64(s.size+pageBytes) > u.Free/2
}

// files makes the names of the files unique for the moment in which they have one.
var files atomic.Uint64

func (s *Spool) create() error {
	name := path.Join(s.dir.path, fmt.Sprintf("spool-%d.tmp", files.Add(1)))
	file, err := s.dir.fs.Create(name)
	if err != nil {
		return err
	}
	if err := s.dir.fs.Remove(name); err != nil {
		return errors.Join(err, file.Close())
	}
	s.file = file
	return nil
}

func (s *Spool) release(b *Blob) {
	s.resident, s.free = s.resident-cap(b.data), append(s.free, b.pages...)
	if int64(len(s.free))*pageBytes == s.size {
		s.closeFile()
	}
}

func (s *Spool) closeFile() {
	s.dir.bytes.Add(-s.size) // first, so that the space never counts as both taken and free
	if s.file != nil {
		_ = s.file.Close() // its content is no longer needed
	}
	s.file, s.size, s.free = nil, 0, nil
}

// Close frees the file. Neither the spool nor its blobs may be used afterwards.
func (s *Spool) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closeFile()
}

// Len returns the size of the data.
func (b *Blob) Len() int { return b.size }

// Bytes returns the data, which must not be modified. It stays valid after Release.
func (b *Blob) Bytes() ([]byte, error) {
	if b.pages == nil {
		return b.data, nil
	}
	b.spool.mu.Lock()
	defer b.spool.mu.Unlock()
	data := make([]byte, b.size)
	for i, page := range b.pages {
		if _, err := b.spool.file.ReadAt(data[i*pageBytes:min((i+1)*pageBytes, b.size)], page); err != nil {
			return nil, fmt.Errorf("read a temporary file: %w", err)
		}
	}
	return data, nil
}

// Release empties the blob, and lets the spool reuse its space. Of the copies of a Blob, only one may be released.
func (b *Blob) Release() {
	if s := b.spool; s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.release(b)
	}
	*b = Blob{}
}
