package store

import (
	"errors"
	"time"

	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
)

// An operation on a file cannot be canceled. Those that a command waits for therefore run on another goroutine, which stays behind if
// the disk hangs:
//
//   - A read that waits without the lock gives up with ErrStalled, once another node can serve it.
//   - An attempt that waits under the lock, as a last resort, misses after a short time. It then waits like any other.
//   - A log entry waits without the lock for as long as it takes.

// ErrStalled ends a read that should be sent to another node. The store has not lost the value.
var ErrStalled = errors.New("the disk does not respond")

// Awaiter runs jobs on other goroutines. Its methods report whether the job has ended. If not, it continues.
type Awaiter interface {
	// Await waits for a job until givesUp returns true.
	Await(job func(), givesUp func() bool) bool
	// AwaitFor waits for a job for at most the given time. The caller may hold locks.
	AwaitFor(job func(), limit time.Duration) bool
}

// lockedWait is how long an attempt first waits for one operation under the lock. It doubles each time that it is exceeded, so a command
// also ends on a disk that is merely slow.
const lockedWait = 250 * time.Millisecond

// GiveUpWhen sets the condition on which reads end with ErrStalled. Any goroutine may evaluate it. GiveUpWhen must be called before other
// goroutines use the store.
func (ti *Tiering) GiveUpWhen(condition func() bool) {
	if ti.tier != nil {
		ti.tier.givesUp = condition
	}
}

// GivesUp reports whether reads of cold values end with ErrStalled at the moment. It needs no lock.
func (ti *Tiering) GivesUp() bool {
	return ti.tier != nil && ti.tier.givesUp != nil && ti.tier.givesUp()
}

// awaitUnlocked runs a job for a read that does not hold the lock, and reports whether it has ended.
func (t *tier) awaitUnlocked(job func()) bool {
	if t.Awaiter == nil || t.givesUp == nil {
		job()
		return true
	}
	return !t.givesUp() && t.Awaiter.Await(job, t.givesUp)
}

// awaitLocked runs a job for the running attempt, and reports whether it has ended. If not, the attempt has missed.
func (l *Loads) awaitLocked(job func()) bool {
	if l.tier.Awaiter == nil {
		job()
		return true
	}
	if l.tier.Awaiter.AwaitFor(job, lockedWait<<l.timeouts) {
		return true
	}
	l.missed = true
	l.timeouts++
	return false
}

// tryReadAll is valuefile.Dir.ReadAll, but may return ErrStalled.
func (t *tier) tryReadAll(refs []valuefile.Ref) ([][]byte, error) {
	var found [][]byte
	var err error
	if !t.awaitUnlocked(func() { found, err = t.Files.ReadAll(refs) }) {
		return nil, ErrStalled
	}
	return found, err
}

// readFrozen reads a value for a store from Freeze. If that fails or gives up, it panics with a readFailure.
func (t *tier) readFrozen(ref valuefile.Ref) []byte {
	var stored []byte
	var err error
	if !t.awaitUnlocked(func() { stored, err = t.Files.Read(ref) }) {
		panic(readFailure{ErrStalled})
	}
	if err != nil {
		panic(readFailure{t.fail(err)})
	}
	return stored
}
