package retry

import (
	"context"
	"iter"
	"time"

	"github.com/ringkv/ringkv/internal/tasks"
)

// Schedule says when an operation is attempted again. Unlike the attempts of a Policy, these never overlap and are never canceled, so
// they may write, and may share a connection.
type Schedule struct {
	// Delay is the pause after the first attempt. If MaxDelay is larger, the pause doubles until it reaches that.
	Delay, MaxDelay time.Duration
	// Timeout, if not 0, is the time after which an attempt that ends is the last one. It counts from the start of the first.
	Timeout time.Duration
}

// Attempt is one turn of a loop over Schedule.Attempts.
type Attempt struct {
	// Number counts from 0.
	Number int

	since time.Time // when the timeout began
}

// RestartTimeout records that the operation has made progress, so that the schedule's timeout counts from now.
func (a *Attempt) RestartTimeout() { a.since = time.Now() }

// Attempts yields at once, and then after each pause until the timeout has passed or ctx is done. The body of the loop leaves it after
// a success or a permanent error, so the code after the loop runs only to give up.
func (s Schedule) Attempts(ctx context.Context) iter.Seq[*Attempt] {
	return func(yield func(*Attempt) bool) {
		attempt := &Attempt{since: time.Now()}
		for delay := s.Delay; yield(attempt); attempt.Number++ {
			if s.Timeout > 0 && time.Since(attempt.since) > s.Timeout {
				return
			}
			if tasks.Sleep(ctx, delay) != nil {
				return
			}
			delay = min(2*delay, max(s.Delay, s.MaxDelay))
		}
	}
}
