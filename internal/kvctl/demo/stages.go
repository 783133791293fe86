package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/load"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// demo is the state of one demo run. Its stages run sequentially.
type demo struct {
	Options
	cluster *localcluster.Cluster
	target  target.Target       // the same cluster, for its stored password
	clear   func()              // erases the progress line
	load    *load.Load          // set by fill
	status  localcluster.Status // as of the last stage
	report  report
}

// stage runs one stage with a timeout.
func (d *demo) stage(ctx context.Context, description string, stage func(context.Context) error) error {
	d.clear = d.ShowProgress(description)
	defer d.clear()
	ctx, cancel := context.WithTimeoutCause(ctx, d.StageTimeout, fmt.Errorf("timed out after %s", d.StageTimeout))
	defer cancel()
	err := stage(ctx)
	if err != nil && ctx.Err() != nil {
		err = errors.Join(append([]error{context.Cause(ctx)}, d.diagnostics()...)...)
	}
	return err
}

// diagnostics returns the known problems of the cluster and the load generator.
func (d *demo) diagnostics() (errs []error) {
	for _, b := range d.status.Blocked {
		errs = append(errs, errors.New(b))
	}
	for _, n := range d.status.Nodes {
		if n.Problem != "" {
			errs = append(errs, fmt.Errorf("%s, restarted %d times (%s): %s", n.Name, n.Restarts, cmp.Or(n.LastExit, "never exited"), n.Problem))
		}
	}
	if d.load != nil {
		if e := d.load.Stats().LastError; e != "" {
			errs = append(errs, fmt.Errorf("last error of the load generator: %s", e))
		}
	}
	return errs
}

// logf prints a line prefixed with the elapsed time.
func (d *demo) logf(format string, args ...any) {
	d.clear()
	fmt.Fprintf(d.Out, "%5.1fs  %s\n", time.Since(d.report.start).Seconds(), fmt.Sprintf(format, args...))
}

// wait blocks until a status observed after the call is ready and satisfies condition.
func (d *demo) wait(ctx context.Context, condition func(*localcluster.Status) bool) error {
	since := time.Now()
	d.cluster.Rebalance()
	var err error
	d.status, err = d.cluster.WaitFor(ctx, func(s *localcluster.Status) bool {
		return condition(s) && s.Ready() && s.ObservedAt.After(since)
	})
	return err
}

// noCondition makes wait require only that the cluster is ready.
func noCondition(*localcluster.Status) bool { return true }

func (d *demo) start(ctx context.Context) error {
	start := time.Now()
	if err := d.wait(ctx, noCondition); err != nil {
		return err
	}
	var where []string
	for _, n := range d.status.Nodes {
		where = append(where, n.Name+" on "+n.RESP)
	}
	d.logf("%s ready after %s: %s, %d replicas each", strings.Join(where, ", "),
		since(start), units.Plural(d.status.Partitions, "partition"), d.status.ReplicationFactor)
	return nil
}

func (d *demo) addresses() []string {
	var addresses []string
	for _, n := range d.status.Nodes {
		addresses = append(addresses, n.RESP)
	}
	return addresses
}

func (d *demo) fill(ctx context.Context) error {
	stored, err := d.target.Login(ctx)
	if err != nil {
		return err
	}
	d.load, err = load.New(load.Options{
		Login:        stored,
		Addresses:    d.addresses(),
		Keys:         d.Keys,
		Rate:         d.Rate,
		ReadFraction: 0.5,
		FillPipeline: 64,
	})
	if err != nil {
		return err
	}
	start := time.Now()
	if err := d.load.Fill(ctx); err != nil {
		return err
	}
	took := time.Since(start)
	d.logf("%d keys written and acknowledged in %s (%.0f per second)", d.load.Stats().Written, since(start),
		float64(d.Keys)/took.Seconds())
	return nil
}

// underLoad runs stage as a named phase of the load statistics and returns its longest pause, formatted for display.
func (d *demo) underLoad(name string, stage func() error) (pause string, err error) {
	d.load.Phase(name)
	d.report.phases = append(d.report.phases, name)
	if err := stage(); err != nil {
		return "", err
	}
	stats := d.load.Stats()
	return stats.Phase(name).LongestPause().Millis.Rounded(), nil
}

// rebalance runs a stage that changes the set of nodes, and prints what it has moved.
func (d *demo) rebalance(phase, outcome string, stage func() error) error {
	before, start := d.status, time.Now()
	pause, err := d.underLoad(phase, stage)
	if err != nil {
		return err
	}
	d.load.SetAddresses(d.addresses())
	d.logf("%s: %s in %s; longest pause %s", outcome, d.recordMoves(&before), since(start), pause)
	return nil
}

func (d *demo) grow(ctx context.Context) error {
	var names []string
	for i := range addedNodes {
		names = append(names, fmt.Sprintf("n%d", initialNodes+i+1))
	}
	return d.rebalance("while nodes were joining", strings.Join(names, " and ")+" added", func() error {
		for _, name := range names {
			if err := d.cluster.AddNode(localcluster.NewNode{Name: name}); err != nil {
				return err
			}
		}
		return d.wait(ctx, noCondition)
	})
}

func (d *demo) kill(ctx context.Context) error {
	victim := slices.MaxFunc(d.status.Nodes, func(a, b localcluster.Node) int { return cmp.Compare(a.Leaders, b.Leaders) })
	start := time.Now()
	pause, err := d.underLoad("while a node was down", func() error {
		if err := d.cluster.Kill(victim.Name); err != nil {
			return err
		}
		var err error
		d.status, err = d.cluster.WaitFor(ctx, func(s *localcluster.Status) bool {
			n := s.Node(victim.Name)
			return n != nil && n.Restarts > victim.Restarts && n.Up
		})
		if err != nil {
			return err
		}
		return d.wait(ctx, noCondition)
	})
	if err != nil {
		return err
	}
	d.logf("%s, leader of %s, killed with -9: restarted and fully recovered after %s; longest pause %s",
		victim.Name, units.Plural(victim.Leaders, "partition"), since(start), pause)
	return nil
}

func (d *demo) shrink(ctx context.Context) error {
	name := d.status.Nodes[0].Name
	return d.rebalance("while a node was leaving", name+" removed", func() error {
		if err := d.cluster.RemoveNode(name); err != nil {
			return err
		}
		return d.wait(ctx, func(s *localcluster.Status) bool { return s.Node(name) == nil })
	})
}

func (d *demo) verify(ctx context.Context) error {
	start := time.Now()
	v := d.load.Verify(ctx)
	d.report.final = load.NewReport(d.load.Stats(), v)
	if v.Read < v.Keys && ctx.Err() != nil {
		return errors.New(v.LastError)
	}
	d.logf("all keys verified in %s", since(start))
	return nil
}

// moveStats counts moved replicas and their keys.
type moveStats struct {
	partitions int
	keys       uint64
}

func (m moveStats) String() string {
	return fmt.Sprintf("%d replicas with %d keys moved", m.partitions, m.keys)
}

// recordMoves counts the replicas that have moved since before and adds them to the report.
func (d *demo) recordMoves(before *localcluster.Status) moveStats {
	held := make(map[cluster.NodeID]map[uint32]uint64)
	for _, n := range before.Nodes {
		held[n.ID] = n.ReplicaKeys
	}
	var m moveStats
	for _, n := range d.status.Nodes {
		for partition, keys := range n.ReplicaKeys {
			if _, had := held[n.ID][partition]; !had {
				m.partitions++
				m.keys += keys
			}
		}
	}
	d.report.moved.partitions += m.partitions
	d.report.moved.keys += m.keys
	return m
}

func since(t time.Time) string { return load.MillisOf(time.Since(t)).Rounded() }
