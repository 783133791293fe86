//go:build linux

package chaos

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

func supportsPowerLoss(m *capabilities) bool { return m.noSandbox == "" && m.noFUSE == "" }

// hangDuration is enough to move leadership. A process cannot be killed while its disk hangs, so other faults may have to wait that long.
const hangDuration = 3 * time.Second

// diskKinds are the disk faults that preserve all synced data.
var diskKinds = []*faultKind{
	{name: "full disk", weight: 3, supported: func(m *capabilities) bool { return m.noSandbox == "" && m.noTmpfs == "" },
		inject: func(c *chaos, f fault, _ *machine, wait func()) error {
			m := c.pick(f, hasVolumeKind(volumeTmpfs))
			if m == nil {
				return errNotApplicable
			}
			return m.fill(wait)
		}},
	{name: "power loss", weight: 6, supported: supportsPowerLoss, inject: func(c *chaos, f fault, _ *machine, wait func()) error {
		m := c.pick(f, hasVolumeKind(volumeCrashFS))
		if m == nil {
			return errNotApplicable
		}
		return powerLoss([]*machine{m}, f, wait)
	}},
	{name: "power loss everywhere", weight: 2, supported: supportsPowerLoss, inject: func(c *chaos, f fault, _ *machine, wait func()) error {
		return powerLoss(c.currentMachines(), f, wait)
	}},
	{name: "power loss at a disk operation", weight: 4, supported: supportsPowerLoss,
		inject: func(c *chaos, f fault, _ *machine, wait func()) error {
			m := c.pick(f, hasVolumeKind(volumeCrashFS))
			if m == nil {
				return errNotApplicable
			}
			m.failing.Store(true)
			files := m.disk.fs()
			files.StopAfter(f.n % 100)
			for limit := time.Now().Add(3 * time.Second); !files.Stopped() && time.Now().Before(limit); {
				time.Sleep(10 * time.Millisecond)
			}
			stopped := files.Stopped()
			if err := powerLoss([]*machine{m}, f, wait); err != nil {
				return err
			}
			if !stopped {
				return errNotApplicable // the node was idle, so the power failed between operations
			}
			return nil
		}},
	{name: "hung disk", weight: 3, supported: supportsPowerLoss, inject: func(c *chaos, f fault, _ *machine, _ func()) error {
		m := c.pick(f, hasVolumeKind(volumeCrashFS))
		if m == nil {
			return errNotApplicable
		}
		m.disk.hang.Lock()
		defer m.disk.hang.Unlock()
		time.Sleep(hangDuration)
		return nil
	}},
	{name: "failing sync", weight: 2, supported: supportsPowerLoss, inject: func(c *chaos, f fault, _ *machine, wait func()) error {
		m := c.pick(f, hasVolumeKind(volumeCrashFS))
		if m == nil {
			return errNotApplicable
		}
		m.failing.Store(true)
		files := m.disk.fs()
		files.Fail(crashfs.OpSync, "/log/", 1+f.n%10, syscall.EIO)
		wait()
		if files.Heal() > 0 {
			return errNotApplicable // there was nothing to sync
		}
		return nil
	}},
}

// errNotApplicable means that a fault currently has no suitable target.
var errNotApplicable = errors.New("not possible now")

// pick returns the first machine that satisfies fit, starting at the one that f selects, or nil.
func (c *chaos) pick(f fault, fit func(*machine) bool) *machine {
	machines := c.currentMachines()
	for i := range machines {
		if m := machines[(f.machine+i)%len(machines)]; fit(m) {
			c.logf("%s: on %s", f.kind.name, m.name)
			return m
		}
	}
	return nil
}

// hasVolumeKind returns a predicate that matches machines with the given kind of volume.
func hasVolumeKind(kind volumeKind) func(*machine) bool {
	return func(m *machine) bool { return m.kind == kind }
}

// fill occupies all free space on the machine's volume until wait returns, as another user of the disk might.
func (m *machine) fill(wait func()) error {
	name := filepath.Join(m.volume, "filler")
	m.filled.Store(true)
	m.volumeMu.Lock()
	err := func() error {
		if m.removed {
			return errNotApplicable
		}
		f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return errNotApplicable // another fault has filled it
		}
		defer f.Close()
		var s unix.Statfs_t
		if err := unix.Fstatfs(int(f.Fd()), &s); err != nil {
			return err
		}
		// The node may allocate space concurrently, so retry with smaller sizes.
		for size := int64(s.Bavail) * s.Bsize; size > 0; size -= 1 << 20 {
			if err = unix.Fallocate(int(f.Fd()), 0, 0, size); !errors.Is(err, unix.ENOSPC) {
				return err
			}
		}
		return nil
	}()
	m.volumeMu.Unlock()
	if err != nil {
		return err
	}
	wait()
	m.volumeMu.Lock()
	defer m.volumeMu.Unlock()
	if m.removed {
		return nil
	}
	return os.Remove(name)
}

// powerLoss kills the machines' processes at the same time and discards all, half or none of the unsynced writes on the
// volumes that support it.
func powerLoss(machines []*machine, f fault, wait func()) error {
	var all sync.WaitGroup
	failures := make([]error, len(machines))
	releases := make([]func() error, len(machines))
	for i, m := range machines {
		all.Go(func() { releases[i], failures[i] = m.hold(syscall.SIGKILL) })
	}
	all.Wait()
	for i, m := range machines {
		failures[i] = errors.Join(failures[i], m.losePower(float64(f.n%3)/2, uint64(f.n)))
	}
	wait()
	for _, release := range releases {
		failures = append(failures, release())
	}
	return errors.Join(failures...)
}

// losePower discards unsynced writes if the volume supports it. The process must be held down.
func (m *machine) losePower(keep float64, seed uint64) error {
	m.volumeMu.Lock()
	defer m.volumeMu.Unlock()
	if m.disk == nil || m.removed {
		return nil
	}
	return m.disk.losePower(keep, seed)
}
