//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// The closed-loop load during faults. It has few clients, so that they do not delay each other.
const (
	faultConnections = 24
	faultDelay       = 700 * time.Millisecond // from the start of the load to the fault
	faultTime        = 3 * time.Second
	stopTime         = 1200 * time.Millisecond // ends before the stopped node restarts
	gracefulStops    = 9                       // a third of them with clients of the stopped node
	memberDown       = 500 * time.Millisecond  // matches the restart delay of ringkv
)

// underFault runs the load against addresses for d, and calls fault while it is running.
func (r *run) underFault(ctx context.Context, s server, addresses []string, d time.Duration, fault func() error) (*bench.Result, error) {
	o := loadOptions(addresses, faultConnections)
	o.ReadFraction, o.Duration = 0.5, d
	done := r.startLoad(ctx, s, o)
	time.Sleep(faultDelay)
	err := fault()
	out := <-done
	return out.result, cmp.Or(err, out.err)
}

// busiest returns the node that leads the most partitions.
func (s *ringkvServer) busiest() localcluster.Node {
	return slices.MaxFunc(s.nodes(), func(a, b localcluster.Node) int { return cmp.Compare(a.Leaders, b.Leaders) })
}

// measureKills kills ringkv's busiest node and etcd's leader with SIGKILL under load, and records the longest time that
// any client waited for a reply.
func measureKills(ctx context.Context, r *run) error {
	c := newSampleSet("kills")
	work := fmt.Sprintf("Longest pause seen by any of %d clients", faultConnections)
	kill := func(system string, s server, fault, awaitRecovery func() error) error {
		defer s.stop()
		if err := r.fill(ctx, s); err != nil {
			return err
		}
		for range r.kills {
			result, err := r.underFault(ctx, s, s.addresses(), faultTime, fault)
			if err != nil {
				return err
			}
			c.record(system, work, "ms", result.LongestGap)
			if err := awaitRecovery(); err != nil {
				return err
			}
		}
		return nil
	}
	s, err := r.startRingkv(ctx, 3, 3, 0)
	if err != nil {
		return err
	}
	err = kill(ringkv, s, func() error { return s.Kill(s.busiest().Name) }, func() error { return s.awaitReady(ctx) })
	if err != nil {
		return err
	}
	row := comparison{Work: work, Unit: "ms", Worst: true}
	if r.etcd != "" {
		row.Peer = etcdCluster
		s, err := r.startEmptyEtcd(ctx)
		if err != nil {
			return err
		}
		err = kill(etcdCluster, s, func() error { return s.killLeader(ctx) }, func() error { return s.awaitHealthy(ctx) })
		if err != nil {
			return err
		}
	}
	c.addRow(r.results, row, work)
	return nil
}

// killLeader kills the leader and restarts it after memberDown.
func (s *etcdServer) killLeader(ctx context.Context) error {
	leader, err := s.leader(ctx)
	if err != nil {
		return err
	}
	s.members[leader].kill()
	time.Sleep(memberDown)
	return s.startMember(leader)
}

// awaitHealthy waits until every member is healthy.
func (s *etcdServer) awaitHealthy(ctx context.Context) error {
	for i := range s.members {
		if err := await(ctx, func(ctx context.Context) error { return s.healthy(ctx, i) }); err != nil {
			return err
		}
	}
	return nil
}

// measureDrain sends SIGTERM to the busiest node, as Kubernetes does. That node's clients lose their connections and
// switch to another node; in Kubernetes, the Service would already route new connections elsewhere. Other clients
// should be unaffected.
func measureDrain(ctx context.Context, r *run) error {
	c := newSampleSet("drain")
	s, err := r.startRingkv(ctx, 3, 3, 0)
	if err != nil {
		return err
	}
	defer s.stop()
	if err := r.fill(ctx, s); err != nil {
		return err
	}
	for i := range gracefulStops {
		victim := s.busiest()
		others := slices.DeleteFunc(s.addresses(), func(a string) bool { return a == victim.RESP })
		work, addresses := shutdownOtherClients, others
		if i%3 == 2 {
			work, addresses = shutdownAllClients, s.addresses()
		}
		result, err := r.underFault(ctx, s, addresses, stopTime, func() error { return syscall.Kill(victim.PID, syscall.SIGTERM) })
		if err != nil {
			return err
		}
		back, err := r.underFault(ctx, s, others, faultTime, func() error { return s.awaitReady(ctx) })
		if err != nil {
			return err
		}
		baseline, err := r.underFault(ctx, s, others, stopTime, func() error { return nil })
		if err != nil {
			return err
		}
		c.record(ringkv, noRestart+longestGap, "ms", baseline.LongestGap)
		c.record(ringkv, rejoin+longestGap, "ms", back.LongestGap)
		c.record(ringkv, rejoin+failedCommands, countUnit, float64(back.Failed))
		c.record(ringkv, work+longestGap, "ms", result.LongestGap)
		c.record(ringkv, work+failedCommands, countUnit, float64(result.Failed))
		for word, n := range result.Errors {
			fmt.Printf("  %d %s: %s\n", n, word, result.ErrorSamples[word])
		}
	}
	c.addRow(r.results, comparison{Work: shutdownOtherClients + longestGap, Unit: "ms", Worst: true}, "")
	c.addRow(r.results, comparison{Work: shutdownOtherClients + failedCommands, Unit: countUnit, Worst: true}, "")
	for _, w := range []string{noRestart, rejoin, shutdownAllClients} {
		c.addRow(r.results, comparison{Work: w + longestGap, Unit: "ms", Worst: true}, "")
	}
	c.addRow(r.results, comparison{Work: rejoin + failedCommands, Unit: countUnit, Worst: true}, "")
	c.addRow(r.results, comparison{
		Work: shutdownAllClients + failedCommands, Unit: countUnit, Worst: true, Note: "on connections that the node closed",
	}, "")
	return nil
}

// The workloads of graceful restarts.
const (
	shutdownOtherClients = "Shutdown, clients of the other nodes"
	shutdownAllClients   = "Shutdown, clients of all nodes"
	rejoin               = "Rejoin"
	noRestart            = "No restart"
	longestGap           = ": longest pause"
	failedCommands       = ": failed commands"
	countUnit            = "" // a plain count
)
