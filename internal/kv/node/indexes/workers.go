package indexes

import (
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
	"github.com/ringkv/ringkv/internal/units"
)

const (
	// A build may exceed the memory limit by 1/overdraftShare, so that an index which fitted on a full node fits again after a restart.
	overdraftShare = 32
	// maxMemoryWait is how long a build waits for eviction, tiering or deletes before it frees what it has.
	maxMemoryWait = 5 * time.Second
)

// workers runs the steps of indexes in turns, on a bounded number of goroutines that exist only while there is work.
type workers struct {
	config *Config
	limit  int

	mu      sync.Mutex // guards the fields below, and every workState
	queue   []*localIndex
	running int
}

// workState is the place of an index among the workers.
type workState struct {
	isActive bool // queued, or in a step
	isWanted bool // woken since its last step began
}

// buildState is the state of an index that lacks keys.
type buildState struct {
	waiters      atomic.Int32 // queries
	blockedSince atomic.Int64 // monotonic; 0 unless the build waits for memory
	// needs, unless it is 0, is the estimated size of an index whose build was given up.
	needs atomic.Int64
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
		if err := x.Step(isBuilding && w.mayGrow(x)); err != nil { // the replica has failed too
			w.config.Runtime.Logger.Error("cannot index a cold value", "index", arguments.Shown(x.definition.Name), "error", err)
			x.Close()
		}
		if isBuilding && x.build.waiters.Load() == 0 {
			pause()
		} else if isBuilding && !w.config.Runtime.IsSimulated() {
			runtime.Gosched() // otherwise the scheduler would let clients wait for 10 ms at a time
		}
	}
}

// room returns the memory that builds may still take, or false if there is no limit.
func (w *workers) room() (bytes int64, isLimited bool) {
	u := w.config.Memory.Usage()
	return u.Limit + u.Limit/overdraftShare - u.Live, u.Limit > 0
}

// mayGrow reports whether a build may continue. It gives up one that has waited too long for memory.
func (w *workers) mayGrow(x *localIndex) bool {
	room, isLimited := w.room()
	now := w.config.Runtime.Clock.Monotonic()
	if !isLimited || room > x.build.needs.Load() {
		x.build.needs.Store(0)
		x.build.blockedSince.Store(0)
		return true
	}
	x.build.blockedSince.CompareAndSwap(0, now)
	if x.build.needs.Load() == 0 && now-x.build.blockedSince.Load() > maxMemoryWait.Nanoseconds() {
		needs := max(1, int64(float64(x.Memory().Live)/max(x.Progress(), 0.01)))
		x.build.needs.Store(needs)
		x.Suspend()
		w.config.Runtime.Logger.Warn("a search index does not fit in memory, so its queries fail: add memory, delete keys or drop it",
			"index", arguments.Shown(x.definition.Name), "database", x.definition.Database, "needs", units.Bytes(uint64(needs)))
	}
	return false
}

// supervise continues a build that waits for memory. It is called periodically.
func (w *workers) supervise(x *localIndex) {
	if x.build.blockedSince.Load() != 0 {
		w.wake(x)
	}
}

// failure returns the error for queries if the build has been given up.
func (x *localIndex) failure(node string) error {
	if needs := x.build.needs.Load(); needs > 0 {
		return fmt.Errorf("OOM the index needs about %s on node %s, which does not have that free: add memory, delete keys or drop the index",
			units.Bytes(uint64(needs)), node)
	}
	return nil
}
