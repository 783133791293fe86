//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/scaling"
)

// The scaling group estimates what clusters could do if each node had a machine of its own. Their capacity is the inverse of the busiest
// node's CPU time per command. It fills three tables.
const (
	scalingGroup   = "scaling"
	scalingSizes   = "scaling sizes"
	scalingLatency = "scaling latency"
)

// The baselines. The control shows what perfect scaling to nine nodes measures on this machine.
const (
	control       = "three clusters of three"
	valkeyCluster = "Valkey, cluster of nine, WAITAOF 1 1"
)

const (
	routedSet    = "SET, cluster port"
	failedSuffix = ", failed commands"
	scalingBase  = 3
	scaledNodes  = 9
)

var clusterSizes = []int{scalingBase, 4, 5, 6, scaledNodes}

func sizeName(nodes int) string { return fmt.Sprintf("%d nodes", nodes) }

// scalingRun is a run of the scaling group.
type scalingRun struct {
	*run
	samples *sampleSet
}

func measureScaling(ctx context.Context, r *run) error {
	s := &scalingRun{r, newSampleSet(scalingGroup)}
	parts := []func() error{func() error { return s.measureClusters(ctx, control, scaledNodes/scalingBase, scalingBase) }}
	for _, nodes := range clusterSizes {
		parts = append(parts, func() error { return s.measureClusters(ctx, sizeName(nodes), 1, nodes) })
	}
	if r.valkey != "" {
		parts = append(parts, func() error { return s.measureValkey(ctx) })
	}
	for round := range r.rounds {
		if err := runRotated(round, parts...); err != nil {
			return err
		}
	}
	for _, nodes := range []int{scalingBase, scaledNodes} {
		if err := s.measureLatency(ctx, nodes); err != nil {
			return fmt.Errorf("latency of %d nodes: %w", nodes, err)
		}
	}
	s.addRows()
	return nil
}

// startSingleThreaded starts a cluster whose nodes have one thread for Go code. With more, idle threads would spin, and that is CPU time.
func (s *scalingRun) startSingleThreaded(ctx context.Context, dirName string, o localcluster.Options) (*ringkvServer, error) {
	o.ReplicationFactor, o.NodeEnvironment = scalingBase, []string{"GOMAXPROCS=1"}
	return s.startCluster(ctx, dirName, o)
}

// measureClusters measures all workloads on a number of separate clusters.
func (s *scalingRun) measureClusters(ctx context.Context, system string, clusters, nodes int) error {
	var all fleet
	var clusterPorts []string
	for i := range clusters {
		c, err := s.startSingleThreaded(ctx, fmt.Sprint("scaling-", i), localcluster.Options{Nodes: nodes, KeyGroups: scaling.KeyGroups(nodes)})
		if err != nil {
			return err
		}
		defer c.stop()
		if err := storeKeys(ctx, c.addresses()[0]); err != nil {
			return fmt.Errorf("%s: %w", system, err)
		}
		for _, n := range c.nodes() {
			all.pids = append(all.pids, n.PID)
			all.addresses, clusterPorts = append(all.addresses, n.RESP), append(clusterPorts, n.Cluster)
		}
	}
	if err := all.measureIdle(ctx); err != nil {
		return err
	}
	for _, w := range scaling.Workloads {
		if err := s.record(ctx, system, w.Name, &all, plainClient(w)); err != nil {
			return err
		}
	}
	all.addresses = clusterPorts
	return s.record(ctx, system, routedSet, &all, routingClient(false))
}

func (s *scalingRun) measureValkey(ctx context.Context) error {
	c, err := s.startValkeyCluster(ctx, scaledNodes/scalingBase)
	if err != nil {
		return err
	}
	defer c.stop()
	var all fleet
	for _, server := range c.servers {
		all.pids, all.addresses = append(all.pids, server.pid()), append(all.addresses, server.address)
	}
	if err := all.measureIdle(ctx); err != nil {
		return err
	}
	return s.record(ctx, valkeyCluster, routedSet, &all, routingClient(true))
}

func (s *scalingRun) record(ctx context.Context, system, work string, f *fleet, dial dialClient) error {
	u, err := f.measure(ctx, dial, s.time)
	if err != nil {
		return fmt.Errorf("%s, %s: %w", system, work, err)
	}
	s.samples.record(system, work, "/s", float64(time.Second)/float64(u.busiest))
	if s.samples.add(system, work+failedSuffix, float64(u.failed)); u.failed > 0 {
		fmt.Printf("        %d commands failed, such as: %v\n", u.failed, u.failure)
	}
	return nil
}

func (s *scalingRun) addRows() {
	works := []string{routedSet}
	for _, w := range scaling.Workloads {
		works = append(works, w.Name)
	}
	base, largest := sizeName(scalingBase), sizeName(scaledNodes)
	add := func(row comparison, system, work string) {
		if row.Ours, row.Theirs = s.samples.values[system][work], s.samples.values[row.Peer][work]; len(row.Ours) > 0 {
			s.results.add(row)
		}
	}
	for _, work := range works {
		add(comparison{Group: scalingGroup, Work: work, Unit: "/s", Peer: control}, largest, work)
		if work == routedSet && s.valkey != "" {
			add(comparison{Group: scalingGroup, Work: work, Unit: "/s", Peer: valkeyCluster}, largest, work)
		}
		for _, nodes := range clusterSizes {
			system := sizeName(nodes)
			if nodes != scalingBase {
				add(comparison{Group: scalingSizes, Work: work + ", " + system, Unit: "/s", Peer: base}, system, work)
			}
			if failed := s.samples.values[system][work+failedSuffix]; slices.Max(failed) > 0 {
				add(comparison{Group: scalingGroup, Work: work + ", " + system + failedSuffix, Worst: true}, system, work+failedSuffix)
			}
		}
	}
	for _, work := range append(works, relayWork) {
		add(comparison{Group: scalingLatency, Work: work + p50Suffix, Unit: "ms", Peer: base}, largest, work+p50Suffix)
	}
}
