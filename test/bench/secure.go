//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

// withoutTLS is the baseline: the same cluster with a plain peer port.
const withoutTLS = "without TLS"

// measureSecure compares three nodes with and without peer TLS. Clients use neither TLS nor a password in either case.
// Both clusters run throughout and are measured in turn, because most machines vary more from minute to minute than the
// clusters differ.
func measureSecure(ctx context.Context, r *run) error {
	secure, err := r.startSecure(ctx)
	if err != nil {
		return err
	}
	defer secure.stop()
	open, err := r.startRingkv(ctx, 3, 3, 0)
	if err != nil {
		return err
	}
	defer open.stop()
	return r.compareClusters(ctx, newSampleSet("secure"), secure, open, withoutTLS)
}

// compareClusters measures the throughput and CPU time of two running clusters, alternating between them.
func (r *run) compareClusters(ctx context.Context, c *sampleSet, subject, baseline server, baselineName string) error {
	if err := errors.Join(r.fill(ctx, subject), r.fill(ctx, baseline)); err != nil {
		return err
	}
	for _, w := range slices.Concat(threeSets, []workload{pipelinedSet}, threeGets[:1]) {
		for round := range r.rounds {
			err := runRotated(round,
				func() error { return r.measureCost(ctx, c, ringkv, subject, w) },
				func() error { return r.measureCost(ctx, c, baselineName, baseline, w) })
			if err != nil {
				return err
			}
		}
		c.addRow(r.results, comparison{Work: w.name, Unit: "/s", Peer: baselineName}, w.name)
		c.addRow(r.results, comparison{Work: w.name + cpuSuffix, Unit: microseconds, Peer: baselineName}, w.name+cpuSuffix)
	}
	return nil
}

// cpuSuffix is the suffix for the CPU time per command, summed over all nodes. On a shared machine it is more reliable
// than throughput.
const (
	cpuSuffix    = ", CPU time per command"
	microseconds = "µs"
)

// measureCost is like measure, but also records the CPU time per command.
func (r *run) measureCost(ctx context.Context, c *sampleSet, system string, s server, w workload) error {
	before, err := totalCPUTime(s)
	if err != nil {
		return err
	}
	if err := r.measure(ctx, c, system, s, w); err != nil {
		return err
	}
	after, err := totalCPUTime(s)
	if err != nil {
		return err
	}
	rates := c.values[system][w.name]
	commands := rates[len(rates)-1] * (r.time + r.time/4).Seconds() // includes the warm-up
	c.record(system, w.name+cpuSuffix, microseconds, float64((after-before).Microseconds())/commands)
	return nil
}

// totalCPUTime returns the total CPU time of a store's processes.
func totalCPUTime(s server) (sum time.Duration, err error) {
	pids, err := s.pids()
	if err != nil {
		return 0, err
	}
	for _, pid := range pids {
		used, err := cpuTime(pid)
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}

// startSecure starts three nodes with peer TLS, and removes the password.
func (r *run) startSecure(ctx context.Context) (*ringkvServer, error) {
	s, err := r.startCluster(ctx, "ringkv-secure", localcluster.Options{Nodes: 3, ReplicationFactor: 3, Secure: true})
	if err != nil {
		return nil, err
	}
	if err := s.disableAuth(ctx); err != nil {
		s.stop()
		return nil, fmt.Errorf("remove the password: %w", err)
	}
	return s, nil
}

// disableAuth removes the cluster's password.
func (s *ringkvServer) disableAuth(ctx context.Context) error {
	password, err := os.ReadFile(filepath.Join(s.options.Dir, "secure", "password"))
	if err != nil {
		return err
	}
	conn, err := respclient.DialAs(ctx, s.addresses()[0], respclient.Login{Password: strings.TrimSpace(string(password))})
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Do(ctx, "CONFIG", "SET", "requirepass", "")
	return err
}
