//go:build linux

package main

import (
	"context"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// The group that compares partition layouts, and its baseline.
const (
	layouts      = "layouts"
	onePartition = "one partition"
)

// measureLayouts compares two clusters of three nodes and three replicas: with 16 partitions, and with one.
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
	return r.compareClusters(ctx, newSampleSet(layouts), many, one, onePartition)
}
