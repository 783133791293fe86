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
	rt.AwaitFor(func() {
		defer j.running.Store(false)
		job()
	}, timeout)
}

// giveUpPoll is how often Await checks its condition.
const giveUpPoll = 20 * time.Millisecond

// Await runs job in the background, and waits for it until givesUp returns true. It reports whether the job has ended. Only background
// work and admin calls may call it.
func (r *Runtime) Await(job func(), givesUp func() bool) bool {
	done := r.start(job)
	for !r.endsWithin(done, giveUpPoll, Scheduler.Sleep) {
		if givesUp() {
			return false
		}
	}
	return true
}

// AwaitFor is like Await with a time limit. Any goroutine may call it, also under a lock.
func (r *Runtime) AwaitFor(job func(), limit time.Duration) bool {
	return r.endsWithin(r.start(job), limit, Scheduler.Block)
}

func (r *Runtime) start(job func()) <-chan struct{} {
	done := make(chan struct{})
	run := func() {
		defer close(done)
		job()
	}
	if r.scheduler != nil {
		r.scheduler.Start(run)
	} else {
		r.tasks.Go(run)
	}
	return done
}

// endsWithin reports whether done is closed within d. simulate is how a simulation waits.
func (r *Runtime) endsWithin(done <-chan struct{}, d time.Duration, simulate func(Scheduler, time.Duration)) bool {
	switch {
	case r.scheduler == nil:
		select {
		case <-done:
		case <-time.After(d):
		}
	case !isClosed(done):
		simulate(r.scheduler, d)
	}
	return isClosed(done)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
