//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// splits is the group that splits partitions under load, without moving replicas.
const splits = "splits"

// splitInto is the final partition count, reached from one partition in four rounds of splits.
const splitInto = 16

// unsplit is the baseline: the same cluster before the splits.
const unsplit = "before the splits"

// baselineIntervals is the number of load intervals that are measured before the first split and after the last.
const baselineIntervals = 4

// measureSplits splits the partition of three nodes with few keys, and with many.
func measureSplits(ctx context.Context, r *run) error {
	c := newSampleSet(splits)
	for _, keys := range []int{keys, r.scaleKeys} {
		work := fmt.Sprintf("%g million keys", float64(keys)/1e6)
		for range r.rounds {
			if err := r.splitOnce(ctx, c, work, keys); err != nil {
				return err
			}
		}
		for _, what := range []string{worstP99Suffix, maxLatencySuffix} {
			c.addRow(r.results, comparison{Work: work + what, Unit: "ms", Peer: unsplit}, work+what)
		}
	}
	return nil
}

func (r *run) splitOnce(ctx context.Context, c *sampleSet, work string, keys int) error {
	s, err := r.startRingkv(ctx, 3, 3, 0)
	if err != nil {
		return err
	}
	defer s.stop()
	if err := r.fillSmall(ctx, s, work, keys); err != nil {
		return err
	}
	addresses, intervals := s.addresses(), 0
	before, err := r.worstLatencies(ctx, s, addresses, keys, func() bool { intervals++; return intervals == baselineIntervals })
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, scaleTimeout)
	defer cancel()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	time.AfterFunc(time.Second, func() { // once the load has started
		if err := s.SetPartitions(splitInto); err != nil {
			fail(err)
		}
	})
	left := baselineIntervals // covers the first snapshots of the new partitions
	during, err := r.worstLatencies(ctx, s, addresses, keys, func() bool {
		if status := s.Status(ctx); partitionCount(&status) >= splitInto {
			left--
		}
		return left == 0
	})
	if err != nil {
		return fmt.Errorf("while partitions split: %w", errors.Join(context.Cause(ctx), err))
	}
	for _, what := range []string{worstP99Suffix, maxLatencySuffix} {
		c.record(ringkv, work+what, "ms", during[what])
		c.record(unsplit, work+what, "ms", before[what])
	}
	return nil
}
