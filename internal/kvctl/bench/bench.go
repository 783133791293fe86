package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
)

// fillRetryTimeout is how long Fill retries a write.
const fillRetryTimeout = 30 * time.Second

// Fill writes every key once, so that later reads find values. Writes that fail or have an unknown outcome are retried
// with the same value. Fill gives up if a key cannot be written for 30 seconds.
func Fill(ctx context.Context, o Options) error { return writeAllKeys(ctx, o, "written") }

// Clean deletes every key that Fill and Run may have written, retrying as Fill does. It supports only Redis servers.
func Clean(ctx context.Context, o Options) error {
	o.erase = true
	return writeAllKeys(ctx, o, "deleted")
}

// writeAllKeys writes or deletes every key once. done is the verb for error messages.
func writeAllKeys(ctx context.Context, o Options, done string) error {
	o.ReadFraction, o.Rate, o.Distribution = 0, 0, Sequential
	o.Count, o.Duration, o.Warmup = uint64(o.Keys), 0, 0
	o.Connections, o.Pipeline, o.retryTimeout = min(o.Connections, o.Keys, 16), max(o.Pipeline, 16), fillRetryTimeout
	o.unordered = true
	keys := 0
	r, err := Run(ctx, o, func(s Second) {
		keys += int(s.Writes)
		if o.Progress != nil {
			o.Progress(keys)
		}
	})
	switch {
	case err != nil:
		return err
	case ctx.Err() != nil:
		return ctx.Err()
	case r.Failed > 0:
		return fmt.Errorf("%d of %d keys could not be %s: %s", r.Failed, o.Keys, done, r.firstError())
	}
	return nil
}

// ErrUnreachable means that no server accepts a connection.
var ErrUnreachable = errors.New("no server can be reached")

// Run runs a benchmark. If progress is not nil, it is called with the results of each second. Canceling ctx ends the
// benchmark early without an error.
func Run(ctx context.Context, o Options, progress func(Second)) (*Result, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	generator := o.generator()
	if err := loadgen.Probe(ctx, generator); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	if o.ClusterMode {
		routes, err := respcluster.NewRoutes(ctx, respcluster.Options{Addresses: o.Addresses, Reach: o.Reach, Login: o.Login, Timeout: o.Timeout})
		if err != nil {
			return nil, err
		}
		generator.Routes = routes
	}
	work := newWorkload(&o)
	recorder := newRecorder(o.Connections)
	if o.Duration > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, o.Warmup+o.Duration)
		defer cancel()
	}
	start := time.Now()
	gaps := make([]time.Duration, o.Connections)
	done := make(chan struct{})
	go func() {
		defer close(done)
		loadgen.Run(generator, func(w *loadgen.Worker) { gaps[w.Index] = work.run(ctx, w, recorder) })
	}()
	elapsed := recorder.watch(start, o.Warmup, done, progress)
	return recorder.result(o, start, elapsed, slices.Max(gaps)), nil
}
