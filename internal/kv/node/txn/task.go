package txn

import (
	"iter"
	"runtime"
	"time"

	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
)

// task is a sequence of steps that can wait for callbacks. It is either a goroutine or a coroutine.
type task struct {
	rt *service.Runtime
	// A coroutine passes to yield what it waits for, and resume continues it. Both are nil for a goroutine.
	yield  func(start func(done func())) bool
	resume func()
	next   func(*task) // what an idle coroutine runs when it is resumed; nil ends it
}

// idleTasks holds coroutines for reuse. Creating one and growing its stack would take a tenth of the time of a local MGET.
type idleTasks chan *task

const maxIdleTasks = 128

// runInline runs a task until it first waits. It continues on the goroutine that ends each wait, so a round trip costs no more than a
// callback. The task must not compute for long without offload, because that goroutine serves a connection or a shard.
func (idle idleTasks) runInline(rt *service.Runtime, body func(*task)) {
	var t *task
	select {
	case t = <-idle:
	default:
		t = &task{rt: rt}
		t.resume = t.pull(idle.serve, rt.OnKill)
	}
	t.next = body
	t.resume()
}

// serve is the body of a reusable coroutine.
func (idle idleTasks) serve(t *task) {
	rest := func(resume func()) {
		select {
		case idle <- t:
			if t.rt.IsStopping() {
				idle.endAll()
			}
		default:
			resume()
		}
	}
	for t.next != nil {
		t.next(t)
		t.next = nil
		t.await(rest)
	}
}

func (idle idleTasks) endAll() {
	for {
		select {
		case t := <-idle:
			t.resume()
		default:
			return
		}
	}
}

// spawn starts a task that may compute for long. In a simulation, it runs as events of its own, which keeps their order deterministic.
func spawn(rt *service.Runtime, body func(*task)) {
	t := &task{rt: rt}
	if !rt.IsSimulated() {
		go body(t)
		return
	}
	step := t.pull(body, func(func()) func() { return func() {} }) // a workspace, which waits on its own goroutine, cannot be ended
	t.resume = func() { rt.AfterFunc(0, step) }
	t.resume()
}

// pull makes t a coroutine, and returns the function that runs it until it waits or ends. onKill can end it while it waits.
func (t *task) pull(body func(*task), onKill func(stop func()) (cancel func())) (step func()) {
	next, stop := iter.Pull(func(yield func(func(func())) bool) {
		t.yield = yield
		body(t)
	})
	cancel := func() {}
	return func() {
		cancel()
		if start, waits := next(); waits {
			cancel = onKill(stop)
			start(t.resume)
		}
	}
}

// await calls start, and waits until done is called, from any goroutine.
func (t *task) await(start func(done func())) {
	if t.yield == nil {
		finished := make(chan struct{})
		start(func() { close(finished) })
		<-finished
	} else if !t.yield(start) {
		runtime.Goexit() // the node has been killed
	}
}

// aside is like await for a start that may block.
func (t *task) aside(start func(done func())) {
	t.await(func(done func()) { t.rt.AfterFunc(0, func() { start(done) }) })
}

func (t *task) sleep(d time.Duration) { t.await(func(done func()) { t.rt.AfterFunc(d, done) }) }

// offload continues an inline task on a new goroutine. Until it next waits, it counts as a long command.
func (t *task) offload(stalls *stall.Tracker) {
	if !t.rt.IsSimulated() { // simulated time does not advance meanwhile
		t.await(func(done func()) {
			go func() {
				defer stalls.Watch(nil).Stop()
				done()
			}()
		})
	}
}
