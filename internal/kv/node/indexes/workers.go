package indexes

import (
	"runtime"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
)

// workers runs the steps of indexes in turns, on a bounded number of goroutines that exist only while there is work.
type workers struct {
	config   *Config
	limit    int
	longWork longWork

	mu      sync.Mutex // guards the fields below, and every workState
	queue   []*localIndex
	running int
}

// workState is the place of an index among the workers.
type workState struct {
	isActive bool // queued, or in a step
	isWanted bool // woken since its last step began
}

func newWorkers(c *Config) *workers {
	if c.Runtime.IsSimulated() {
		return &workers{config: c, limit: 1}
	}
	return &workers{config: c, limit: max(1, runtime.GOMAXPROCS(0)/2)}
}

// wake has a step of the index run soon. It does not block.
func (w *workers) wake(x *localIndex) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if x.work.isWanted = true; x.work.isActive || w.config.Runtime.IsStopping() {
		return
	}
	x.work.isActive, w.queue = true, append(w.queue, x)
	if w.running < w.limit {
		w.running++
		w.config.Runtime.Background(w.work)
	}
}

// next ends the turn of an index, which may be nil, and returns the next one. It returns nil if the worker should end.
func (w *workers) next(last *localIndex) *localIndex {
	w.mu.Lock()
	defer w.mu.Unlock()
	if last != nil {
		if last.work.isActive = last.work.isWanted; last.work.isActive {
			w.queue = append(w.queue, last)
		}
	}
	if len(w.queue) == 0 || w.config.Runtime.IsStopping() {
		w.running--
		return nil
	}
	x := w.queue[0]
	w.queue[0], w.queue, x.work.isWanted = nil, w.queue[1:], false
	return x
}

func (w *workers) work() {
	pause := w.config.NewPacer(1)
	for x := w.next(nil); x != nil; x = w.next(x) {
		isBuilding := x.Progress() < 1
		mayScan := isBuilding && w.mayGrow(x)
		if mayScan {
			w.longWork.note(w.config.Runtime.Clock.Monotonic())
		}
		if err := x.Step(mayScan); err != nil { // the replica has failed too
			w.config.Runtime.Logger.Error("cannot index a cold value", "index", arguments.Shown(x.definition.Name), "error", err)
			x.Close()
		}
		switch {
		case !isBuilding:
		case w.config.Runtime.IsSimulated():
			_ = w.config.sleep(time.Millisecond) // so that writes and faults meet a build; next notices a stop
		case x.build.waiters.Load() == 0:
			pause()
		default:
			runtime.Gosched() // otherwise the scheduler would let clients wait for 10 ms at a time
		}
	}
}
