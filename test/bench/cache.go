//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
)

const (
	cacheGroup = "cache"
	// withoutLimit is the baseline: a node that keeps all keys.
	withoutLimit = "no memory limit"
	// cacheTurnovers is how many times the size of the cache is written after it is full.
	cacheTurnovers = 5
)

// measureFullCache compares pipelined writes of new keys to a full cache with the same writes to a node without a memory limit, and
// measures the peak memory of the cache. redis-benchmark fails on an error reply.
func measureFullCache(ctx context.Context, r *run) error {
	const work = "SET of new keys, 50 connections, pipeline 16"
	c, peak := newSampleSet(cacheGroup), fmt.Sprintf("Peak resident memory with a limit of %d MiB", r.cacheMiB)
	load, keys := redisLoad{"set", 50, 16, math.MaxInt32, cacheValueBytes}, r.cacheMiB<<20/cacheValueBytes
	measure := func(system string) error {
		s, err := r.startRingkv(ctx, 1, 1, 0)
		if err != nil {
			return err
		}
		defer s.stop()
		if system != withoutLimit {
			if err := r.makeCache(ctx, s, lfu); err != nil {
				return err
			}
		}
		_, _, err1 := load.count(ctx, s.addresses()[0], keys)
		rate, _, err2 := load.count(ctx, s.addresses()[0], cacheTurnovers*keys)
		bytes, err3 := statusBytes(s.nodes()[0].PID, "VmHWM")
		if err := errors.Join(err1, err2, err3); err != nil {
			return fmt.Errorf("%s: %w", system, err)
		}
		c.record(system, work, "/s", rate)
		c.record(system, peak, "MiB", float64(bytes>>20))
		return nil
	}
	for round := range r.rounds {
		if err := runRotated(round, func() error { return measure(ringkv) }, func() error { return measure(withoutLimit) }); err != nil {
			return err
		}
	}
	c.addRow(r.results, comparison{Work: work, Unit: "/s", Peer: withoutLimit}, work)
	c.addRow(r.results, comparison{Work: peak, Unit: "MiB", Worst: true}, "")
	return nil
}
