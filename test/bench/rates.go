//go:build linux

package main

import (
	"context"
	"fmt"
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
	{redisLoad{"set", 50, 16, manyKeys, valueBytes}},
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
func (r *run) fillAndMeasure(ctx context.Context, c *sampleSet, system string, s server, workloads ...workload) error {
	defer s.stop()
	if err := r.fill(ctx, s); err != nil {
		return err
	}
	for _, w := range workloads {
		if err := r.measure(ctx, c, system, s, w); err != nil {
			return err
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
		if w.load.pipeline == 1 {
			c.addRow(r.results, comparison{Work: w.String() + p99Suffix, Unit: "ms", Peer: redisAlways}, w.String()+p99Suffix)
		}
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
	plainSet     = workload{name: "SET, 50 connections", connections: 50}
	pipelinedSet = workload{name: "SET, 50 connections, pipeline 16", connections: 50, pipeline: 16}
	plainGet     = workload{name: "GET, 50 connections", connections: 50, reads: true}
)

// measureThreeNodes compares three nodes with three-process clusters of etcd and Valkey, using the same Go load
// generator. Reads are linearizable.
func measureThreeNodes(ctx context.Context, r *run) error {
	c, round := newSampleSet("rf3"), 0
	parts := []func() error{
		func() error {
			s, err := r.startRingkv(ctx, 3, 3, 0)
			if err != nil {
				return err
			}
			return r.fillAndMeasure(ctx, c, ringkv, s, onBothPorts(round, plainSet, pipelinedSet, plainGet)...)
		},
		func() error {
			s, err := r.startEmptyRedis(ctx, "always")
			if err != nil {
				return err
			}
			return r.fillAndMeasure(ctx, c, redisAlways, s, pipelinedSet)
		},
	}
	if r.etcd != "" {
		parts = append(parts, func() error {
			s, err := r.startEmptyEtcd(ctx)
			if err != nil {
				return err
			}
			return r.fillAndMeasure(ctx, c, etcdCluster, s, plainSet, plainGet)
		})
	}
	if r.valkey != "" {
		parts = append(parts, func() error {
			s, err := r.startEmptyValkey(ctx)
			if err != nil {
				return err
			}
			return r.fillAndMeasure(ctx, c, valkeyReplicated, s, plainSet)
		})
	}
	for round = range r.rounds {
		if err := runRotated(round, parts...); err != nil {
			return err
		}
	}
	addRows := func(w workload, peer, note string) {
		for _, ours := range onBothPorts(0, w) {
			c.addRow(r.results, comparison{Work: ours.name, Unit: "/s", Peer: peer, Note: note}, w.name)
		}
	}
	addRows(plainSet, etcdCluster, "")
	c.addRow(r.results, comparison{Work: plainSet.name + p99Suffix, Unit: "ms", Peer: etcdCluster}, plainSet.name+p99Suffix)
	addRows(plainGet, etcdCluster, "")
	if r.valkey != "" {
		addRows(plainSet, valkeyReplicated, "")
	}
	addRows(pipelinedSet, redisAlways, "Redis is not replicated")
	return nil
}

// onBothPorts returns each workload for the standard port and for the cluster port. They take turns at going first.
func onBothPorts(round int, workloads ...workload) (both []workload) {
	for _, w := range workloads {
		routed := w
		routed.name += ", cluster port"
		routed.clusterPort = true
		if round%2 == 0 {
			both = append(both, w, routed)
		} else {
			both = append(both, routed, w)
		}
	}
	return both
}
