//go:build linux

package main

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestContextSwitchesAreCounted(t *testing.T) {
	own := []int{os.Getpid()}
	before, err := contextSwitches(own)
	require.NoError(t, err)
	require.Eventually(t, func() bool { // waiting causes context switches
		after, err := contextSwitches(own)
		return err == nil && after > before
	}, time.Minute, time.Millisecond)
	_, err = contextSwitches([]int{0})
	require.NoError(t, err, "an exited process is not an error")
}

func TestFormatQuantity(t *testing.T) {
	for want, c := range map[string]struct {
		value float64
		unit  string
	}{"5,421 ms": {5421.4, "ms"}, "1,000 ms": {999.7, "ms"}, "98.8 ms": {98.76, "ms"}, "1.28": {1.2799, ""}, "0.05 µs": {0.05, "µs"}} {
		require.Equal(t, want, formatQuantity(c.value, c.unit))
	}
}
