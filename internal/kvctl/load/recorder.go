package load

import (
	"slices"
	"sync"
	"time"

	hdr "github.com/HdrHistogram/hdrhistogram-go"
)

// recorder aggregates the results of all workers. Its methods are safe for concurrent use; workers call them once per
// round, not per operation.
type recorder struct {
	mu          sync.Mutex
	total       *phase
	phases      []*phase // never empty, the last one is the current one
	late        uint64
	lateSamples []Violation // the first few late writes
	violations  Violations
	lastError   error
	// lastSuccess is when an operation of each kind last succeeded, or when Fill or Run started. It is empty while
	// neither is running.
	lastSuccess map[Kind]time.Time
}

// phase is the interval between two calls of mark.
type phase struct {
	name       string
	begin, end time.Time // end is zero for the current one
	kinds      map[Kind]*tally
}

type tally struct {
	stats     OperationStats // all but Latency
	histogram *hdr.Histogram // microseconds
}

func newPhase(name string, begin time.Time) *phase {
	return &phase{name: name, begin: begin, kinds: map[Kind]*tally{
		Read:  {histogram: newHistogram()},
		Write: {histogram: newHistogram()},
	}}
}

func newRecorder(now time.Time) *recorder {
	return &recorder{
		total:       newPhase("total", now),
		phases:      []*phase{newPhase("start", now)},
		lastSuccess: make(map[Kind]time.Time),
	}
}

// mark begins a new phase.
func (r *recorder) mark(name string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.phases[len(r.phases)-1].end = now
	r.phases = append(r.phases, newPhase(name, now))
}

// begin starts measuring gaps for the given kinds, until stop is called.
func (r *recorder) begin(now time.Time, kinds ...Kind) {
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

// round is the result of one pipeline exchange. All its operations started at the same time.
type round struct {
	kind            Kind
	startedAt       time.Time
	ended           time.Time
	succeeded       int
	key             string // key of a successful operation, if any
	earlierFailures string // failures of earlier rounds
	refused         int
	unknown         int
	lastError       error
	connected       bool // the attempts were sent
}

func (r *recorder) record(n round) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n.lastError != nil {
		r.lastError = n.lastError
	}
	for _, p := range []*phase{r.total, r.phases[len(r.phases)-1]} {
		t := p.kinds[n.kind]
		t.stats.Refused += uint64(n.refused)
		t.stats.Unknown += uint64(n.unknown)
		t.stats.Succeeded += uint64(n.succeeded)
		// Clamp to the histogram's range. Pause keeps the exact value.
		micros := min(max(n.ended.Sub(n.startedAt).Microseconds(), 1), t.histogram.HighestTrackableValue())
		_ = t.histogram.RecordValues(micros, int64(n.succeeded)) // fails only outside of the range
	}
	if n.succeeded == 0 {
		return
	}
	r.notePause(pendingOp{kind: n.kind, startedAt: n.startedAt, key: n.key, earlierFailures: n.earlierFailures}, n.ended)
	if last, running := r.lastSuccess[n.kind]; running {
		r.noteGap(n.kind, last, n.ended)
		if n.ended.After(last) {
			r.lastSuccess[n.kind] = n.ended
		}
	}
}

// abandon records that count operations, including o, were abandoned.
func (r *recorder) abandon(o pendingOp, count int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range []*phase{r.total, r.phases[len(r.phases)-1]} {
		p.kinds[o.kind].stats.Abandoned += uint64(count)
	}
	r.notePause(o, time.Now())
}

func (r *recorder) addViolation(v Violation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if v.Fault == FaultLate {
		r.late++
		r.lateSamples = addSample(r.lateSamples, v)
		return
	}
	r.violations.add(v)
}

// overlapping calls fn for the total and for every phase that covers at least a tenth of the interval. The caller must
// hold mu.
func (r *recorder) overlapping(startedAt, ended time.Time, fn func(*phase)) {
	fn(r.total)
	length := ended.Sub(startedAt)
	for i := len(r.phases) - 1; i >= 0; i-- {
		p := r.phases[i]
		from, to := p.begin, p.end
		if from.Before(startedAt) {
			from = startedAt
		}
		if to.IsZero() || to.After(ended) {
			to = ended
		}
		if to.Sub(from) >= length/10 {
			fn(p)
		}
		if !p.begin.After(startedAt) {
			return
		}
	}
}

func (r *recorder) notePause(o pendingOp, ended time.Time) {
	pause := Pause{Millis: MillisOf(ended.Sub(o.startedAt)), At: o.startedAt, Key: o.key, Failures: o.earlierFailures}
	r.overlapping(o.startedAt, ended, func(p *phase) { raise(&p.kinds[o.kind].stats.Pause, pause) })
}

func (r *recorder) noteGap(kind Kind, startedAt, ended time.Time) {
	gap := Pause{Millis: MillisOf(ended.Sub(startedAt)), At: startedAt}
	r.overlapping(startedAt, ended, func(p *phase) { raise(&p.kinds[kind].stats.Gap, gap) })
}

func raise(longest *Pause, p Pause) {
	if p.Millis > longest.Millis {
		*longest = p
	}
}

// pendingOp is an operation that has not succeeded yet.
type pendingOp struct {
	kind            Kind
	startedAt       time.Time
	key             string
	earlierFailures string
}

// snapshot returns the recorder's part of Stats. Operations in flight count as pauses with their elapsed time.
func (r *recorder) snapshot(now time.Time, open []pendingOp) Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := Stats{
		Started:     r.total.begin,
		Late:        r.late,
		LateSamples: slices.Clone(r.lateSamples),
		Violations:  r.violations,
	}
	s.Violations.Samples = slices.Clone(r.violations.Samples)
	if r.lastError != nil {
		s.LastError = r.lastError.Error()
	}
	// Recording these permanently is safe, because their durations can only grow.
	for _, o := range open {
		r.notePause(o, now)
	}
	for k, last := range r.lastSuccess {
		r.noteGap(k, last, now)
	}
	s.Total = r.total.snapshot(now)
	for _, p := range r.phases {
		s.Phases = append(s.Phases, p.snapshot(now))
	}
	return s
}

func (p *phase) snapshot(now time.Time) PhaseStats {
	end := p.end
	if end.IsZero() {
		end = now
	}
	return PhaseStats{
		Name:    p.name,
		Started: p.begin,
		Millis:  MillisOf(end.Sub(p.begin)),
		Reads:   p.kinds[Read].snapshot(),
		Writes:  p.kinds[Write].snapshot(),
	}
}

func (t *tally) snapshot() OperationStats {
	s := t.stats
	s.Latency = latencyOf(t.histogram)
	return s
}
