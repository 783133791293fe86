//go:build linux

package chaos

import (
	"errors"
	"fmt"
	"os"
	"path"
	"strings"
	"syscall"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// dataLossKinds permanently destroy data that a node has acknowledged. No replicated system survives that on several
// nodes at once, so they are injected one at a time and only while all replicas are healthy. Other faults may overlap
// with them.
var dataLossKinds = []*faultKind{
	{name: "damaged log", weight: 3, inject: func(c *chaos, f fault, m *machine, wait func()) error {
		return c.damage(m, f, "log", ".wal", wait)
	}},
	{name: "damaged snapshot", weight: 2, inject: func(c *chaos, f fault, m *machine, wait func()) error {
		return c.damage(m, f, "snapshots", ".snap", wait)
	}},
	{name: "lost volume", weight: 2, inject: func(_ *chaos, _ fault, m *machine, wait func()) error {
		release, err := m.hold(syscall.SIGKILL)
		if err != nil {
			return err
		}
		if err := m.wipe(); err != nil {
			return err
		}
		wait()
		return release()
	}},
}

// damage kills a machine's process, corrupts a synced file and restarts the process.
func (c *chaos) damage(m *machine, f fault, dir, suffix string, wait func()) error {
	release, err := m.hold(syscall.SIGKILL)
	if err != nil {
		return err
	}
	where, err := m.corruptFile(dir, suffix, f.n)
	if where != "" {
		m.corrupted.Store(true)
		c.logf("%s: %s", m.name, where)
	}
	if err != nil {
		_ = release() // the run has already failed
		return err
	}
	wait()
	if err := release(); err != nil {
		return err
	}
	if where == "" {
		return errNotApplicable
	}
	return nil
}

// files returns the file system of the machine's volume and the node's data directory in it.
func (m *machine) files() (fs vfs.FS, data string) {
	if m.disk != nil {
		return m.disk.fs(), "/data"
	}
	return vfs.OS{}, path.Join(m.volume, "data")
}

// corruptFile flips a bit or zeroes a sector in one file of dir with the given suffix. It returns a description of the
// damage, or "" if there is no such file.
func (m *machine) corruptFile(dir, suffix string, n int) (where string, err error) {
	m.volumeMu.Lock()
	defer m.volumeMu.Unlock()
	fs, data := m.files()
	names, err := fs.List(path.Join(data, dir))
	if m.removed || errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	var candidates []string
	for _, name := range names {
		if strings.HasSuffix(name, suffix) {
			candidates = append(candidates, path.Join(data, dir, name))
		}
	}
	if len(candidates) == 0 {
		return "", nil
	}
	name := candidates[n%len(candidates)]
	end, err := dataLength(fs, name)
	if err != nil || end == 0 {
		return "", err
	}
	at := int64(n/64) * 4099 % end
	if n%4 == 0 {
		from := at / sectorBytes * sectorBytes
		to := min(from+sectorBytes, end)
		return fmt.Sprintf("bytes %d to %d of %d of %s are zero", from, to, end, name),
			rewrite(fs, name, from, to-from, func(p []byte) { clear(p) })
	}
	return fmt.Sprintf("bit %d of byte %d of %d of %s is flipped", n&7, at, end, name),
		rewrite(fs, name, at, 1, func(p []byte) { p[0] ^= 1 << (n & 7) })
}

// sectorBytes is the unit that a disk writes or loses atomically.
const sectorBytes = 512

// dataLength returns the length of a file without its trailing zeros.
func dataLength(fs vfs.FS, name string) (int64, error) {
	f, err := fs.Open(name)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	end, err := f.Size()
	if err != nil {
		return 0, err
	}
	buffer := make([]byte, 64<<10)
	for end > 0 {
		from := max(0, end-int64(len(buffer)))
		part := buffer[:end-from]
		if _, err := f.ReadAt(part, from); err != nil {
			return 0, err
		}
		if filled := len(strings.TrimRight(string(part), "\x00")); filled > 0 {
			return from + int64(filled), nil
		}
		end = from
	}
	return 0, nil
}

// rewrite applies change to n bytes of a file at offset at.
func rewrite(fs vfs.FS, name string, at, n int64, change func([]byte)) error {
	f, err := fs.OpenReadWrite(name)
	if err != nil {
		return err
	}
	defer f.Close()
	p := make([]byte, n)
	if _, err := f.ReadAt(p, at); err != nil {
		return err
	}
	change(p)
	if _, err := f.WriteAt(p, at); err != nil {
		return err
	}
	return f.Sync()
}
