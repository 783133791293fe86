package console

import (
	"math/bits"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

const (
	// slotDuration is the length of one history slot. Slots start at multiples of it, so that the slots of different
	// nodes can be summed.
	slotDuration = 5 * time.Second
	// maxSlots is the number of slots that a node keeps: 15 minutes' worth.
	maxSlots = int(15 * time.Minute / slotDuration)
)

// Slot summarizes the client requests that a node served during one interval.
type Slot struct {
	At     int64     `json:"at"` // start, in Unix seconds
	Reads  uint64    `json:"reads,omitempty"`
	Writes uint64    `json:"writes,omitempty"`
	Failed uint64    `json:"failed,omitempty"`
	Times  Histogram `json:"times,omitempty"`
}

// Histogram counts commands by latency. Bucket i counts those that took less than 2^i microseconds and are not in a
// lower bucket.
type Histogram []uint64

func (h *Histogram) add(bucket int, n uint64) {
	for len(*h) <= bucket {
		*h = append(*h, 0)
	}
	(*h)[bucket] += n
}

func (h *Histogram) addAll(other Histogram) {
	for i, n := range other {
		if n > 0 {
			h.add(i, n)
		}
	}
}

// quantile returns an upper bound for the q-quantile in milliseconds, or 0 if the histogram is empty.
func (h Histogram) quantile(q float64) float64 {
	total := uint64(0)
	for _, n := range h {
		total += n
	}
	left := q * float64(total)
	for i, n := range h {
		if left -= float64(n); total > 0 && left <= 0 {
			return float64(uint64(1)<<i) / 1e3
		}
	}
	return 0
}

// CommandTimes holds a node's counters since startup for one Redis command or one HTTP or gRPC call.
type CommandTimes struct {
	Name   string    `json:"name"`
	Calls  uint64    `json:"calls"`
	Failed uint64    `json:"failed,omitempty"`
	Times  Histogram `json:"times,omitempty"`
}

// history holds one node's request statistics for the last 15 minutes.
type history struct {
	metrics prometheus.Gatherer
	kind    func(command string) string

	mu    sync.Mutex
	slots []Slot                  // oldest first; guarded by mu
	prev  map[string]CommandTimes // guarded by mu
}

// sample appends the slot that has just ended. The first call only sets the baseline.
func (h *history) sample(now time.Time) {
	commands := h.commands()
	h.mu.Lock()
	defer h.mu.Unlock()
	slot := Slot{At: now.Add(-slotDuration / 2).Truncate(slotDuration).Unix()}
	next := make(map[string]CommandTimes, len(commands))
	for _, c := range commands {
		next[c.Name] = c
		was := h.prev[c.Name]
		if c.Calls < was.Calls { // the counters were reset
			was = CommandTimes{}
		}
		switch n := c.Calls - was.Calls; h.kind(c.Name) {
		case "read":
			slot.Reads += n
		case "write":
			slot.Writes += n
		default:
			continue // blocking and administrative commands do not reflect the store's latency
		}
		slot.Failed += c.Failed - min(was.Failed, c.Failed)
		for i, n := range c.Times {
			if i < len(was.Times) {
				n -= min(was.Times[i], n)
			}
			if n > 0 {
				slot.Times.add(i, n)
			}
		}
	}
	if h.prev != nil {
		h.slots = append(h.slots, slot)
		h.slots = h.slots[max(0, len(h.slots)-maxSlots):]
	}
	h.prev = next
}

// since returns the slots that started after the given Unix time.
func (h *history) since(at int64) []Slot {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range h.slots {
		if h.slots[i].At > at {
			return append([]Slot(nil), h.slots[i:]...)
		}
	}
	return nil
}

// commands returns the node's per-command counters, or nil if the metrics cannot be gathered.
func (h *history) commands() []CommandTimes {
	families, err := h.metrics.Gather()
	if err != nil {
		return nil
	}
	failed := map[string]uint64{}
	var out []CommandTimes
	add := func(name string, h *dto.Histogram) {
		out = append(out, CommandTimes{Name: name, Calls: h.GetSampleCount(), Times: histogramOf(h)})
	}
	for _, f := range families {
		switch f.GetName() {
		case "ringkv_resp_command_errors_total":
			for _, m := range f.GetMetric() {
				failed[labelOf(m, "command")] = uint64(m.GetCounter().GetValue())
			}
		case "ringkv_resp_command_seconds":
			for _, m := range f.GetMetric() {
				add(labelOf(m, "command"), m.GetHistogram())
			}
		case "ringkv_api_call_errors_total":
			for _, m := range f.GetMetric() {
				if code := labelOf(m, "code"); code != "not_found" && code != "failed_precondition" { // normal results
					failed[callOf(m)] += uint64(m.GetCounter().GetValue())
				}
			}
		case "ringkv_api_call_seconds":
			for _, m := range f.GetMetric() {
				add(callOf(m), m.GetHistogram())
			}
		}
	}
	for i := range out {
		out[i].Failed = failed[out[i].Name]
	}
	return out
}

// callOf returns the name of an HTTP or gRPC call, such as "http Get". Redis command names contain no space, so the two
// cannot collide.
func callOf(m *dto.Metric) string { return labelOf(m, "protocol") + " " + labelOf(m, "call") }

func labelOf(m *dto.Metric, name string) string {
	for _, l := range m.GetLabel() {
		if l.GetName() == name {
			return l.GetValue()
		}
	}
	return ""
}

// histogramOf converts cumulative Prometheus buckets to a Histogram.
func histogramOf(h *dto.Histogram) (t Histogram) {
	below, last := uint64(0), 0
	for _, b := range h.GetBucket() {
		if micros := b.GetUpperBound() * 1e6; micros < 1<<40 { // skip the +Inf bucket
			last = bits.Len64(uint64(micros+0.5) - 1) // the next power of two
			if n := b.GetCumulativeCount() - below; n > 0 {
				t.add(last, n)
			}
			below = b.GetCumulativeCount()
		}
	}
	if n := h.GetSampleCount() - below; n > 0 {
		t.add(last+1, n)
	}
	return t
}
