package bench

import (
	"sync"
	"time"

	hdr "github.com/HdrHistogram/hdrhistogram-go"

	"github.com/ringkv/ringkv/internal/respclient"
)

// Kind is the type of a command.
type Kind int

// The kinds.
const (
	Read Kind = iota
	Write
	kinds
)

// histograms has a latency histogram, in microseconds, for each kind of command.
type histograms [kinds]*hdr.Histogram

// newHistograms returns histograms from a microsecond to a minute with three significant digits.
func newHistograms() (h histograms) {
	for k := range kinds {
		h[k] = hdr.New(1, time.Minute.Microseconds(), 3)
	}
	return h
}

// totals are the results of some or all of the connections.
type totals struct {
	histograms histograms
	missed     uint64            // reads of nonexistent keys
	moved      uint64            // redirects followed
	failed     map[string]uint64 // by error prefix
	sample     map[string]string // an example of each
}

func newTotals() totals {
	return totals{histograms: newHistograms(), failed: map[string]uint64{}, sample: map[string]string{}}
}

// recorder collects the results of a subset of the connections.
type recorder struct {
	mu     sync.Mutex
	totals               // guarded by mu
	second histograms    // since the last tick; guarded by mu
	from   time.Duration // commands due before this time are warm-up
}

func newRecorder(warmup time.Duration) *recorder {
	return &recorder{totals: newTotals(), second: newHistograms(), from: warmup}
}

// outcome is the result of one command.
type outcome struct {
	kind     Kind
	due, end time.Duration // since the start
	missing  bool
	moved    int // number of redirects
	err      error

	// While the command is pending: the server to send it to, its slot in cluster mode, and its byte range in
	// worker.commands.
	server   string
	slot     int
	from, to int
}

func (r *recorder) record(outcomes []outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range outcomes {
		o := &outcomes[i]
		if o.due < r.from {
			continue
		}
		r.moved += uint64(o.moved)
		if o.err != nil {
			word := "connection"
			if answered, ok := o.err.(respclient.ServerError); ok { //nolint:errorlint // as the reply gave it, never wrapped
				word = answered.Prefix()
			}
			r.failed[word]++
			if r.sample[word] == "" {
				r.sample[word] = o.err.Error()
			}
			continue
		}
		if o.missing {
			r.missed++
		}
		// Clamp the latency to the histogram's range.
		micros := min(max((o.end-o.due).Microseconds(), 1), r.histograms[o.kind].HighestTrackableValue())
		_ = r.histograms[o.kind].RecordValue(micros) // in range
		_ = r.second[o.kind].RecordValue(micros)
	}
}

// tick merges the samples since the last tick into into and resets them.
func (r *recorder) tick(into histograms) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for k := range kinds {
		into[k].Merge(r.second[k])
		r.second[k].Reset()
	}
}

// add adds the recorder's results to the totals.
func (r *recorder) add(to *totals) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for k := range kinds {
		to.histograms[k].Merge(r.histograms[k])
	}
	to.missed += r.missed
	to.moved += r.moved
	for word, n := range r.failed {
		to.failed[word] += n
		to.sample[word] = r.sample[word]
	}
}
