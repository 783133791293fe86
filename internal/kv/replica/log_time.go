package replica

import "sync/atomic"

// logTime is the wall clock of a partition. It never goes back beyond the timestamp of a batch, so that expired keys do
// not reappear under a leader with a slow clock. Any goroutine may read it, but only the owner advances it.
type logTime struct {
	clock  Clock
	latest atomic.Int64 // latest applied or proposed batch, in Unix milliseconds
	micros int64        // the first microsecond that no proposed script has; only the owner uses it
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

// reserveMicros reserves a microsecond for each script of a new batch, and returns the first.
func (t *logTime) reserveMicros(batchTime int64, scripts int) int64 {
	first := WallMicros(t.clock)
	if first < batchTime*1000 {
		first = (batchTime + 1) * 1000 // a leader with a faster clock has used this millisecond
	}
	first = max(first, t.micros)
	t.micros = first + int64(scripts)
	return first
}

// observe records the timestamp of a batch.
func (t *logTime) observe(batchTime int64) { t.latest.Store(max(batchTime, t.latest.Load())) }
