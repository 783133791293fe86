package txn

import (
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/service"
)

// task is a goroutine that can wait for callbacks. A script must be able to wait for a key in the middle of a command, which a
// chain of callbacks cannot do. In a simulation, the task runs only while the simulator's goroutine waits for it, so the order of
// events stays deterministic.
type task struct {
	rt *service.Runtime
	// In a simulation, the task sends on yield what it wants the simulator to start, or nil when it ends, and waits for resume.
	yield  chan func()
	resume chan struct{}
}

// spawn starts a task. It does not wait for body.
func spawn(rt *service.Runtime, body func(*task)) {
	t := &task{rt: rt}
	if !rt.IsSimulated() {
		go body(t)
		return
	}
	t.yield, t.resume = make(chan func()), make(chan struct{})
	go func() {
		<-t.resume
		body(t)
		t.yield <- nil
	}()
	rt.AfterFunc(0, t.step)
}

// step lets a simulated task run until it waits or ends.
func (t *task) step() {
	t.resume <- struct{}{}
	if start := <-t.yield; start != nil {
		start()
	}
}

// await calls start, and waits until done is called.
func (t *task) await(start func(done func())) {
	if t.yield == nil {
		finished := make(chan struct{})
		start(func() { close(finished) })
		<-finished
		return
	}
	t.yield <- func() { start(func() { t.rt.AfterFunc(0, t.step) }) }
	<-t.resume
}

func (t *task) sleep(d time.Duration) { t.await(func(done func()) { t.rt.AfterFunc(d, done) }) }

// sendAll sends requests in parallel and returns their replies.
func (t *task) sendAll(send stepSender, deadline int64, requests ...twophase.Request) [][]byte {
	replies := make([][]byte, len(requests))
	if len(requests) == 0 {
		return replies
	}
	var left atomic.Int32
	left.Store(int32(len(requests)))
	t.await(func(done func()) {
		for i, r := range requests {
			send(r.Partition, r.Spec, r.Args, deadline, func(reply []byte) {
				if replies[i] = reply; left.Add(-1) == 0 {
					done()
				}
			})
		}
	})
	return replies
}
