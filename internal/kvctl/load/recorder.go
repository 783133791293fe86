package load

import (
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

// recorder attributes the results of all workers to phases. Its methods are safe for concurrent use.
type recorder struct {
	prefix string // of the keys

	mu             sync.Mutex
	stats          Stats          // Phases is never empty, and the last one is the current one
	total, current *loadgen.Tally // summarize brings stats up to date with them
	operations     []operation    // in flight, by worker
	// lastSuccess is when an operation of each kind last succeeded, or when Fill or Run started. It is empty while
	// neither is running.
	lastSuccess map[loadgen.Kind]time.Time
}

func newRecorder(prefix string, workers int, now time.Time) *recorder {
	return &recorder{
		prefix:      prefix,
		stats:       Stats{Started: now, Total: PhaseStats{Name: "total", Started: now}, Phases: []PhaseStats{{Name: "start", Started: now}}},
		total:       loadgen.NewTally(),
		current:     loadgen.NewTally(),
		operations:  make([]operation, workers),
		lastSuccess: make(map[loadgen.Kind]time.Time),
	}
}

// phase returns the current phase. The caller must hold mu.
func (r *recorder) phase() *PhaseStats { return &r.stats.Phases[len(r.stats.Phases)-1] }

// mark begins a new phase.
func (r *recorder) mark(name string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.phase().summarize(r.current, now)
	r.stats.Phases = append(r.stats.Phases, PhaseStats{Name: name, Started: now})
	r.current = loadgen.NewTally()
}

// begin starts measuring gaps for the given kinds, until stop is called.
func (r *recorder) begin(now time.Time, kinds ...loadgen.Kind) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, k := range kinds {
		r.lastSuccess[k] = now
	}
}

func (r *recorder) stop(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for k, last := range r.lastSuccess {
		r.noteGap(k, last, now)
	}
	clear(r.lastSuccess)
}

// open records that a worker has started an operation, of which first is the first command.
func (r *recorder) open(worker int, first *loadgen.Command, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.operations[worker] = operation{kind: first.Kind, key: first.Number, startedAt: now}
}

// record records an attempt at the worker's operation, which is over unless a command failed.
func (r *recorder) record(worker int, batch []*loadgen.Command, ended time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.total.Record(batch)
	r.current.Record(batch)
	o := &r.operations[worker]
	succeeded := slices.IndexFunc(batch, func(c *loadgen.Command) bool { return !c.Failed() })
	if succeeded >= 0 {
		o.key = batch[succeeded].Number
		r.notePause(o, ended)
		last, running := r.lastSuccess[o.kind]
		if running && ended.After(last) {
			r.noteGap(o.kind, last, ended)
			r.lastSuccess[o.kind] = ended
		}
	}
	failed := slices.IndexFunc(batch, (*loadgen.Command).Failed)
	if failed < 0 {
		*o = operation{}
		return
	}
	o.fail(batch[failed], ended)
	r.stats.LastError = batch[failed].Err.Error()
}

// abandon ends the worker's operation, of which count commands have not succeeded.
func (r *recorder) abandon(worker, count int, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := &r.operations[worker]
	r.stats.Total.of(o.kind).Abandoned += uint64(count)
	r.phase().of(o.kind).Abandoned += uint64(count)
	r.notePause(o, now)
	*o = operation{}
}

func (r *recorder) addViolation(v Violation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if v.Fault == FaultLate {
		r.stats.Late++
		r.stats.LateSamples = addSample(r.stats.LateSamples, v)
		return
	}
	r.stats.Violations.add(v)
}

// overlapping calls fn for the total and for every phase that covers at least a tenth of the interval. The caller must
// hold mu.
func (r *recorder) overlapping(startedAt, ended time.Time, fn func(*PhaseStats)) {
	fn(&r.stats.Total)
	length := ended.Sub(startedAt)
	to := length // where the phase ends in the interval
	for i := len(r.stats.Phases) - 1; i >= 0; i-- {
		p := &r.stats.Phases[i]
		from := max(p.Started.Sub(startedAt), 0)
		if to-from >= length/10 {
			fn(p)
		}
		if from == 0 {
			return
		}
		to = min(to, from)
	}
}

func (r *recorder) notePause(o *operation, ended time.Time) {
	millis := MillisOf(ended.Sub(o.startedAt))
	r.overlapping(o.startedAt, ended, func(p *PhaseStats) {
		longest := &p.of(o.kind).Pause
		if millis > longest.Millis {
			*longest = Pause{Millis: millis, At: o.startedAt, Key: keyName(r.prefix, o.key), Failures: o.failures}
		}
	})
}

func (r *recorder) noteGap(kind loadgen.Kind, startedAt, ended time.Time) {
	millis := MillisOf(ended.Sub(startedAt))
	r.overlapping(startedAt, ended, func(p *PhaseStats) {
		longest := &p.of(kind).Gap
		if millis > longest.Millis {
			*longest = Pause{Millis: millis, At: startedAt}
		}
	})
}

// snapshot returns the recorder's part of Stats. Operations in flight count as pauses with their elapsed time.
func (r *recorder) snapshot(now time.Time) Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	// Recording these permanently is safe, because their durations can only grow.
	for _, o := range r.operations {
		if !o.startedAt.IsZero() {
			r.notePause(&o, now)
		}
	}
	for k, last := range r.lastSuccess {
		r.noteGap(k, last, now)
	}
	r.stats.Total.summarize(r.total, now)
	r.phase().summarize(r.current, now)
	s := r.stats
	s.Phases = slices.Clone(s.Phases)
	s.LateSamples = slices.Clone(s.LateSamples)
	s.Violations.Samples = slices.Clone(s.Violations.Samples)
	return s
}
