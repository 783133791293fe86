package clients

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"time"
)

// Outages measures the periods in which clients were waiting but no operation of a kind succeeded on a partition. An
// outage runs from the last success, or the first call after it, to the next success. One client stuck on a paused node
// while others succeed is not an outage, and neither is an idle period.
type Outages struct {
	mu      sync.Mutex
	samples map[outageKey][]sample // guarded by mu
	faults  []interval             // guarded by mu
}

type outageKey struct {
	kind      string
	partition uint32
}

type sample struct {
	call, ret time.Duration
	ok        bool
}

// interval is the period during which a fault was active.
type interval struct {
	kind     string
	from, to time.Duration
}

// outage is a period without a successful operation of one kind on one partition.
type outage struct {
	kind      string
	partition uint32
	from, to  time.Duration
}

func (o outage) length() time.Duration { return o.to - o.from }

func (o *Outages) record(kind string, partition uint32, call, ret time.Duration, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.samples == nil {
		o.samples = map[outageKey][]sample{}
	}
	k := outageKey{kind, partition}
	o.samples[k] = append(o.samples[k], sample{call, ret, ok})
}

// RecordFault records the period during which a fault was active.
func (o *Outages) RecordFault(kind string, from, to time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.faults = append(o.faults, interval{kind, from, to})
}

// FaultCount returns the number of recorded faults of a kind.
func (o *Outages) FaultCount(kind string) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := 0
	for _, f := range o.faults {
		if f.kind == kind {
			n++
		}
	}
	return n
}

// find returns all outages.
func (o *Outages) find() []outage {
	o.mu.Lock()
	defer o.mu.Unlock()
	var found []outage
	for k, samples := range o.samples {
		found = append(found, outagesOf(k, samples)...)
	}
	return found
}

// idleGap is the time without calls after which an outage counts as over, because availability after the last failure
// is unknown.
const idleGap = 3 * time.Second

func outagesOf(k outageKey, samples []sample) []outage {
	slices.SortFunc(samples, func(a, b sample) int { return cmp.Compare(a.ret, b.ret) })
	// For each sample, the earliest call time among it and all samples that returned later.
	earliestCall := make([]time.Duration, len(samples))
	for i := len(samples) - 1; i >= 0; i-- {
		earliestCall[i] = samples[i].call
		if i+1 < len(samples) {
			earliestCall[i] = min(earliestCall[i], earliestCall[i+1])
		}
	}
	var found []outage
	const none = time.Duration(math.MaxInt64)
	succeeded, waiting := time.Duration(0), none // the last success; the first call since then
	for i, s := range samples {
		if waiting != none && earliestCall[i] > samples[i-1].ret+idleGap {
			found = append(found, outage{k.kind, k.partition, max(succeeded, waiting), samples[i-1].ret})
			waiting = none
		}
		waiting = min(waiting, s.call)
		if s.ok {
			found = append(found, outage{k.kind, k.partition, max(succeeded, waiting), s.ret})
			succeeded, waiting = s.ret, none
		}
	}
	if waiting != none {
		found = append(found, outage{k.kind, k.partition, max(succeeded, waiting), samples[len(samples)-1].ret})
	}
	return found
}

// faultGracePeriod is how long after its end a fault still counts as the cause of an outage.
const faultGracePeriod = 5 * time.Second

// longest returns the longest outage by fault kind and operation kind, counting outages during or shortly after the
// fault. The fault kind "" covers all outages.
func (o *Outages) longest() map[string]map[string]outage {
	result := map[string]map[string]outage{"": {}}
	for _, found := range o.find() {
		note := func(fault string) {
			if result[fault] == nil {
				result[fault] = map[string]outage{}
			}
			if found.length() > result[fault][found.kind].length() {
				result[fault][found.kind] = found
			}
		}
		note("")
		for _, f := range o.faults {
			if f.from <= found.to && found.from <= f.to+faultGracePeriod {
				note(f.kind)
			}
		}
	}
	return result
}
