//go:build linux

package main

import (
	"context"
	"fmt"
	"time"
)

// The names of the peers in the report.
const (
	redisAlways      = "Redis, appendfsync always"
	valkeyReplicated = "Valkey, two replicas, WAITAOF 1 1"
	redisEverySec    = "Redis, appendfsync everysec"
	etcdCluster      = "etcd, three members"
)

// sampleSet collects the results of several systems for the same workloads.
type sampleSet struct {
	group  string
	start  time.Time
	values map[string]map[string][]float64 // by system and workload; one value per round
}

func newSampleSet(group string) *sampleSet {
	return &sampleSet{group: group, start: time.Now(), values: map[string]map[string][]float64{}}
}

// add stores one round's value.
func (s *sampleSet) add(system, work string, value float64) {
	if s.values[system] == nil {
		s.values[system] = map[string][]float64{}
	}
	s.values[system][work] = append(s.values[system][work], value)
}

// record stores and prints one round's value.
func (s *sampleSet) record(system, work, unit string, value float64) {
	s.add(system, work, value)
	fmt.Printf("%5.0fs  %-28s %-52s %s\n", time.Since(s.start).Seconds(), system, work, formatQuantity(value, unit))
}

// ringkv is the system that is compared with the others.
const ringkv = "ringkv"

// addRow creates a row from ringkv's values for a workload and the peer's values for theirWork.
func (s *sampleSet) addRow(to *results, row comparison, theirWork string) {
	row.Group, row.Ours = s.group, s.values[ringkv][row.Work]
	if row.Peer != "" {
		row.Theirs = s.values[row.Peer][theirWork]
	}
	if len(row.Ours) > 0 {
		to.add(row)
	}
}

// runRotated calls all parts, starting with a different one in each round.
func runRotated(round int, parts ...func() error) error {
	for i := range parts {
		if err := parts[(round+i)%len(parts)](); err != nil {
			return err
		}
	}
	return nil
}

// workload is a throughput measurement that uses the Go load generator.
type workload struct {
	name        string
	connections int
	pipeline    int
	reads       bool
	clusterPort bool // send each command to its key's leader; only for ringkv
}

// measure runs the load and records its throughput and p99. A failed command is an error, because it would make
// the throughput meaningless.
func (r *run) measure(ctx context.Context, c *sampleSet, system string, s server, w workload) error {
	o := loadOptions(s.addresses(), w.connections)
	if w.clusterPort {
		o.ClusterMode = true
		o.Addresses = s.(*ringkvServer).clusterAddresses()
	}
	o.Pipeline, o.Duration, o.Warmup = max(w.pipeline, 1), r.time, r.time/4
	if w.reads {
		o.ReadFraction = 1
	}
	result, err := r.runLoad(ctx, s, o, false)
	if err != nil {
		return err
	}
	if result.Failed > 0 || result.Missing > 0 {
		return fmt.Errorf("%s, %s: %d failed, such as %v; %d keys missing", system, w.name, result.Failed, result.ErrorSamples, result.Missing)
	}
	latency := result.Writes.Latency
	if w.reads {
		latency = result.Reads.Latency
	}
	c.record(system, w.name, "/s", result.PerSecond)
	c.record(system, w.name+p99Suffix, "ms", latency.P99)
	return nil
}

// Suffixes of the workload names for latencies.
const (
	p50Suffix = ", p50"
	p99Suffix = ", p99"
)
