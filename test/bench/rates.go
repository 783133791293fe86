package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// oneNodeWorkload is a workload measured with redis-benchmark.
type oneNodeWork struct{ load redisLoad }

func (w oneNodeWork) String() string {
	name := map[string]string{"set": "SET", "get": "GET"}[w.load.test]
	return fmt.Sprintf("%s, %d connections, pipeline %d", name, w.load.connections, w.load.pipeline)
}

// oneNodeWorkloads lists SETs first, so that the GETs find their keys.
var oneNodeWorks = []oneNodeWork{
	{redisLoad{"set", 50, 1, manyKeys, valueBytes}},
	{redisLoad{"set", 200, 1, manyKeys, valueBytes}},
	{redisLoad{"set", 50, 16, manyKeys, valueBytes}},
	{redisLoad{"set", 200, 16, manyKeys, valueBytes}},
	{redisLoad{"get", 50, 1, manyKeys, valueBytes}},
	{redisLoad{"get", 50, 16, manyKeys, valueBytes}},
}

// runOneNodeWorkloads measures all oneNodeWorkloads and stops the server.
func (r *run) onOneNode(ctx context.Context, c *contest, system string, s server) error {
	defer s.stop()
	for _, w := range oneNodeWorks {
		rate, p99, err := w.load.benchmark(ctx, s.addresses()[0], r.time)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", system, w, err)
		}
		c.note(system, w.String(), "/s", rate)
		c.note(system, w.String()+slowest, "ms", p99)
	}
	return nil
}

// fillAndMeasure fills the server, measures the workloads and stops it.
func (r *run) onFilled(ctx context.Context, c *contest, system string, s server, works ...[]rate) error {
	defer s.stop()
	if err := r.fill(ctx, s); err != nil {
		return err
	}
	for _, some := range works {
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
	c := newContest("rf1")
	redis := func(system, appendfsync string) func() error {
		return func() error {
			s, err := r.startEmptyRedis(ctx, appendfsync)
			if err != nil {
				return err
			}
			return r.onOneNode(ctx, c, system, s)
		}
	}
	for round := range r.rounds {
		err := inTurn(round, func() error {
			s, err := r.startRingkv(ctx, 1, 1, 0)
			if err != nil {
				return err
			}
			return r.onOneNode(ctx, c, ringkv, s)
		}, redis(redisAlways, "always"), redis(redisEverySec, "everysec"))
		if err != nil {
			return err
		}
	}
	for _, w := range oneNodeWorks {
		c.add(r.results, comparison{Work: w.String(), Unit: "/s", Peer: redisAlways}, w.String())
	}
	for _, w := range oneNodeWorks {
		c.add(r.results, comparison{Work: w.String() + slowest, Unit: "ms", Peer: redisAlways}, w.String()+slowest)
	}
	for _, w := range oneNodeWorks {
		if w.load.test == "set" {
			c.add(r.results, comparison{Work: w.String(), Unit: "/s", Peer: redisEverySec, Note: "Redis can lose 1 s of writes"}, w.String())
		}
	}
	return nil
}

// The workloads for three nodes with three replicas.
var (
	threeSets = []rate{
		{work: "SET, 50 connections", connections: 50},
		{work: "SET, 200 connections", connections: 200},
	}
	threeLeaderSets = []rate{
		{work: "SET, 50 connections, cluster port", connections: 50, asks: clusterPort},
		{work: "SET, 200 connections, cluster port", connections: 200, asks: clusterPort},
	}
	threeGets = []rate{
		{work: "GET, 50 connections", connections: 50, reads: true},
		{work: "GET, 200 connections", connections: 200, reads: true},
	}
	threeLeaderGets = []rate{
		{work: "GET, 50 connections, cluster port", connections: 50, reads: true, asks: clusterPort},
		{work: "GET, 200 connections, cluster port", connections: 200, reads: true, asks: clusterPort},
	}
	deepSet       = rate{work: "SET, 50 connections, pipeline 16", connections: 50, pipeline: 16}
	deepLeaderSet = rate{work: "SET, 50 connections, pipeline 16, cluster port", connections: 50, pipeline: 16, asks: clusterPort}

	// Corresponding workloads have the same index in both lists.
	toAnyNode = slices.Concat(threeSets, []rate{deepSet}, threeGets)
	toLeaders = slices.Concat(threeLeaderSets, []rate{deepLeaderSet}, threeLeaderGets)
)

// measureThreeNodes compares three nodes with three-process clusters of etcd and Valkey, using the same Go load
// generator. Reads are linearizable.
func measureThreeNodes(ctx context.Context, r *run) error {
	c, round := newContest("rf3"), 0
	parts := []func() error{
		func() error { return r.besideBare(ctx, c, round) },
		func() error {
			s, err := r.startEmptyRedis(ctx, "always")
			if err != nil {
				return err
			}
			return r.onFilled(ctx, c, redisAlways, s, []rate{deepSet})
		},
	}
	if r.etcd != "" {
		parts = append(parts, func() error {
			s, err := r.startEmptyEtcd(ctx)
			if err != nil {
				return err
			}
			return r.onFilled(ctx, c, etcdThree, s, threeSets, threeGets)
		})
	}
	if r.valkey != "" {
		parts = append(parts, func() error {
			s, err := r.startEmptyValkey(ctx)
			if err != nil {
				return err
			}
			return r.onFilled(ctx, c, valkeyThree, s, threeSets)
		})
	}
	for round = range r.rounds {
		if err := inTurn(round, parts...); err != nil {
			return err
		}
	}
	for i, w := range threeSets {
		for _, ours := range []string{w.work, threeLeaderSets[i].work} {
			if r.valkey != "" {
				c.add(r.results, comparison{Work: ours, Unit: "/s", Peer: valkeyThree}, w.work)
			}
			c.add(r.results, comparison{Work: ours, Unit: "/s", Peer: etcdThree}, w.work)
		}
		c.add(r.results, comparison{Work: w.work + slowest, Unit: "ms", Peer: etcdThree}, w.work+slowest)
	}
	for i, w := range threeGets {
		c.add(r.results, comparison{Work: w.work, Unit: "/s", Peer: etcdThree}, w.work)
		c.add(r.results, comparison{Work: threeLeaderGets[i].work, Unit: "/s", Peer: etcdThree}, w.work)
	}
	for _, w := range []rate{deepSet, deepLeaderSet} {
		c.add(r.results, comparison{Work: w.work, Unit: "/s", Peer: redisAlways, Note: "Redis is not replicated"}, deepSet.work)
	}
	for i, w := range toAnyNode {
		for _, ours := range []string{w.work, toLeaders[i].work} {
			c.add(r.results, comparison{Group: nearLimit, Work: ours, Unit: "/s", Peer: systemCalls}, w.work)
		}
	}
	return nil
}

// compareWithBare measures each workload on ringkv directly before and after the minimal server, because the speed of a
// shared machine varies by more than the two differ. Both run throughout, and one is idle.
func (r *run) besideBare(ctx context.Context, c *contest, round int) error {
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
		if err := r.measure(ctx, c, systemCalls, bare, w); err != nil {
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
	limits      = "limits"
	systemCalls = "minimal server"
)

// measureLimits compares the minimal server with the other stores.
func measureLimits(ctx context.Context, r *run) error {
	c := newContest(limits)
	c.subject = systemCalls
	deep := deepSet
	deep.work += ", three replicas" // oneNodeWorks has the same workload for one replica
	for round := range r.rounds {
		err := inTurn(round, func() error {
			s, err := r.startBare(ctx, 1)
			if err != nil {
				return err
			}
			return r.onOneNode(ctx, c, systemCalls, s)
		}, func() error {
			s, err := r.startEmptyRedis(ctx, "always")
			if err != nil {
				return err
			}
			return r.onOneNode(ctx, c, redisAlways, s)
		}, func() error {
			s, err := r.startBare(ctx, 3)
			if err != nil {
				return err
			}
			return r.onFilled(ctx, c, systemCalls, s, threeSets, threeGets, []rate{deep})
		}, func() error {
			s, err := r.startEmptyRedis(ctx, "always")
			if err != nil {
				return err
			}
			return r.onFilled(ctx, c, redisAlways, s, []rate{deep})
		}, func() error {
			if r.etcd == "" {
				return nil
			}
			s, err := r.startEmptyEtcd(ctx)
			if err != nil {
				return err
			}
			return r.onFilled(ctx, c, etcdThree, s, threeSets, threeGets)
		}, func() error {
			s, err := r.startBare(ctx, 1)
			if err != nil {
				return err
			}
			t, err := r.startThrough(ctx, s)
			if err != nil {
				return err
			}
			defer t.stop()
			return r.compareForwarding(ctx, c, systemCalls, round, forwardedGets, t, s)
		})
		if err != nil {
			return err
		}
	}
	for _, w := range oneNodeWorks {
		c.add(r.results, comparison{Work: w.String(), Unit: "/s", Peer: redisAlways}, w.String())
	}
	for _, w := range append(slices.Clone(threeSets), threeGets...) {
		c.add(r.results, comparison{Work: w.work, Unit: "/s", Peer: etcdThree, Note: "three replicas"}, w.work)
	}
	c.add(r.results, comparison{Work: deep.work, Unit: "/s", Peer: redisAlways, Note: "Redis is not replicated"}, deep.work)
	c.addForwarding(r.results, forwardedGets, "through another process")
	return nil
}

// The workloads that are sent to followers.
var (
	forwardedGets = []rate{
		{work: "GET, 1 connection", connections: 1, reads: true, asks: wrongNode},
		{work: "GET, 16 connections", connections: 16, reads: true, asks: wrongNode},
	}
	forwardedSets = []rate{
		{work: "SET, 1 connection", connections: 1, asks: wrongNode},
		{work: "SET, 16 connections", connections: 16, asks: wrongNode},
	}
)

// atLeader is the baseline without forwarding.
const atLeader = "sent to the leader"

// measureForwarding compares commands that are sent to a follower with commands that are sent to the leader.
func measureForwarding(ctx context.Context, r *run) error {
	c := newContest("forward")
	works := slices.Concat(forwardedGets, forwardedSets)
	s, err := r.startRingkv(ctx, 3, 3, 0)
	if err != nil {
		return err
	}
	defer s.stop()
	if err := r.fill(ctx, s); err != nil {
		return err
	}
	for round := range r.rounds {
		if err := r.compareForwarding(ctx, c, ringkv, round, works, s, s); err != nil {
			return err
		}
	}
	c.addForwarding(r.results, works, "")
	return nil
}

// compareForwarding measures workloads at a server that forwards them, and at the leader.
func (r *run) compareForwarding(ctx context.Context, c *contest, system string, round int, works []rate, wrong, right server) error {
	for _, w := range works {
		direct := w
		direct.asks = leader
		err := inTurn(round,
			func() error { return r.measure(ctx, c, system, wrong, w) },
			func() error { return r.measure(ctx, c, atLeader, right, direct) })
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *contest) addForwarding(to *results, works []rate, note string) {
	for _, w := range works {
		c.add(to, comparison{Work: w.work + medianTime, Unit: "ms", Peer: atLeader, Note: note}, w.work+medianTime)
	}
}
