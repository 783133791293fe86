package indexes

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/units"
)

const (
	// A build may exceed the memory limit by 1/overdraftShare, so that an index which fitted on a full node fits again after a restart.
	overdraftShare = 32
	// maxMemoryWait is how long a build waits for eviction, tiering or deletes before it frees what it has.
	maxMemoryWait = 5 * time.Second
	// A build that was given up starts again once it has 1/retryShare of the limit more than it had. Its estimated size is no guide,
	// because deleting keys also shrinks the index.
	retryShare = 16
)

// buildState is the state of an index that lacks keys.
type buildState struct {
	waiters      atomic.Int32             // queries
	blockedSince atomic.Int64             // monotonic; 0 unless the build waits for memory
	shortage     atomic.Pointer[shortage] // nil unless the build has been given up
	isSuspended  bool                     // owned by the worker that runs the index's step
}

// shortage is why the builds of one definition have been given up in all of the node's partitions.
type shortage struct {
	needs     int64 // the estimated bytes of the node's share of the index; 0 if nothing has been indexed
	retryWith int64 // bytes of room
}

// room returns the memory that builds may still take, and the node's limit, or 0 without one.
func (w *workers) room() (bytes, limit int64) {
	u := w.config.Memory.Usage()
	return u.Limit + u.Limit/overdraftShare - u.Live, u.Limit
}

// mayGrow reports whether a build may continue. It frees one that has been given up.
func (w *workers) mayGrow(x *localIndex) bool {
	b := &x.build
	room, limit := w.room()
	s := b.shortage.Load()
	if limit == 0 || s == nil && room > 0 || s != nil && room > s.retryWith {
		b.shortage.Store(nil)
		b.blockedSince.Store(0)
		b.isSuspended = false
		return true
	}
	b.blockedSince.CompareAndSwap(0, w.config.Runtime.Clock.Monotonic())
	if s != nil && !b.isSuspended {
		b.isSuspended = true
		x.Suspend()
	}
	return false
}

// supervise continues the builds that wait for memory, or gives them up. It is called periodically with the node's indexes.
func (w *workers) supervise(all []*localIndex, now int64) {
	var overdue *localIndex
	for _, x := range all {
		if since := x.build.blockedSince.Load(); since != 0 {
			if w.wake(x); x.build.shortage.Load() == nil && now-since > maxMemoryWait.Nanoseconds() {
				overdue = x
			}
		}
	}
	if overdue != nil {
		w.giveUp(overdue.definition, all, now)
	}
}

// giveUp ends the waiting builds of one definition together, and lets the others wait for the memory that this frees. If each partition
// decided alone, all would free their memory, find room again, and keep the node full.
func (w *workers) giveUp(d *schema.Definition, all []*localIndex, now int64) {
	room, limit := w.room()
	var builds []*localIndex
	var count, progress, bytes float64
	for _, x := range all {
		since := x.build.blockedSince.Load()
		if x.definition.Encoded() != d.Encoded() {
			if since != 0 {
				x.build.blockedSince.CompareAndSwap(since, now)
			}
			continue
		}
		has := x.Memory().Live
		if count, progress, bytes = count+1, progress+x.Progress(), bytes+float64(has); since != 0 {
			builds, room = append(builds, x), room+has
		}
	}
	s := &shortage{needs: int64(bytes * count / max(progress, 0.01)), retryWith: max(0, room) + limit/retryShare}
	for _, x := range builds {
		x.build.shortage.Store(s)
		w.wake(x)
	}
	w.config.Runtime.Logger.Warn("a search index does not fit in memory, so its queries fail: add memory, delete keys or drop it",
		"index", arguments.Shown(d.Name), "database", d.Database, "needs", s.size())
}

func (s *shortage) size() string {
	if s.needs == 0 {
		return "more memory"
	}
	return "about " + units.Bytes(uint64(s.needs))
}

// failure returns the error for queries if the build has been given up.
func (x *localIndex) failure(node string) error {
	if s := x.build.shortage.Load(); s != nil {
		return fmt.Errorf("OOM the index needs %s on node %s, which does not have that free: add memory, delete keys or drop the index",
			s.size(), node)
	}
	return nil
}
