package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
)

// TestLeaderPausedDuringReadServesNoStaleData pauses a leader right after its lease check, for longer than the lease,
// while the other replicas elect a new leader and accept writes. Suspending the machine also stops its monotonic clock.
func TestLeaderPausedDuringReadServesNoStaleData(t *testing.T) {
	for _, kind := range []string{"stop in a read", "sleep in a read"} {
		t.Run(kind, func(t *testing.T) {
			c := Config{Seed: 1, Machines: 3, Partitions: 1, Replicas: 3, Duration: long.Pick(40*time.Second, 2*time.Minute)}
			for at := warmUp; at < c.Duration; at += 10 * time.Second {
				c.Faults = append(c.Faults, Fault{At: at, Kind: kind, For: 3 * time.Second})
			}
			r := Run(c)
			require.Nil(t, r.Failure, "%+v", r.Failure)
			require.Equal(t, len(c.Faults), r.Pauses, "every fault stopped a leader")
		})
	}
}
