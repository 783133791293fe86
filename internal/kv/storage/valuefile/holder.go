package valuefile

import (
	"maps"
	"runtime"
	"slices"
)

// Holder names files that must not be deleted. It is safe for concurrent use. A Holder that becomes unreachable is closed
// eventually, so that a store that was abandoned after an error does not occupy the volume until the next start.
type Holder struct{ set *fileSet }

// fileSet is guarded by its directory's lock.
type fileSet struct {
	dir   *Dir
	files map[uint32]*file // nil once closed
}

// NewHolder returns a Holder that names no files.
func (d *Dir) NewHolder() *Holder {
	h := &Holder{&fileSet{dir: d, files: map[uint32]*file{}}}
	runtime.AddCleanup(h, (*fileSet).close, h.set)
	return h
}

func (s *fileSet) add(f *file) {
	if s.files != nil && s.files[f.number] == nil {
		s.files[f.number] = f
		f.holders++
	}
}

func (s *fileSet) close() {
	s.dir.mu.Lock()
	defer s.dir.mu.Unlock()
	for _, number := range slices.Sorted(maps.Keys(s.files)) {
		s.dir.release(s.files[number])
	}
	s.files = nil
}

// Add names the file of a value. It returns a *DamageError if the file does not exist or ends before the value does.
func (h *Holder) Add(r Ref) error {
	d := h.set.dir
	d.mu.Lock()
	defer d.mu.Unlock()
	switch f := d.files[r.File]; {
	case f == nil:
		return &DamageError{File: d.name(r.File), Problem: "is missing"}
	case f.size.Load() < r.end():
		return d.damage(r, "is truncated: it ends before")
	default:
		h.set.add(f)
		return nil
	}
}

// Has reports whether h names a file. h may be nil.
func (h *Holder) Has(number uint32) bool {
	if h == nil {
		return false
	}
	h.set.dir.mu.RLock()
	defer h.set.dir.mu.RUnlock()
	return h.set.files[number] != nil
}

// Drop stops naming a file.
func (h *Holder) Drop(number uint32) {
	d := h.set.dir
	d.mu.Lock()
	defer d.mu.Unlock()
	if f := h.set.files[number]; f != nil {
		delete(h.set.files, number)
		d.release(f)
	}
}

// Clone returns another Holder of the files for which keep returns true, or of all files if keep is nil.
func (h *Holder) Clone(keep func(number uint32) bool) *Holder {
	d := h.set.dir
	clone := d.NewHolder()
	d.mu.Lock()
	defer d.mu.Unlock()
	for number, f := range h.set.files {
		if keep == nil || keep(number) {
			clone.set.add(f)
		}
	}
	return clone
}

// Close drops all files, and makes Add name no more. h may be nil.
func (h *Holder) Close() {
	if h != nil {
		h.set.close()
	}
}
