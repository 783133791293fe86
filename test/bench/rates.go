//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// oneNodeWorkload is a workload measured with redis-benchmark.
type oneNodeWorkload struct{ load redisLoad }

func (w oneNodeWorkload) String() string {
	name := map[string]string{"set": "SET", "get": "GET"}[w.load.test]
	return fmt.Sprintf("%s, %d connections, pipeline %d", name, w.load.connections, w.load.pipeline)
}

// oneNodeWorkloads lists SETs first, so that the GETs find their keys.
var oneNodeWorkloads = []oneNodeWorkload{
	{redisLoad{"set", 50, 1, manyKeys, valueBytes}},
	{redisLoad{"set", 200, 1, manyKeys, valueBytes}},
	{redisLoad{"set", 50, 16, manyKeys, valueBytes}},
	{redisLoad{"set", 200, 16, manyKeys, valueBytes}},
	{redisLoad{"get", 50, 1, manyKeys, valueBytes}},
	{redisLoad{"get", 50, 16, manyKeys, valueBytes}},
}

// runOneNodeWorkloads measures all oneNodeWorkloads and stops the server.
func (r *run) runOneNodeWorkloads(ctx context.Context, c *sampleSet, system string, s server) error {
	defer s.stop()
	for _, w := range oneNodeWorkloads {
		rate, p99, err := w.load.benchmark(ctx, s.addresses()[0], r.time)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", system, w, err)
		}
		c.record(system, w.String(), "/s", rate)
		c.record(system, w.String()+p99Suffix, "ms", p99)
	}
	return nil
}

// fillAndMeasure fills the server, measures the workloads and stops it.
func (r *run) fillAndMeasure(ctx context.Context, c *sampleSet, system string, s server, workloads ...[]workload) error {
	defer s.stop()
	if err := r.fill(ctx, s); err != nil {
		return err
	}
	for _, some := range workloads {
		for _, w := range some {
			if err := r.measure(ctx, c, system, s, w); err != nil {
				return err
			}
		}
	}
	return nil
}

// measureOneNode compares one node with one redis-server, using redis-benchmark for both.
func measureOneNode(ctx context.Context, r *run) error {
	c := newSampleSet("rf1")
	redis := func(system, appendfsync string) func() error {
		return func() error {
			s, err := r.startEmptyRedis(ctx, appendfsync)
			if err != nil {
				return err
			}
			return r.runOneNodeWorkloads(ctx, c, system, s)
		}
	}
	for round := range r.rounds {
		err := runRotated(round, func() error {
			s, err := r.startRingkv(ctx, 1, 1, 0)
			if err != nil {
				return err
			}
			return r.runOneNodeWorkloads(ctx, c, ringkv, s)
		}, redis(redisAlways, "always"), redis(redisEverySec, "everysec"))
		if err != nil {
			return err
		}
	}
	for _, w := range oneNodeWorkloads {
		c.addRow(r.results, comparison{Work: w.String(), Unit: "/s", Peer: redisAlways}, w.String())
	}
	for _, w := range oneNodeWorkloads {
		c.addRow(r.results, comparison{Work: w.String() + p99Suffix, Unit: "ms", Peer: redisAlways}, w.String()+p99Suffix)
	}
	for _, w := range oneNodeWorkloads {
		if w.load.test == "set" {
			c.addRow(r.results, comparison{Work: w.String(), Unit: "/s", Peer: redisEverySec, Note: "Redis can lose 1 s of writes"}, w.String())
		}
	}
	return nil
}

// The workloads for three nodes with three replicas.
var (
	threeSets = []workload{
		{name: "SET, 50 connections", connections: 50},
		{name: "SET, 200 connections", connections: 200},
	}
	threeLeaderSets = []workload{
		{name: "SET, 50 connections, cluster port", connections: 50, routing: clusterPort},
		{name: "SET, 200 connections, cluster port", connections: 200, routing: clusterPort},
	}
	threeGets = []workload{
		{name: "GET, 50 connections", connections: 50, reads: true},
		{name: "GET, 200 connections", connections: 200, reads: true},
	}
	threeLeaderGets = []workload{
		{name: "GET, 50 connections, cluster port", connections: 50, reads: true, routing: clusterPort},
		{name: "GET, 200 connections, cluster port", connections: 200, reads: true, routing: clusterPort},
	}
	pipelinedSet       = workload{name: "SET, 50 connections, pipeline 16", connections: 50, pipeline: 16}
	pipelinedLeaderSet = workload{name: "SET, 50 connections, pipeline 16, cluster port", connections: 50, pipeline: 16, routing: clusterPort}

	// Corresponding workloads have the same index in both lists.
	toAnyNode = slices.Concat(threeSets, []workload{pipelinedSet}, threeGets)
	toLeaders = slices.Concat(threeLeaderSets, []workload{pipelinedLeaderSet}, threeLeaderGets)
)

// measureThreeNodes compares three nodes with three-process clusters of etcd and Valkey, using the same Go load
// generator. Reads are linearizable.
func measureThreeNodes(ctx context.Context, r *run) error {
	c, round := newSampleSet("rf3"), 0
	parts := []func() error{
		func() error { return r.compareWithBare(ctx, c, round) },
		func() error {
			s, err := r.startEmptyRedis(ctx, "always")
			if err != nil {
				return err
			}
			return r.fillAndMeasure(ctx, c, redisAlways, s, []workload{pipelinedSet})
		},
	}
	if r.etcd != "" {
		parts = append(parts, func() error {
			s, err := r.startEmptyEtcd(ctx)
			if err != nil {
				return err
			}
			return r.fillAndMeasure(ctx, c, etcdCluster, s, threeSets, threeGets)
		})
	}
	if r.valkey != "" {
		parts = append(parts, func() error {
			s, err := r.startEmptyValkey(ctx)
			if err != nil {
				return err
			}
			return r.fillAndMeasure(ctx, c, valkeyReplicated, s, threeSets)
		})
	}
	for round = range r.rounds {
		if err := runRotated(round, parts...); err != nil {
			return err
		}
	}
	for i, w := range threeSets {
		for _, ours := range []string{w.name, threeLeaderSets[i].name} {
			if r.valkey != "" {
				c.addRow(r.results, comparison{Work: ours, Unit: "/s", Peer: valkeyReplicated}, w.name)
			}
			c.addRow(r.results, comparison{Work: ours, Unit: "/s", Peer: etcdCluster}, w.name)
		}
		c.addRow(r.results, comparison{Work: w.name + p99Suffix, Unit: "ms", Peer: etcdCluster}, w.name+p99Suffix)
	}
	for i, w := range threeGets {
		c.addRow(r.results, comparison{Work: w.name, Unit: "/s", Peer: etcdCluster}, w.name)
		c.addRow(r.results, comparison{Work: threeLeaderGets[i].name, Unit: "/s", Peer: etcdCluster}, w.name)
	}
	for _, w := range []workload{pipelinedSet, pipelinedLeaderSet} {
		c.addRow(r.results, comparison{Work: w.name, Unit: "/s", Peer: redisAlways, Note: "Redis is not replicated"}, pipelinedSet.name)
	}
	for i, w := range toAnyNode {
		for _, ours := range []string{w.name, toLeaders[i].name} {
			c.addRow(r.results, comparison{Group: nearLimit, Work: ours, Unit: "/s", Peer: minimalServer}, w.name)
		}
	}
	return nil
}

// compareWithBare measures each workload on ringkv directly before and after the minimal server, because the speed of a
// shared machine varies by more than the two differ. Both run throughout, and one is idle.
func (r *run) compareWithBare(ctx context.Context, c *sampleSet, round int) error {
	nodes, err := r.startRingkv(ctx, 3, 3, 0)
	if err != nil {
		return err
	}
	defer nodes.stop()
	bare, err := r.startBare(ctx, 3)
	if err != nil {
		return err
	}
	defer bare.stop()
	if err := errors.Join(r.fill(ctx, nodes), r.fill(ctx, bare)); err != nil {
		return err
	}
	for i, w := range toAnyNode {
		first, last := w, toLeaders[i]
		if round%2 == 1 {
			first, last = last, first
		}
		if err := r.measure(ctx, c, ringkv, nodes, first); err != nil {
			return err
		}
		if err := r.measure(ctx, c, minimalServer, bare, w); err != nil {
			return err
		}
		if err := r.measure(ctx, c, ringkv, nodes, last); err != nil {
			return err
		}
	}
	return nil
}

// nearLimit is the group that compares three nodes with the minimal server. measureThreeNodes measures it.
const nearLimit = "limit3"

// The group that measures the machine's upper bound, and the name of the minimal server: see bareCommand.
const (
	limits        = "limits"
	minimalServer = "minimal server"
)

// measureLimits compares the minimal server with the other stores.
func measureLimits(ctx context.Context, r *run) error {
	c := newSampleSet(limits)
	c.subject = minimalServer
	deep := pipelinedSet
	deep.name += ", three replicas" // oneNodeWorkloads has the same workload for one replica
	for round := range r.rounds {
		err := runRotated(round, func() error {
			s, err := r.startBare(ctx, 1)
			if err != nil {
				return err
			}
			return r.runOneNodeWorkloads(ctx, c, minimalServer, s)
		}, func() error {
			s, err := r.startEmptyRedis(ctx, "always")
			if err != nil {
				return err
			}
			return r.runOneNodeWorkloads(ctx, c, redisAlways, s)
		}, func() error {
			s, err := r.startBare(ctx, 3)
			if err != nil {
				return err
			}
			return r.fillAndMeasure(ctx, c, minimalServer, s, threeSets, threeGets, []workload{deep})
		}, func() error {
			s, err := r.startEmptyRedis(ctx, "always")
			if err != nil {
				return err
			}
			return r.fillAndMeasure(ctx, c, redisAlways, s, []workload{deep})
		}, func() error {
			if r.etcd == "" {
				return nil
			}
			s, err := r.startEmptyEtcd(ctx)
			if err != nil {
				return err
			}
			return r.fillAndMeasure(ctx, c, etcdCluster, s, threeSets, threeGets)
		}, func() error {
			s, err := r.startBare(ctx, 1)
			if err != nil {
				return err
			}
			t, err := r.startProxy(ctx, s)
			if err != nil {
				return err
			}
			defer t.stop()
			return r.compareForwarding(ctx, c, minimalServer, round, forwardedGets, t, s)
		})
		if err != nil {
			return err
		}
	}
	for _, w := range oneNodeWorkloads {
		c.addRow(r.results, comparison{Work: w.String(), Unit: "/s", Peer: redisAlways}, w.String())
	}
	for _, w := range append(slices.Clone(threeSets), threeGets...) {
		c.addRow(r.results, comparison{Work: w.name, Unit: "/s", Peer: etcdCluster, Note: "three replicas"}, w.name)
	}
	c.addRow(r.results, comparison{Work: deep.name, Unit: "/s", Peer: redisAlways, Note: "Redis is not replicated"}, deep.name)
	c.addForwarding(r.results, forwardedGets, "through another process")
	return nil
}

// The workloads that are sent to followers.
var (
	forwardedGets = []workload{
		{name: "GET, 1 connection", connections: 1, reads: true, routing: follower},
		{name: "GET, 16 connections", connections: 16, reads: true, routing: follower},
	}
	forwardedSets = []workload{
		{name: "SET, 1 connection", connections: 1, routing: follower},
		{name: "SET, 16 connections", connections: 16, routing: follower},
	}
)

// atLeader is the baseline without forwarding.
const atLeader = "sent to the leader"

// measureForwarding compares commands that are sent to a follower with commands that are sent to the leader.
func measureForwarding(ctx context.Context, r *run) error {
	c := newSampleSet("forward")
	workloads := slices.Concat(forwardedGets, forwardedSets)
	s, err := r.startRingkv(ctx, 3, 3, 0)
	if err != nil {
		return err
	}
	defer s.stop()
	if err := r.fill(ctx, s); err != nil {
		return err
	}
	for round := range r.rounds {
		if err := r.compareForwarding(ctx, c, ringkv, round, workloads, s, s); err != nil {
			return err
		}
	}
	c.addForwarding(r.results, workloads, "")
	return nil
}

// compareForwarding measures workloads at a server that forwards them, and at the leader.
func (r *run) compareForwarding(
	ctx context.Context, c *sampleSet, system string, round int, workloads []workload, wrong, right server,
) error {
	for _, w := range workloads {
		direct := w
		direct.routing = leader
		err := runRotated(round,
			func() error { return r.measure(ctx, c, system, wrong, w) },
			func() error { return r.measure(ctx, c, atLeader, right, direct) })
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *sampleSet) addForwarding(to *results, workloads []workload, note string) {
	for _, w := range workloads {
		s.addRow(to, comparison{Work: w.name + p50Suffix, Unit: "ms", Peer: atLeader, Note: note}, w.name+p50Suffix)
	}
}
