package crashfs

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"sort"
	"strings"
)

// ErrStopped is returned by every operation after the point set by StopAfter. It simulates the loss of the machine.
var ErrStopped = errors.New("crashfs: the machine has stopped")

// Op is a kind of operation.
type Op uint8

// The kinds of operation. Those up to OpPreallocate are mutations, which StopAfter counts.
const (
	OpCreate Op = iota
	OpRemove
	OpRename
	OpSyncDir
	OpWrite
	OpSync
	OpPreallocate
	OpOpen
	OpRead
	OpList
	opCount
)

func (o Op) changes() bool { return o <= OpPreallocate }

// String returns the operation's name.
func (o Op) String() string {
	return [...]string{"create", "remove", "rename", "syncdir", "write", "sync", "preallocate", "open", "read", "list"}[o]
}

type rule struct {
	op   Op
	name string // substring of the path; "" matches any
	skip int    // number of matching operations that succeed first
	once bool   // fail once rather than from then on
	err  error
}

// Fail makes the nth following operation of the given kind, on files whose path contains name, return err. The next
// such operation has n = 1. The others succeed.
func (fs *FS) Fail(op Op, name string, n int, err error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.rules = append(fs.rules, &rule{op: op, name: name, skip: n - 1, once: true, err: err})
}

// FailAll makes every operation of a kind on files whose path contains name
// return err, until Heal.
func (fs *FS) FailAll(op Op, name string, err error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.rules = append(fs.rules, &rule{op: op, name: name, err: err})
}

// Heal removes all faults injected by Fail and FailAll. It returns the number of faults from Fail that had not yet been
// triggered.
func (fs *FS) Heal() (pending int) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, r := range fs.rules {
		if r.once {
			pending++
		}
	}
	fs.rules = nil
	return pending
}

// StopAfter lets n more mutations succeed. Every operation after them returns ErrStopped.
func (fs *FS) StopAfter(n int) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.stopAt = fs.changes + n
}

// Changes returns the number of mutations so far.
func (fs *FS) Changes() int {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.changes
}

// Count returns how many operations of a kind succeeded so far.
func (fs *FS) Count(op Op) int {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.counts[op]
}

// Stopped reports whether the point set by StopAfter has been reached.
func (fs *FS) Stopped() bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.stopped()
}

func (fs *FS) stopped() bool { return fs.stopAt >= 0 && fs.changes >= fs.stopAt }

// begin returns the injected error for an operation, or counts the operation if there is none.
func (fs *FS) begin(op Op, name string) error {
	if fs.stopped() {
		return ErrStopped
	}
	for i, r := range fs.rules {
		if r.op != op || !strings.Contains(name, r.name) {
			continue
		}
		if r.skip > 0 {
			r.skip--
			continue
		}
		if r.once {
			fs.rules = append(fs.rules[:i:i], fs.rules[i+1:]...)
		}
		return &os.PathError{Op: op.String(), Path: name, Err: r.err}
	}
	fs.counts[op]++
	if op.changes() {
		fs.changes++
	}
	return nil
}

// Crash returns a copy of the file system as a crash at this moment would leave it. keep is the probability that each
// unsynced sector or directory change has reached the disk: 0 loses all of them, and 1 loses none.
func (fs *FS) Crash(keep float64, seed uint64) *FS {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	rng := rand.New(rand.NewPCG(seed, seed))
	after := New()
	after.total = fs.total
	copies := map[*inode]*inode{}
	for _, dir := range sortedKeys(fs.dirs) {
		d := newDirectory()
		names := fs.dirs[dir].crash(keep, rng)
		for _, name := range sortedKeys(names) {
			n := names[name]
			if copies[n] == nil {
				copies[n] = n.crash(keep, rng)
			}
			d.current[name] = copies[n]
		}
		d.sync()
		after.dirs[dir] = d
	}
	return after
}

// Kill returns a copy of the file system as it would be after the process, but not the machine, died. Everything
// written is readable, unsynced data can still be lost in a later crash, and all locks are released.
func (fs *FS) Kill() *FS {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	after := New()
	after.total = fs.total
	copies := map[*inode]*inode{}
	cloneOnce := func(n *inode) *inode {
		if n != nil && copies[n] == nil {
			copies[n] = n.clone()
		}
		return copies[n]
	}
	for dir, d := range fs.dirs {
		c := newDirectory()
		for name, n := range d.current {
			c.current[name] = cloneOnce(n)
		}
		for name, n := range d.synced {
			c.synced[name] = cloneOnce(n)
		}
		for _, ch := range d.changes {
			c.changes = append(c.changes, change{set: ch.set, unset: ch.unset, node: cloneOnce(ch.node)})
		}
		after.dirs[dir] = c
	}
	return after
}

// Flip simulates on-disk corruption by inverting one bit of a file and syncing the file.
func (fs *FS) Flip(name string, off int64, bit uint) error {
	return fs.corrupt(name, off, 1, func(p []byte) { p[0] ^= 1 << (bit & 7) })
}

// Zero simulates on-disk corruption by clearing n bytes of a file and syncing the file.
func (fs *FS) Zero(name string, off, n int64) error {
	return fs.corrupt(name, off, n, func(p []byte) { clear(p) })
}

// Truncate simulates on-disk corruption by truncating a file and syncing it.
func (fs *FS) Truncate(name string, size int64) error {
	p, err := fs.ReadFile(name)
	if err != nil {
		return err
	}
	if size > int64(len(p)) {
		return fmt.Errorf("crashfs: %s has only %d bytes", name, len(p))
	}
	return fs.WriteFile(name, p[:size])
}

func (fs *FS) corrupt(name string, off, n int64, damage func([]byte)) error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f, err := fs.lookup("damage", path.Clean(name))
	if err != nil {
		return err
	}
	if off < 0 || off+n > f.size {
		return fmt.Errorf("crashfs: %s has no bytes %d to %d", name, off, off+n)
	}
	p := make([]byte, n)
	if _, err := f.read(p, off); err != nil {
		return err
	}
	damage(p)
	f.write(p, off)
	f.sync()
	return nil
}

// ReadFile returns a file's content.
func (fs *FS) ReadFile(name string) ([]byte, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	n, err := fs.lookup("read", path.Clean(name))
	if err != nil {
		return nil, err
	}
	p := make([]byte, n.size)
	if n.size > 0 {
		_, err = n.read(p, 0)
	}
	return p, err
}

// WriteFile durably creates a file with the given content.
func (fs *FS) WriteFile(name string, p []byte) error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	d, base, err := fs.parent("write", path.Clean(name))
	if err != nil {
		return err
	}
	n := &inode{}
	n.write(p, 0)
	n.sync()
	d.current[base] = n
	d.sync()
	return nil
}

func sortedKeys[V any](m map[string]V) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	sort.Strings(keys)
	return keys
}
