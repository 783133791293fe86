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
	// awaitEvery is the pause between two looks while a change is awaited, sayEvery
	// the shortest between two lines about it.
	awaitEvery = 500 * time.Millisecond
	sayEvery   = 2 * time.Second
	// blindFor is how long the way to the cluster may be closed while a change is
	// awaited: it is when machines are emptied that API servers move, too.
	blindFor = time.Minute
)

// waiting is how a command awaits what it asked for.
type waiting struct {
	target target.Target
	out    io.Writer
	// goesOn says what happens even if nobody awaits it, for Ctrl-C: "kv-1 gets its
	// new volume all the same".
	goesOn string
}

// until looks again and again until left is empty: it is what the observation still
// lacks, and is printed when it changes. The result is the last observation.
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
