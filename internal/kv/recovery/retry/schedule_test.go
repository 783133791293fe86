package retry_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

func TestAttemptsFollowTheirSchedule(t *testing.T) {
	const s = time.Second
	for name, test := range map[string]struct {
		schedule retry.Schedule
		deadline time.Duration        // of the context
		attempt  func(*retry.Attempt) // may be nil
		want     []time.Duration      // when the attempts start
	}{
		"until the timeout": {
			schedule: retry.Schedule{Delay: 2 * s, Timeout: 5 * s}, deadline: never, want: []time.Duration{0, 2 * s, 4 * s, 6 * s},
		},
		"doubling until the context ends": {
			schedule: retry.Schedule{Delay: s, MaxDelay: 3 * s}, deadline: 10 * s, want: []time.Duration{0, s, 3 * s, 6 * s, 9 * s},
		},
		"once if the context has ended": {schedule: retry.Schedule{Delay: s}, want: []time.Duration{0}},
		"once if the attempt outlasts the timeout": {
			schedule: retry.Schedule{Delay: s, Timeout: 5 * s}, deadline: never, want: []time.Duration{0},
			attempt: func(*retry.Attempt) { time.Sleep(time.Minute) },
		},
		"longer after progress": {
			schedule: retry.Schedule{Delay: 2 * s, Timeout: 3 * s}, deadline: never, want: []time.Duration{0, 2 * s, 4 * s, 6 * s},
			attempt: func(a *retry.Attempt) {
				if a.Number == 1 {
					a.RestartTimeout()
				}
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), test.deadline)
				defer cancel()
				var got []time.Duration
				start := time.Now()
				for attempt := range test.schedule.Attempts(ctx) {
					got = append(got, time.Since(start))
					if test.attempt != nil {
						test.attempt(attempt)
					}
				}
				require.Equal(t, test.want, got)
			})
		})
	}
}
