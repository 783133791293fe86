package main

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

// The names of the peers in the report.
const (
	redisAlways   = "Redis, appendfsync always"
	valkeyThree   = "Valkey, two replicas, WAITAOF 1 1"
	redisEverySec = "Redis, appendfsync everysec"
	etcdThree     = "etcd, three members"
)

// sampleSet collects the results of several systems for the same workloads.
type contest struct {
	group string
	// subject is the system that is compared with the others.
	subject string
	began   time.Time
	values  map[string]map[string][]float64 // by system and workload; one value per round
}

func newContest(group string) *contest {
	return &contest{group: group, subject: ringkv, began: time.Now(), values: map[string]map[string][]float64{}}
}

// record stores and prints one round's value.
func (c *contest) note(system, work, unit string, value float64) {
	if c.values[system] == nil {
		c.values[system] = map[string][]float64{}
	}
	c.values[system][work] = append(c.values[system][work], value)
	fmt.Printf("%5.0fs  %-28s %-52s %s\n", time.Since(c.began).Seconds(), system, work, quantity(value, unit))
}

// ringkv is the default subject.
const ringkv = "ringkv"

// addRow creates a row from the subject's values for a workload and the peer's values for theirWork.
func (c *contest) add(to *results, row comparison, theirWork string) {
	row.Group, row.Ours = cmp.Or(row.Group, c.group), c.values[c.subject][row.Work]
	if row.Peer != "" {
		row.Theirs = c.values[row.Peer][theirWork]
	}
	if len(row.Ours) > 0 {
		to.add(row)
	}
}

// runRotated calls all parts, starting with a different one in each round.
func inTurn(round int, parts ...func() error) error {
	for i := range parts {
		if err := parts[(round+i)%len(parts)](); err != nil {
			return err
		}
	}
	return nil
}

// workload is a throughput measurement that uses the Go load generator.
type rate struct {
	work        string
	connections int
	pipeline    int
	reads       bool
	asks        asked
}

// measure runs the load and records its throughput, p50 and p99. A failed command is an error, because it would make
// the throughput meaningless.
func (r *run) measure(ctx context.Context, c *contest, system string, s server, w rate) error {
	o := order(s.addresses(), w.connections)
	if ours, ok := s.(*ringkvServer); ok && w.asks != anyNode {
		ours.direct(&o, w.asks)
	}
	o.Pipeline, o.Duration, o.Warmup = max(w.pipeline, 1), r.time, r.time/4
	if w.reads {
		o.ReadFraction = 1
	}
	result, err := r.goLoad(ctx, s, o, false)
	if err != nil {
		return err
	}
	if result.Failed > 0 || result.Missing > 0 {
		return fmt.Errorf("%s, %s: %d failed, such as %v; %d keys missing", system, w.work, result.Failed, result.ErrorSamples, result.Missing)
	}
	latency := result.Writes.Latency
	if w.reads {
		latency = result.Reads.Latency
	}
	c.note(system, w.work, "/s", result.PerSecond)
	c.note(system, w.work+medianTime, "ms", latency.P50)
	c.note(system, w.work+slowest, "ms", latency.P99)
	return nil
}

// Suffixes of the workload names for latencies.
const (
	medianTime = ", p50"
	slowest    = ", p99"
)
