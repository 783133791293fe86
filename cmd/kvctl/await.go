package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/tasks"
)

const (
	// pollInterval is the time between observations while waiting for a change, and printInterval is the minimum time
	// between progress lines.
	pollInterval  = 500 * time.Millisecond
	printInterval = 2 * time.Second
	// maxUnreachable is how long the cluster may be unreachable during a wait. Draining a machine can also move an API
	// server.
	maxUnreachable = time.Minute
)

// waiter waits for a requested change to complete.
type waiter struct {
	target target.Target
	out    io.Writer
	// cancelNote tells the user what continues if the wait is abandoned, such as "kv-1 still gets a new volume".
	cancelNote string
}

// until polls the cluster until pending returns "", and returns the last observation. pending describes the remaining
// work, which is printed when it changes.
func (w *waiter) until(ctx context.Context, pending func(*target.Observation) string) (*target.Observation, error) {
	var lastPrinted string
	var printedAt, unreachableSince time.Time
	for {
		o, err := w.target.Observe(ctx)
		switch {
		case ctx.Err() != nil:
			return nil, errors.New("stopped waiting: " + w.cancelNote)
		case err != nil && unreachableSince.IsZero():
			unreachableSince = time.Now()
			fmt.Fprintln(w.out, "  cannot get the status right now:", err)
		case err != nil && time.Since(unreachableSince) > maxUnreachable:
			return nil, fmt.Errorf("%w; %s", err, w.cancelNote)
		case err == nil:
			unreachableSince = time.Time{}
			status := pending(o)
			if status == "" {
				return o, nil
			}
			if err := staleError(o); err != nil {
				return nil, errRecorded(err)
			}
			if status != lastPrinted && time.Since(printedAt) >= printInterval {
				fmt.Fprintln(w.out, " ", status)
				lastPrinted, printedAt = status, time.Now()
			}
		}
		_ = tasks.Sleep(ctx, pollInterval) // the next iteration notices a cancellation
	}
}
