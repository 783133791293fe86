package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// If the age were too low, a leader that started during the suspension would execute the write again.
func TestWriteAgeIncludesSuspension(t *testing.T) {
	for name, c := range map[string]struct{ slept, putBack, atLeast time.Duration }{
		"awake":                                 {atLeast: time.Second},
		"asleep":                                {slept: time.Minute, atLeast: time.Minute},
		"suspended, and the clock was set back": {slept: time.Minute, putBack: time.Hour, atLeast: time.Minute},
		"suspended, and the clock was set back by almost as much": {slept: time.Minute, putBack: 59 * time.Second, atLeast: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			clock, r := &manualClock{mono: time.Hour.Nanoseconds()}, &Request{}
			r.MarkForwarded(1, 7, clock)
			r.Forwarding.MarkLost(clock.mono)
			clock.mono += time.Second.Nanoseconds()
			clock.slept += (c.slept - c.putBack).Nanoseconds()
			r.MarkForwarded(2, 8, clock)
			require.GreaterOrEqual(t, time.Duration(r.Forwarding.Age), c.atLeast)
			require.Equal(t, c.slept == 0, time.Duration(r.Forwarding.Age) == time.Second)
		})
	}
}
