//go:build linux

package main

import (
	"context"
	"errors"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// The group that compares partition layouts, and its baseline.
const (
	layouts      = "layouts"
	onePartition = "one partition"
)

// measureLayouts compares two clusters of three nodes and three replicas: with 16 partitions, and with one. Both run throughout
// and are measured in turn, because most machines vary from minute to minute.
func measureLayouts(ctx context.Context, r *run) error {
	many, err := r.startCluster(ctx, "ringkv-partitioned", localcluster.Options{Nodes: 3, ReplicationFactor: 3, Partitions: 16})
	if err != nil {
		return err
	}
	defer many.stop()
	one, err := r.startRingkv(ctx, 3, 3, 1)
	if err != nil {
		return err
	}
	defer one.stop()
	if err := errors.Join(r.fill(ctx, many), r.fill(ctx, one)); err != nil {
		return err
	}
	c := newSampleSet(layouts)
	for _, w := range []workload{plainSet, {name: "SET, 200 connections", connections: 200}, pipelinedSet, plainGet} {
		for round := range r.rounds {
			err := runRotated(round,
				func() error { return r.measure(ctx, c, ringkv, many, w) },
				func() error { return r.measure(ctx, c, onePartition, one, w) })
			if err != nil {
				return err
			}
		}
		c.addRow(r.results, comparison{Work: w.name, Unit: "/s", Peer: onePartition}, w.name)
	}
	return nil
}
