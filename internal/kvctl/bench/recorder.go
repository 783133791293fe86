package bench

import (
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

// recorderShards is the number of tallies that workers share. A single one would be a contended lock, and one per
// worker would use too much memory.
const recorderShards = 8

// tickSlack is the tolerance for ticker jitter.
const tickSlack = 100 * time.Millisecond

// recorder collects the results of a benchmark, second by second.
type recorder struct {
	shards []*shard

	// These belong to the goroutine that calls watch.

	total    *loadgen.Tally
	timeline []Second
}

// shard holds the results of some workers since the last tick.
type shard struct {
	mu    sync.Mutex
	tally *loadgen.Tally // guarded by mu
}

func newRecorder(workers int) *recorder {
	r := &recorder{total: loadgen.NewTally()}
	for range min(recorderShards, workers) {
		r.shards = append(r.shards, &shard{tally: loadgen.NewTally()})
	}
	return r
}

func (r *recorder) record(worker int, batch []*loadgen.Command) {
	s := r.shards[worker%len(r.shards)]
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tally.Record(batch)
}

// watch extends the timeline until done is closed, and returns how long after start that was. progress may be nil.
func (r *recorder) watch(start time.Time, warmup time.Duration, done <-chan struct{}, progress func(Second)) time.Duration {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	last := warmup
	for over := false; !over; {
		select {
		case <-done:
			over = true
		case <-ticker.C:
		}
		now := time.Since(start)
		if !over && now <= last+tickSlack {
			continue // still warming up; any samples count toward the next second
		}
		s := r.collect(last, now)
		if s.Reads+s.Writes > 0 || now-last >= tickSlack { // otherwise nothing happened after the last tick
			r.timeline = append(r.timeline, s)
			if progress != nil {
				progress(s)
			}
		}
		last = now
	}
	return last
}

// collect moves the results since the last tick to the total, and returns their summary.
func (r *recorder) collect(from, to time.Duration) Second {
	t := loadgen.NewTally()
	for _, s := range r.shards {
		s.mu.Lock()
		s.tally.MoveTo(t)
		s.mu.Unlock()
	}
	s := Second{At: to.Seconds(), Reads: t.Reads.Succeeded(), Writes: t.Writes.Succeeded(), Latency: t.Latency()}
	// A very short final interval would give a misleading rate.
	s.PerSecond = float64(s.Reads+s.Writes) / max((to-from).Seconds(), 0.25)
	t.MoveTo(r.total)
	return s
}

// result summarizes the benchmark once watch has returned.
func (r *recorder) result(o Options, start time.Time, elapsed, longestGap time.Duration) *Result {
	t := r.total
	out := &Result{
		Options: o, Started: start.Add(o.Warmup).UTC(), Seconds: max((elapsed - o.Warmup).Seconds(), 1e-9),
		Operations: t.Reads.Succeeded() + t.Writes.Succeeded(), Errors: t.Errors, ErrorSamples: t.ErrorSamples,
		Missing: t.Missing, Redirected: t.Redirected, LongestGap: millis(longestGap.Microseconds()),
		Reads: kindResult(&t.Reads), Writes: kindResult(&t.Writes), Timeline: r.timeline,
	}
	out.PerSecond = float64(out.Operations) / out.Seconds
	for _, n := range t.Errors {
		out.Failed += n
	}
	return out
}
