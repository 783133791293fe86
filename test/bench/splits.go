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

// calmPieces is the number of load intervals that are measured before the first split and after the last.
const calmPieces = 4

// measureSplits splits the partition of three nodes with few keys, and with many.
func measureSplits(ctx context.Context, r *run) error {
	c := newContest(splits)
	for _, keys := range []int{keys, r.scaleKeys} {
		work := fmt.Sprintf("%g million keys", float64(keys)/1e6)
		for range r.rounds {
			if err := r.splitOnce(ctx, c, work, keys); err != nil {
				return err
			}
		}
		for _, what := range []string{waitP99, waitMost} {
			c.add(r.results, comparison{Work: work + what, Unit: "ms", Peer: unsplit}, work+what)
		}
	}
	return nil
}

func (r *run) splitOnce(ctx context.Context, c *contest, work string, keys int) error {
	s, err := r.startRingkv(ctx, 3, 3, 0)
	if err != nil {
		return err
	}
	defer s.stop()
	if err := r.fillSmall(ctx, s, work, keys); err != nil {
		return err
	}
	addresses, pieces := s.addresses(), 0
	before, err := r.waits(ctx, s, addresses, keys, func() bool { pieces++; return pieces == calmPieces })
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, scaleLimit)
	defer cancel()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	time.AfterFunc(time.Second, func() { // once the load has started
		if err := s.SetPartitions(splitInto); err != nil {
			fail(err)
		}
	})
	left := calmPieces // covers the first snapshots of the new partitions
	during, err := r.waits(ctx, s, addresses, keys, func() bool {
		if status := s.Status(ctx); partitionsOf(&status) >= splitInto {
			left--
		}
		return left == 0
	})
	if err != nil {
		return fmt.Errorf("while partitions split: %w", errors.Join(context.Cause(ctx), err))
	}
	for _, what := range []string{waitP99, waitMost} {
		c.note(ringkv, work+what, "ms", during[what])
		c.note(unsplit, work+what, "ms", before[what])
	}
	return nil
}
