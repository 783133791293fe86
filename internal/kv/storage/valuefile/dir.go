package valuefile

import (
	"errors"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

const suffix, numbersFile = ".val", "last-value-file"

// Options configures a Dir.
type Options struct {
	FS  vfs.FS
	Dir string
	// FileBytes is the size from which a Writer starts a new file.
	FileBytes int64
	// Parallel is the number of reads that one call of ReadAll has in flight. With 0 or 1, it starts no goroutines.
	Parallel int
}

// Dir is a directory of value files. It is safe for concurrent use.
type Dir struct {
	opts    Options
	numbers numbers
	bytes   atomic.Int64 // of all files, including unused ones

	mu     sync.RWMutex
	files  map[uint32]*file
	unused []*file // waiting for Sweep
	closed bool
}

type file struct {
	vfs.File
	number  uint32
	size    atomic.Int64
	holders int // guarded by Dir.mu
}

// Open opens a directory, which is created with its first file. The returned Holder names the existing files. Closing it deletes
// those that no other Holder has claimed.
func Open(o Options) (*Dir, *Holder, error) {
	names, err := o.FS.List(o.Dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, nil, fmt.Errorf("list the value files: %w", err)
	}
	d := &Dir{opts: o, numbers: numbers{fs: o.FS, file: path.Join(path.Dir(o.Dir), numbersFile)}, files: map[uint32]*file{}}
	if err := d.numbers.load(); err != nil {
		return nil, nil, err
	}
	found := d.NewHolder()
	for _, name := range names {
		number, err := strconv.ParseUint(strings.TrimSuffix(name, suffix), 10, 32)
		if err != nil || name != path.Base(d.name(uint32(number))) {
			continue
		}
		d.numbers.skipTo(uint32(number))
		if err := d.openFile(uint32(number), found); err != nil {
			d.Close()
			return nil, nil, fmt.Errorf("open value file %s: %w", name, err)
		}
	}
	return d, found, nil
}

func (d *Dir) name(number uint32) string {
	return path.Join(d.opts.Dir, fmt.Sprintf("%010d%s", number, suffix))
}

func (d *Dir) openFile(number uint32, h *Holder) error {
	opened, err := d.opts.FS.Open(d.name(number))
	if err != nil {
		return err
	}
	f := &file{File: opened, number: number}
	d.register(f, h)
	size, err := opened.Size()
	d.grow(f, size)
	return err
}

// create creates an empty file that h names.
func (d *Dir) create(h *Holder) (*file, error) {
	if err := d.opts.FS.MkdirAll(d.opts.Dir); err != nil {
		return nil, err
	}
	number, err := d.numbers.next()
	if err != nil {
		return nil, err
	}
	created, err := d.opts.FS.Create(d.name(number))
	if err != nil {
		return nil, err
	}
	f := &file{File: created, number: number}
	d.register(f, h)
	return f, nil
}

func (d *Dir) register(f *file, h *Holder) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.files[f.number] = f
	f.holders++
	h.set.add(f)
	d.release(f) // h may be closed
}

// release removes a holder from a file. The caller must hold mu.
func (d *Dir) release(f *file) {
	if f.holders--; f.holders == 0 && !d.closed {
		delete(d.files, f.number)
		d.unused = append(d.unused, f)
	}
}

func (d *Dir) grow(f *file, bytes int64) {
	f.size.Add(bytes)
	d.bytes.Add(bytes)
}

func (d *Dir) lookup(number uint32) *file {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.files[number]
}

// Bytes returns the size of all files.
func (d *Dir) Bytes() int64 { return d.bytes.Load() }

// Size returns the size of a file, or 0 if no Holder names it.
func (d *Dir) Size(number uint32) int64 {
	if f := d.lookup(number); f != nil {
		return f.size.Load()
	}
	return 0
}

// Len returns the number of files that a Holder names.
func (d *Dir) Len() int {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return len(d.files)
}

// NeedsSweep reports whether Sweep has files to delete.
func (d *Dir) NeedsSweep() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return len(d.unused) > 0
}

// Sweep deletes the files that no Holder names. Holders only mark them, because they are used where nothing may wait for the disk.
// A file that cannot be deleted is found again by the next Open.
func (d *Dir) Sweep() (err error) {
	d.mu.Lock()
	unused := d.unused
	d.unused = nil
	d.mu.Unlock()
	for _, f := range unused {
		d.bytes.Add(-f.size.Load()) // first, so that the space never counts as both taken and free
		_ = f.Close()               // its content is no longer needed
		if failed := d.opts.FS.Remove(d.name(f.number)); !errors.Is(failed, os.ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	if len(unused) > 0 {
		err = errors.Join(err, d.opts.FS.SyncDir(d.opts.Dir))
	}
	return err
}

// Close closes all files. Afterwards, closing a Holder deletes nothing.
func (d *Dir) Close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	for _, f := range d.files {
		_ = f.Close() // all writes have been synced
	}
	for _, f := range d.unused {
		_ = f.Close()
	}
	d.files, d.unused = map[uint32]*file{}, nil
}
