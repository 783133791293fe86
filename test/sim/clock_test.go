package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Each machine in turn has its clock set an hour ahead or behind, leads, restarts, and gets the right time back.
func TestOneWrongClockDatesNoEntry(t *testing.T) {
	const noJump, jump = 3600, 3599 // see the fault
	for _, direction := range []int{1, -1} {
		t.Run(fmt.Sprint(direction), func(t *testing.T) {
			c := Config{Seed: 1, Machines: 3, Partitions: 4, Replicas: 3, Duration: warmUp + 18*time.Second}
			for m := range c.Machines {
				at := warmUp + time.Duration(m)*6*time.Second
				c.Faults = append(c.Faults,
					Fault{At: at, Kind: "wall clock jump", Machine: m, N: noJump + direction*jump},
					Fault{At: at + time.Second, Kind: "kill", Machine: m, For: 100 * time.Millisecond},
					Fault{At: at + 3*time.Second, Kind: "kill", Machine: (m + 1) % c.Machines, For: time.Second},
					Fault{At: at + 5*time.Second, Kind: "wall clock jump", Machine: m, N: noJump - direction*jump})
			}
			r := Run(c)
			require.Nil(t, r.Failure, "%+v", r.Failure)
			require.Equal(t, len(c.Faults), r.Faults)
			require.Less(t, r.TimeError, 5*time.Second)
		})
	}
}
