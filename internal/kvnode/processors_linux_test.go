package kvnode

import (
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTargetProcs(t *testing.T) {
	for name, c := range map[string]struct {
		now, most  int
		used, idle float64
		want       int
	}{
		"idle":                    {now: 1, most: 4, used: 0.02, idle: 3.9, want: 4},
		"busy, one CPU is enough": {now: 2, most: 2, used: 0.7, idle: 0.6, want: 1},
		"slightly above one CPU":  {now: 2, most: 2, used: 1.15, idle: 0.1, want: 1},
		"two CPUs are needed":     {now: 2, most: 2, used: 1.5, idle: 0.1, want: 2},
		"one CPU is saturated, the other is idle":            {now: 1, most: 2, used: 0.98, idle: 0.9, want: 2},
		"one CPU is saturated, other processes use the rest": {now: 1, most: 2, used: 0.98, idle: 0.3, want: 1},
		"busy on one CPU":                {now: 1, most: 2, used: 0.8, idle: 0.9, want: 1},
		"large machine, heavy load":      {now: 2, most: 16, used: 1.99, idle: 13, want: 15},
		"many CPUs are almost saturated": {now: 8, most: 16, used: 7.6, idle: 8, want: 16},
		"capped at the limit":            {now: 3, most: 4, used: 3, idle: 60, want: 4},
		"large machine, light load":      {now: 16, most: 16, used: 5.1, idle: 10, want: 5},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.want, targetProcs(c.now, c.most, c.used, c.idle, countSaturated(0, c.now, c.used)))
		})
	}
}

func TestNodeRegainsItsShareOfABusyMachine(t *testing.T) {
	for _, share := range []float64{1, 3, 8} {
		procs, saturated, samples := 1, 0, map[int]int{}
		for range 100 {
			used := 0.97 * min(float64(procs), share)
			saturated = countSaturated(saturated, procs, used)
			procs = targetProcs(procs, 32, used, 0, saturated)
			samples[procs]++
		}
		require.Greater(t, samples[int(share)], 75, "samples by GOMAXPROCS: %v", samples)
	}
}

func TestCPUTimeIsMeasured(t *testing.T) {
	var machine machineCPU
	idle, err := machine.idle()
	require.NoError(t, err)
	require.Zero(t, idle, "the first sample is only a baseline")
	first, err := readProcessCPU()
	require.NoError(t, err)
	var last processCPU
	for last.used < first.used+0.05 { // this loop consumes the CPU time
		last, err = readProcessCPU()
		require.NoError(t, err)
		require.Less(t, last.at.Sub(first.at), time.Minute)
	}
	seconds, all := last.at.Sub(first.at).Seconds(), float64(runtime.NumCPU())
	require.LessOrEqual(t, last.used-first.used, seconds*all*1.1+0.05)
	idle, err = machine.idle()
	require.NoError(t, err)
	require.GreaterOrEqual(t, idle, 0.0)
	require.LessOrEqual(t, idle, all*1.1+0.05/seconds)
	require.Positive(t, machine.idleSeconds)
}
