// Package crashfs is an in-memory file system for tests. It can lose unsynced data, inject errors, run out of space and
// corrupt files. It is also fast enough for tests that need none of that.
//
// Crash returns a copy of the file system as a machine would find it after losing power. All synced data survives. Each
// unsynced 512-byte sector and each unsynced directory change survives or not, independently of the others; a rename is
// atomic. The outcome is determined by a seed, so runs are reproducible.
//
// An injected Sync failure behaves as on Linux: the pages are marked clean and stay readable, and no later Sync writes
// them unless they are modified again.
package crashfs

import (
	"io"
	"os"
	"path"
	"sort"
	"strings"
	"sync"
	"syscall"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// FS is an in-memory file system. Its methods are safe for concurrent use.
type FS struct {
	mu    sync.Mutex // guards everything below, and all inodes
	dirs  map[string]*directory
	locks map[string]bool
	// unlinked holds the files that have lost their name, and take space until they are closed.
	unlinked map[*inode]bool

	rules   []*rule
	counts  [opCount]int
	changes int   // number of mutations
	stopAt  int   // value of changes at which all operations start to fail; -1 for never
	total   int64 // size of the volume in bytes
}

var _ vfs.FS = (*FS)(nil)

// New returns an empty file system with a root directory and a capacity of one terabyte.
func New() *FS {
	return &FS{
		dirs:     map[string]*directory{"/": newDirectory(), ".": newDirectory()},
		locks:    map[string]bool{},
		unlinked: map[*inode]bool{},
		stopAt:   -1,
		total:    1 << 40,
	}
}

// Create implements vfs.FS.
func (fs *FS) Create(name string) (vfs.File, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	name = path.Clean(name)
	if err := fs.begin(OpCreate, name); err != nil {
		return nil, err
	}
	d, base, err := fs.parent("create", name)
	if err != nil {
		return nil, err
	}
	n := &inode{handles: 1}
	fs.unlink(d.current[base])
	d.change(change{set: base, node: n})
	return &file{fs: fs, node: n, name: name}, nil
}

// Open implements vfs.FS.
func (fs *FS) Open(name string) (vfs.File, error) { return fs.open(OpOpen, name, true) }

// OpenReadWrite implements vfs.FS.
func (fs *FS) OpenReadWrite(name string) (vfs.File, error) { return fs.open(OpOpen, name, false) }

func (fs *FS) open(op Op, name string, readOnly bool) (vfs.File, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	name = path.Clean(name)
	if err := fs.begin(op, name); err != nil {
		return nil, err
	}
	n, err := fs.lookup("open", name)
	if err != nil {
		return nil, err
	}
	n.handles++
	return &file{fs: fs, node: n, name: name, readOnly: readOnly}, nil
}

// unlink notes that a file is about to lose its name. n may be nil.
func (fs *FS) unlink(n *inode) {
	if n != nil && n.handles > 0 {
		fs.unlinked[n] = true
	}
}

// Remove implements vfs.FS. An open file stays readable through its handles.
func (fs *FS) Remove(name string) error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	name = path.Clean(name)
	if err := fs.begin(OpRemove, name); err != nil {
		return err
	}
	if d, ok := fs.dirs[name]; ok {
		if len(d.current) > 0 {
			return &os.PathError{Op: "remove", Path: name, Err: syscall.ENOTEMPTY}
		}
		delete(fs.dirs, name)
		return nil
	}
	if _, err := fs.lookup("remove", name); err != nil {
		return err
	}
	d, base, err := fs.parent("remove", name)
	if err != nil {
		return err
	}
	fs.unlink(d.current[base])
	d.change(change{unset: base})
	return nil
}

// Shrink implements vfs.FS. It does nothing, because Remove takes no time.
func (*FS) Shrink(string, int64) bool { return false }

// Rename implements vfs.FS, for files.
func (fs *FS) Rename(oldname, newname string) error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	oldname, newname = path.Clean(oldname), path.Clean(newname)
	if err := fs.begin(OpRename, newname); err != nil {
		return err
	}
	n, err := fs.lookup("rename", oldname)
	if err != nil || oldname == newname {
		return err
	}
	from, oldbase, err := fs.parent("rename", oldname)
	if err != nil {
		return err
	}
	to, newbase, err := fs.parent("rename", newname)
	if err != nil {
		return err
	}
	fs.unlink(to.current[newbase])
	if from == to {
		from.change(change{set: newbase, unset: oldbase, node: n})
		return nil
	}
	to.change(change{set: newbase, node: n})
	from.change(change{unset: oldbase})
	return nil
}

// MkdirAll implements vfs.FS. New directories are durable immediately, because only the durability of files is
// simulated.
func (fs *FS) MkdirAll(dir string) error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if fs.stopped() {
		return ErrStopped
	}
	for dir = path.Clean(dir); fs.dirs[dir] == nil; dir = path.Dir(dir) {
		fs.dirs[dir] = newDirectory()
	}
	return nil
}

// List implements vfs.FS.
func (fs *FS) List(dir string) ([]string, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	dir = path.Clean(dir)
	if err := fs.begin(OpList, dir); err != nil {
		return nil, err
	}
	d := fs.dirs[dir]
	if d == nil {
		return nil, &os.PathError{Op: "list", Path: dir, Err: os.ErrNotExist}
	}
	var names []string
	for name := range d.current {
		names = append(names, name)
	}
	for sub := range fs.dirs {
		if sub != dir && path.Dir(sub) == dir {
			names = append(names, path.Base(sub))
		}
	}
	sort.Strings(names)
	return names, nil
}

// SyncDir implements vfs.FS.
func (fs *FS) SyncDir(dir string) error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	dir = path.Clean(dir)
	if err := fs.begin(OpSyncDir, dir); err != nil {
		return err
	}
	d := fs.dirs[dir]
	if d == nil {
		return &os.PathError{Op: "sync", Path: dir, Err: os.ErrNotExist}
	}
	d.sync()
	return nil
}

// Lock implements vfs.FS. The lock is released by Close or by a crash.
func (fs *FS) Lock(name string) (io.Closer, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	name = path.Clean(name)
	if fs.stopped() {
		return nil, ErrStopped
	}
	if fs.locks[name] {
		return nil, &os.PathError{Op: "lock", Path: name, Err: syscall.EAGAIN}
	}
	fs.locks[name] = true
	return &lock{fs: fs, name: name}, nil
}

type lock struct {
	fs   *FS
	name string
}

// Close releases the lock. Further calls do nothing.
func (l *lock) Close() error {
	l.fs.mu.Lock()
	defer l.fs.mu.Unlock()
	if l.name != "" {
		delete(l.fs.locks, l.name)
		l.name = ""
	}
	return nil
}

// Usage implements vfs.FS, using the capacity set by SetSize.
func (fs *FS) Usage(string) (vfs.Usage, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return vfs.Usage{Total: uint64(fs.total), Free: uint64(max(0, fs.total-fs.used()))}, nil
}

// SetSize sets the volume's capacity in bytes. As on Linux, a removed file counts toward it until it is closed.
func (fs *FS) SetSize(total int64) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.total = total
}

// used returns the total size of all files.
func (fs *FS) used() int64 {
	var sum int64
	for n := range fs.unlinked {
		sum += n.size
	}
	for _, d := range fs.dirs {
		for _, n := range d.current {
			sum += n.size
		}
	}
	return sum
}

func (fs *FS) parent(op, name string) (*directory, string, error) {
	d := fs.dirs[path.Dir(name)]
	base := path.Base(name)
	if d == nil || base == "." || base == "/" || strings.HasSuffix(name, "/") {
		return nil, "", &os.PathError{Op: op, Path: name, Err: os.ErrNotExist}
	}
	return d, base, nil
}

func (fs *FS) lookup(op, name string) (*inode, error) {
	d, base, err := fs.parent(op, name)
	if err != nil {
		return nil, err
	}
	n := d.current[base]
	if n == nil {
		return nil, &os.PathError{Op: op, Path: name, Err: os.ErrNotExist}
	}
	return n, nil
}
