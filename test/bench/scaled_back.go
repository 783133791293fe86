//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// The group for a cluster that has grown and shrunk again, its baseline, and its extra row.
const (
	scaledBack = "scaled-back"
	neverGrown = "a cluster that never grew"
	mergeWork  = "From the removal of two nodes to the last merge"
)

// measureScaledBack compares a cluster that has gone from three nodes to five and back with one that has always had three.
func measureScaledBack(ctx context.Context, r *run) error {
	scaled, err := r.startCluster(ctx, "ringkv-scaled", localcluster.Options{Nodes: 3, ReplicationFactor: 3})
	if err != nil {
		return err
	}
	defer scaled.stop()
	if err := r.fill(ctx, scaled); err != nil {
		return err
	}
	merging, err := scaled.growAndShrink(ctx)
	if err != nil {
		return err
	}
	samples := newSampleSet(scaledBack)
	samples.record(ringkv, mergeWork, "s", merging.Seconds())
	samples.addRow(r.results, comparison{Work: mergeWork, Unit: "s"}, "")
	unchanged, err := r.startRingkv(ctx, 3, 3, 0)
	if err != nil {
		return err
	}
	defer unchanged.stop()
	return r.compareClusters(ctx, samples, scaled, unchanged, neverGrown)
}

// growAndShrink adds two nodes and removes them. It returns the time from the removal until one partition is left.
func (s *ringkvServer) growAndShrink(ctx context.Context) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, scaleTimeout)
	defer cancel()
	fmt.Println("  scaling to five nodes")
	if err := errors.Join(s.AddNode(localcluster.NewNode{Name: "n4"}), s.AddNode(localcluster.NewNode{Name: "n5"})); err != nil {
		return 0, err
	}
	if _, err := s.WaitFor(ctx, func(st *localcluster.Status) bool { return st.Ready() && partitionCount(st) > 1 }); err != nil {
		return 0, err
	}
	fmt.Println("  scaling to three nodes, and waiting for the partitions to merge")
	start := time.Now()
	if err := errors.Join(s.RemoveNode("n5"), s.RemoveNode("n4")); err != nil {
		return 0, err
	}
	_, err := s.WaitFor(ctx, func(st *localcluster.Status) bool { return st.Ready() && len(st.Nodes) == 3 && partitionCount(st) == 1 })
	return time.Since(start), err
}
