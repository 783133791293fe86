//go:build linux

package chaos

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// samplesOf returns synthetic samples for a soak test of 40 rounds.
func samplesOf(heap func(round int) float64) []usage {
	var samples []usage
	for i := range 40 {
		samples = append(samples, usage{
			at: time.Duration(i) * time.Minute, resident: 500 << 20, heap: heap(i), files: 200, goroutines: 600, disk: 1 << 30,
		})
	}
	return samples
}

func TestLeakCheckIgnoresWarmUp(t *testing.T) {
	_, problems := checkGrowth(samplesOf(func(round int) float64 { return float64(min(round, 8)) * (30 << 20) }))
	require.Empty(t, problems, "initial growth that levels off is not a leak")
	_, problems = checkGrowth(samplesOf(func(round int) float64 { return 100<<20 + float64(round%2)*(40<<20) }))
	require.Empty(t, problems, "fluctuation is not a leak")
	table, problems := checkGrowth(samplesOf(func(round int) float64 { return 100<<20 + float64(round)*(4<<20) }))
	require.Equal(t, []string{"heap goal grew from 146 to 242 MiB"}, problems)
	require.Contains(t, table, "| heap goal | 146 MiB | 242 MiB | 206 MiB |")
}

// measured is the usage after each round of a healthy eight-minute soak test on two busy cores.
var measured = []usage{
	{at: 46 * time.Second, resident: 148 << 20, heap: 81 << 20, files: 268, goroutines: 309, disk: 480 << 20},
	{at: 88 * time.Second, resident: 188 << 20, heap: 105 << 20, files: 276, goroutines: 322, disk: 480 << 20},
	{at: 132 * time.Second, resident: 210 << 20, heap: 142 << 20, files: 274, goroutines: 315, disk: 480 << 20},
	{at: 176 * time.Second, resident: 236 << 20, heap: 166 << 20, files: 278, goroutines: 313, disk: 480 << 20},
	{at: 219 * time.Second, resident: 252 << 20, heap: 165 << 20, files: 284, goroutines: 329, disk: 480 << 20},
	{at: 261 * time.Second, resident: 253 << 20, heap: 166 << 20, files: 285, goroutines: 335, disk: 480 << 20},
	{at: 302 * time.Second, resident: 256 << 20, heap: 167 << 20, files: 295, goroutines: 355, disk: 480 << 20},
	{at: 345 * time.Second, resident: 261 << 20, heap: 173 << 20, files: 284, goroutines: 336, disk: 480 << 20},
	{at: 387 * time.Second, resident: 270 << 20, heap: 180 << 20, files: 283, goroutines: 338, disk: 480 << 20},
	{at: 431 * time.Second, resident: 273 << 20, heap: 186 << 20, files: 289, goroutines: 346, disk: 480 << 20},
	{at: 473 * time.Second, resident: 281 << 20, heap: 184 << 20, files: 282, goroutines: 338, disk: 480 << 20},
	{at: 516 * time.Second, resident: 274 << 20, heap: 174 << 20, files: 283, goroutines: 333, disk: 480 << 20},
}

// halfAnHour extends measured to 40 rounds by repeating its second half, and applies leak to each sample.
func halfAnHour(leak func(u *usage, round float64)) []usage {
	var samples []usage
	settled := measured[len(measured)/2:]
	for round := range 40 {
		u := settled[round%len(settled)]
		if round < len(measured) {
			u = measured[round]
		}
		leak(&u, float64(round))
		samples = append(samples, u)
	}
	return samples
}

func TestLeakIsDetectedWithinHalfAnHour(t *testing.T) {
	_, problems := checkGrowth(measured)
	require.Empty(t, problems, "a short healthy run")
	_, problems = checkGrowth(halfAnHour(func(*usage, float64) {}))
	require.Empty(t, problems, "a healthy run")
	for what, leak := range map[string]func(u *usage, round float64){
		"resident memory": func(u *usage, round float64) { u.resident += round * nodes * 1.6 * (1 << 20) },
		// 1 KiB leaked by each of 3,000 operations; the heap goal is twice the live heap.
		"heap goal":  func(u *usage, round float64) { u.heap += round * 3000 * 2 * (1 << 10) },
		"open files": func(u *usage, round float64) { u.files += round * nodes },
		"goroutines": func(u *usage, round float64) { u.goroutines += round * nodes },
		// Every listing takes one more page every few minutes.
		"bucket requests": func(u *usage, round float64) { u.requests += 100 + round*5 },
		"disk":            func(u *usage, round float64) { u.disk += round * nodes * (4 << 20) },
	} {
		table, problems := checkGrowth(halfAnHour(leak))
		require.Len(t, problems, 1, "%s\n%s", what, table)
		require.Contains(t, problems[0], what+" grew from")
	}
}
