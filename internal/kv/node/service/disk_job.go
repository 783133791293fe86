package service

import (
	"sync/atomic"
	"time"
)

// DiskJob lets Service.Tick use the volume. If the disk hangs there, the other services must continue, because the node still forwards
// commands. The zero value is ready for use.
type DiskJob struct{ running atomic.Bool }

// Run calls job on another goroutine, and waits for it until timeout has passed. It does nothing while an earlier job is running.
func (j *DiskJob) Run(rt *Runtime, timeout time.Duration, job func()) {
	if rt.IsSimulated() {
		job()
		return
	}
	if !j.running.CompareAndSwap(false, true) {
		return
	}
	done := make(chan struct{})
	rt.Background(func() {
		defer close(done)
		defer j.running.Store(false)
		job()
	})
	select {
	case <-done:
	case <-time.After(timeout):
	}
}
