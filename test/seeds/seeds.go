// Package seeds chooses the seeds of randomized tests. A test gets a new seed in every run unless RINGKV_SEED is set.
package seeds

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// Pick returns the seed for a test and logs how to repeat it.
func Pick(t testing.TB) uint64 {
	t.Helper()
	seed := rand.Uint64()
	if text := os.Getenv("RINGKV_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("RINGKV_SEED must be a non-negative integer: %v", err)
		}
	}
	t.Logf("repeat with RINGKV_SEED=%d", seed)
	return seed
}

// Rand returns a generator that is seeded by Pick.
func Rand(t testing.TB) *rand.Rand {
	t.Helper()
	return rand.New(rand.NewPCG(Pick(t), 0))
}
