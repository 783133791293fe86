package replica

import "sync/atomic"

// logTime is the wall clock of a partition. It never goes back beyond the timestamp of a batch, so that expired keys do
// not reappear under a leader with a slow clock. Any goroutine may read it, but only the owner advances it.
type logTime struct {
	clock  Clock
	latest atomic.Int64 // latest applied or proposed batch, in Unix milliseconds
}

// now returns the Unix time in milliseconds.
func (t *logTime) now() int64 { return t.clamp(t.clock.WallMillis()) }

// clamp returns a wall time, or the time of the latest batch if that is later.
func (t *logTime) clamp(wallMillis int64) int64 {
	return max(wallMillis, t.latest.Load())
}

// next returns the timestamp for a new batch. Batch timestamps never decrease.
func (t *logTime) next() int64 {
	t.observe(t.now())
	return t.latest.Load()
}

// observe records the timestamp of a batch.
func (t *logTime) observe(batchTime int64) { t.latest.Store(max(batchTime, t.latest.Load())) }
