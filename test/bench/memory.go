//go:build linux

package main

import (
	"context"
	"fmt"
	"time"
)

// smallValue is the value size in measurements that depend on the number of keys. Keys are 16 bytes long.
const smallValue = 64

// writeSmallKeys writes n keys.
func (r *run) writeSmallKeys(ctx context.Context, s server, n int) error {
	o := loadOptions(s.addresses(), 16)
	o.Keys, o.Pipeline, o.Timeout = n, 64, time.Minute
	o.MinValueBytes, o.MaxValueBytes = smallValue, smallValue
	_, err := r.runLoad(ctx, s, o, true)
	return err
}

// settleTime is the time allowed for background work before memory is measured.
const settleTime = 5 * time.Second

// bytesPerKey returns the resident memory of a single-process server, divided by the number of keys.
func bytesPerKey(s server, keys int) (float64, error) {
	time.Sleep(settleTime)
	pids, err := s.pids()
	if err != nil {
		return 0, err
	}
	bytes, err := residentBytes(pids[0])
	return float64(bytes) / float64(keys), err
}

// starters start one ringkv node and one redis-server. Redis syncs once per second here, which fills it faster and does
// not affect its memory.
func (r *run) starters(ctx context.Context) map[string]func() (server, error) {
	return map[string]func() (server, error){
		ringkv:        func() (server, error) { return r.startRingkv(ctx, 1, 1, 0) },
		redisEverySec: func() (server, error) { return r.startEmptyRedis(ctx, "everysec") },
	}
}

// measureMemory measures resident memory per key.
func measureMemory(ctx context.Context, r *run) error {
	c := newSampleSet("memory")
	workloads := map[int]string{}
	var sizes []int
	for _, n := range []int{1_000_000, r.maxKeys} {
		if n <= r.maxKeys && workloads[n] == "" {
			workloads[n], sizes = fmt.Sprintf("%g million keys, %d-byte values", float64(n)/1e6, smallValue), append(sizes, n)
		}
	}
	for system, start := range r.starters(ctx) {
		err := func() error {
			s, err := start()
			if err != nil {
				return err
			}
			defer s.stop()
			for _, n := range sizes {
				if err := r.writeSmallKeys(ctx, s, n); err != nil {
					return err
				}
				bytes, err := bytesPerKey(s, n)
				if err != nil {
					return err
				}
				c.record(system, workloads[n], perKey, bytes)
			}
			return nil
		}()
		if err != nil {
			return err
		}
	}
	for _, n := range sizes {
		c.addRow(r.results, comparison{Work: workloads[n], Unit: perKey, Peer: redisEverySec}, workloads[n])
	}
	return nil
}

const perKey = "bytes/key"

// measureRestart measures the time from the start of the process until it returns the last key that was written.
func measureRestart(ctx context.Context, r *run) error {
	c := newSampleSet("restart")
	work := fmt.Sprintf("%g million keys, %d-byte values", float64(r.restartKeys)/1e6, smallValue)
	last := fmt.Sprintf("key:%012d", r.restartKeys-1)
	for system, start := range r.starters(ctx) {
		err := func() error {
			s, err := start()
			if err != nil {
				return err
			}
			defer func() { s.stop() }()
			if err := r.writeSmallKeys(ctx, s, r.restartKeys); err != nil {
				return err
			}
			for range r.rounds {
				s.stop()
				startTime := time.Now()
				if s, err = r.restart(s); err != nil {
					return err
				}
				address := s.addresses()[0]
				if err := await(ctx, func(ctx context.Context) error { return checkHasKey(ctx, address, last) }); err != nil {
					return err
				}
				c.record(system, work, "s", time.Since(startTime).Seconds())
			}
			return nil
		}()
		if err != nil {
			return err
		}
	}
	c.addRow(r.results, comparison{Work: work, Unit: "s", Peer: redisEverySec}, work)
	return nil
}

// restart starts a stopped store with its existing data.
func (r *run) restart(s server) (server, error) {
	if ours, ok := s.(*ringkvServer); ok {
		return ours, ours.start()
	}
	return startRedis(r.redis, s.(*redisServer).cmd.Dir, "everysec")
}
