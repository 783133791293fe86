package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ringkv/ringkv/internal/ops/target"
)

const (
	// pollInterval is the time between observations while waiting for a change, and printInterval is the minimum time
	// between progress lines.
	awaitEvery = 500 * time.Millisecond
	sayEvery   = 2 * time.Second
	// maxUnreachable is how long the cluster may be unreachable during a wait. Draining a machine can also move an API
	// server.
	blindFor = time.Minute
)

// waiter waits for a requested change to complete.
type waiting struct {
	target target.Target
	out    io.Writer
	// cancelNote tells the user what continues if the wait is abandoned, such as "kv-1 still gets a new volume".
	goesOn string
}

// until polls the cluster until pending returns "", and returns the last observation. pending describes the remaining
// work, which is printed when it changes.
func (a *waiting) until(ctx context.Context, left func(*target.Observation) string) (*target.Observation, error) {
	var said string
	var at, blind time.Time
	for {
		o, err := a.target.Observe(ctx)
		switch {
		case ctx.Err() != nil:
			return nil, errors.New("stopped waiting: " + a.goesOn)
		case err != nil && blind.IsZero():
			blind = time.Now()
			fmt.Fprintln(a.out, "  cannot get the status right now:", err)
		case err != nil && time.Since(blind) > blindFor:
			return nil, fmt.Errorf("%w; %s", err, a.goesOn)
		case err == nil:
			blind = time.Time{}
			now := left(o)
			if now == "" {
				return o, nil
			}
			if err := unattended(o); err != nil {
				return nil, errRecorded(err)
			}
			if now != said && time.Since(at) >= sayEvery {
				fmt.Fprintln(a.out, " ", now)
				said, at = now, time.Now()
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(awaitEvery):
		}
	}
}
