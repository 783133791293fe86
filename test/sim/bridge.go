package sim

import (
	"bytes"
	"cmp"
	"context"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"
)

// bridge lets code with goroutines and timers of its own take part in a simulation, which must then run in a synctest bubble. The
// bubble's clock follows the simulated time. The goroutines run only while the simulation yields to them, and they affect it only
// through requests, which become events.
type bridge struct {
	e       *engine
	yielded atomic.Bool

	mu    sync.Mutex
	inbox []request // guarded by mu
}

// request is an event that a goroutine has asked for. The name orders the requests of one instant.
type request struct {
	name    string
	process *process
	fn      func()
}

// yieldInterval is the longest delay of a goroutine's timer.
const yieldInterval = 2 * time.Millisecond

func (b *bridge) tick() {
	b.yield(func() {})
	b.e.after(yieldInterval, nil, b.tick)
}

// yield advances the bubble's clock, calls wake, and waits until all goroutines are blocked.
func (b *bridge) yield(wake func()) {
	b.yielded.Store(true)
	if d := time.Until(b.e.trueTime()); d > 0 {
		time.Sleep(d)
		synctest.Wait()
	}
	wake()
	synctest.Wait()
	b.yielded.Store(false)

	b.mu.Lock()
	defer b.mu.Unlock()
	slices.SortStableFunc(b.inbox, func(x, y request) int { return cmp.Compare(x.name, y.name) })
	for _, r := range b.inbox {
		b.e.after(0, r.process, r.fn)
	}
	b.inbox = nil
}

// post is how a goroutine schedules an event. p may be nil.
func (b *bridge) post(name string, p *process, fn func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.inbox = append(b.inbox, request{name, p, fn})
}

// isYielding reports whether the caller is one of the bridge's goroutines. b may be nil.
func (b *bridge) isYielding() bool { return b != nil && b.yielded.Load() }

// isTask reports whether the caller is a task itself, and not a goroutine that a task waits for.
func isTask() bool { return bytes.Contains(debug.Stack(), []byte("\ncreated by iter.Pull")) }

// block runs start as an event of p, and blocks the calling goroutine or task of p until start has replied or ctx ends.
func block[T any](ctx context.Context, p *process, name string, start func(reply func(T, error))) (none T, _ error) {
	type result struct {
		value T
		err   error
	}
	w, results := p.w, make(chan result, 1)
	if !w.bridge.isYielding() && isTask() {
		start(func(value T, err error) { results <- result{value, err} })
		for len(results) == 0 {
			if p.Sleep(5 * time.Millisecond); ctx.Err() != nil {
				return none, ctx.Err()
			}
		}
		r := <-results
		return r.value, r.err
	}
	w.bridge.post(p.m.name+" "+name, p, func() {
		start(func(value T, err error) {
			w.after(0, p, func() { w.bridge.yield(func() { results <- result{value, err} }) })
		})
	})
	select {
	case r := <-results:
		return r.value, r.err
	case <-ctx.Done():
		return none, ctx.Err()
	case <-p.managers.ctx.Done():
		return none, errReset
	}
}

// locally is like block, for a function that does not wait.
func locally[T any](ctx context.Context, p *process, name string, fn func() (T, error)) (T, error) {
	return block(ctx, p, name, func(reply func(T, error)) { reply(fn()) })
}
