//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// series is one line of a growth chart.
type series struct {
	Chart string  `json:"chart"` // Chart and Line identify the series
	Line  string  `json:"line"`
	X     string  `json:"x"` // the label of the x axis
	Unit  string  `json:"unit"`
	At    []point `json:"at"`
	// Commit is the ringkv commit that was measured.
	Commit string `json:"commit"`
}

type point struct {
	X float64 `json:"x"`
	Y float64 `json:"y"`
}

// recordPoint adds a point to a line. The first point of a run replaces the line.
func (r *run) recordPoint(chart, line, x, unit string, at point) {
	fmt.Printf("       %-12s %-20s %12.0f %-14s %s\n", chart, line, at.X, x, formatQuantity(at.Y, unit))
	all := &r.results.Series
	i := slices.IndexFunc(*all, func(s series) bool { return s.Chart == chart && s.Line == line })
	if i < 0 {
		i = len(*all)
		*all = append(*all, series{Chart: chart, Line: line})
	}
	s := &(*all)[i]
	if !r.startedSeries[chart+line] {
		r.startedSeries[chart+line] = true
		*s = series{Chart: chart, Line: line, X: x, Unit: unit, Commit: r.results.Machine.Commit}
	}
	s.At = append(s.At, at)
}

// measureGrowth measures throughput while varying one parameter at a time.
func measureGrowth(ctx context.Context, r *run) error {
	r.startedSeries = map[string]bool{}
	for _, grow := range []func(context.Context) error{r.varyKeys, r.varyValueSize, r.varyPartitions, r.varyConnections, r.varyNodes} {
		if err := grow(ctx); err != nil {
			return err
		}
	}
	return nil
}

// growthLoad describes the load for one point.
type growthLoad struct {
	connections, pipeline, keys, valueBytes int
}

// measurePoint writes all keys and adds one point each to the SET and GET lines of a chart. The warm-up is long enough
// to open all connections.
func (r *run) measurePoint(ctx context.Context, s server, chart, x string, at float64, g growthLoad) error {
	o := loadOptions(s.addresses(), g.connections)
	o.Keys, o.Pipeline, o.Timeout = g.keys, g.pipeline, 30*time.Second
	o.MinValueBytes, o.MaxValueBytes = g.valueBytes, g.valueBytes
	all := o
	all.Connections, all.Pipeline = 50, 1+15*min(1, 4096/g.valueBytes) // do not pipeline large values
	if err := r.write(ctx, s, all); err != nil {
		return err
	}
	o.Duration, o.Warmup = r.time, max(r.time/4, time.Duration(g.connections)*500*time.Microsecond)
	for _, line := range []string{"SET", "GET"} {
		if line == "GET" {
			o.ReadFraction = 1
		}
		result, err := r.runLoad(ctx, s, o, false)
		if err := checkLoad(result, err); err != nil {
			return fmt.Errorf("%s, %g %s, %s: %w", chart, at, x, line, err)
		}
		r.recordPoint(chart, line, x, "/s", point{at, result.PerSecond})
	}
	return nil
}

func (r *run) varyKeys(ctx context.Context) error {
	s, err := r.startRingkv(ctx, 1, 1, 0)
	if err != nil {
		return err
	}
	defer s.stop()
	for _, n := range []int{100_000, 300_000, 1_000_000, 3_000_000, 10_000_000} {
		if n > r.maxKeys {
			break
		}
		if err := r.measurePoint(ctx, s, "keys", "keys", float64(n), growthLoad{50, 16, n, smallValue}); err != nil {
			return err
		}
		bytes, err := bytesPerKey(s, n)
		if err != nil {
			return err
		}
		r.recordPoint("memory", "one node", "keys", perKey, point{float64(n), bytes})
	}
	return nil
}

// maxValueMemory bounds the memory that large values take in each replica.
const maxValueMemory = 256 << 20

func (r *run) varyValueSize(ctx context.Context) error {
	for _, size := range []int{16, 256, 4 << 10, 64 << 10, 1 << 20} {
		s, err := r.startRingkv(ctx, 3, 3, 0)
		if err != nil {
			return err
		}
		err = r.measurePoint(ctx, s, "values", "bytes a value", float64(size), growthLoad{50, 1, min(keys, maxValueMemory/size), size})
		s.stop()
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *run) varyPartitions(ctx context.Context) error {
	for _, n := range []int{1, 4, 16, 64, 256, 1024} {
		s, err := r.startRingkv(ctx, 3, 3, n)
		if err != nil {
			return err
		}
		err = r.measurePoint(ctx, s, "partitions", "partitions", float64(n), growthLoad{50, 16, keys, valueBytes})
		if err == nil {
			err = r.recordIdleCPU(s, n)
		}
		s.stop()
		if err != nil {
			return err
		}
	}
	return nil
}

// recordIdleCPU records the CPU usage of the busiest node without load.
func (r *run) recordIdleCPU(s *ringkvServer, partitions int) error {
	used, err := idleCPU(s)
	if err != nil {
		return err
	}
	r.recordPoint("idle", "the busiest of three nodes", "partitions", percentCPU, point{float64(partitions), slices.Max(used)})
	return nil
}

func (r *run) varyConnections(ctx context.Context) error {
	s, err := r.startRingkv(ctx, 3, 3, 0)
	if err != nil {
		return err
	}
	defer s.stop()
	for _, n := range []int{10, 30, 100, 300, 1000, 3000, 10_000} {
		if err := r.measurePoint(ctx, s, "connections", "connections", float64(n), growthLoad{n, 1, keys, valueBytes}); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) varyNodes(ctx context.Context) error {
	for _, n := range []int{3, 6, 12, 30} {
		s, err := r.startRingkv(ctx, n, 3, 0)
		if err != nil {
			return err
		}
		err = r.measurePoint(ctx, s, "nodes", "nodes", float64(n), growthLoad{50, 1, keys, valueBytes})
		s.stop()
		if err != nil {
			return err
		}
	}
	return nil
}
