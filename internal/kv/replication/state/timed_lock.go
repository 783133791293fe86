package state

import (
	"sync"
	"sync/atomic"
	"time"
)

// inlineLockTimeout is far more than it takes to apply a full batch of ordinary commands.
const inlineLockTimeout = 10 * time.Millisecond

// timedLocker acquires a store's read lock with a timeout. It is for goroutines that serve many clients or peers and
// therefore must not wait for a command that holds the lock for seconds.
type timedLocker struct {
	// abandoned counts the goroutines that still wait for the lock on behalf of a caller that gave up.
	abandoned atomic.Int32
}

// rLock acquires the read lock and reports whether it did so within inlineLockTimeout. After a timeout, later calls
// fail immediately until the lock is available again.
func (l *timedLocker) rLock(lock *sync.RWMutex) bool {
	if lock.TryRLock() {
		return true
	}
	if l.abandoned.Load() > 0 {
		return false
	}
	acquired, gaveUp := make(chan struct{}), make(chan struct{})
	go func() {
		lock.RLock()
		select {
		case acquired <- struct{}{}:
		case <-gaveUp:
			lock.RUnlock()
			l.abandoned.Add(-1)
		}
	}()
	timer := time.NewTimer(inlineLockTimeout)
	defer timer.Stop()
	select {
	case <-acquired:
		return true
	case <-timer.C:
		l.abandoned.Add(1)
		close(gaveUp)
		return false
	}
}
