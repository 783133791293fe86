package replica

import (
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// logTime is the wall clock of a partition. It never goes back beyond the timestamp of a batch, so that expired keys do
// not reappear under a leader with a slow clock. The only exception is a reset; see time_reset.go. Any goroutine may read it, but
// only the owner changes it.
type logTime struct {
	clock  Clock
	keeper TimeKeeper   // nil if the clock is always right
	latest atomic.Int64 // latest applied or proposed batch, in Unix milliseconds
	micros int64        // the first microsecond that no proposed script has; only the owner uses it
}

// correct converts a reading of the clock to the node's time, as TimeKeeper.Correct does.
func (t *logTime) correct(monotonic, wall int64) (corrected int64, isChecked bool) {
	if t.keeper == nil {
		return wall, true
	}
	return t.keeper.Correct(monotonic, wall)
}

// isChecked reports whether the node's time may be used now.
func (t *logTime) isChecked() bool {
	_, isChecked := t.correct(ReadBoth(t.clock))
	return isChecked
}

// nodeMicros returns the node's time in Unix microseconds.
func (t *logTime) nodeMicros() int64 {
	wall, _ := t.correct(ReadBoth(t.clock))
	return wall / 1000
}

// nodeMillis returns the node's time in Unix milliseconds.
func (t *logTime) nodeMillis() int64 { return t.nodeMicros() / 1000 }

// now returns the partition's time in Unix milliseconds.
func (t *logTime) now() int64 { return t.clamp(t.nodeMillis()) }

// clamp returns a wall time, or the time of the latest batch if that is later.
func (t *logTime) clamp(wallMillis int64) int64 {
	return max(wallMillis, t.latest.Load())
}

// next returns the timestamp for a new batch. Batch timestamps never decrease.
func (t *logTime) next() int64 {
	t.observe(t.now())
	return t.latest.Load()
}

// nextUnlessAhead is like next, but returns the node's time if the partition's is far ahead of it.
func (t *logTime) nextUnlessAhead() int64 {
	if now := t.nodeMillis(); t.latest.Load()-now > cluster.MaxLogAhead.Milliseconds() {
		return now
	}
	return t.next()
}

// reserveMicros reserves a microsecond for each script of a new batch, and returns the first.
func (t *logTime) reserveMicros(batchTime int64, scripts int) int64 {
	first := t.nodeMicros()
	if first < batchTime*1000 {
		first = (batchTime + 1) * 1000 // a leader with a faster clock has used this millisecond
	}
	first = max(first, t.micros)
	t.micros = first + int64(scripts)
	return first
}

// observe records the timestamp of a batch.
func (t *logTime) observe(batchTime int64) { t.latest.Store(max(batchTime, t.latest.Load())) }

// Rewind implements state.Time. It is like observe for a state that may follow a reset.
// It forgets earlier batches as far as they are in the future.
func (t *logTime) Rewind(to int64) {
	if latest := t.latest.Load(); to < latest {
		to, t.micros = max(to, min(latest, t.nodeMillis())), 0
	}
	t.latest.Store(to)
}
