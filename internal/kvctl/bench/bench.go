package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

// recorderShards is the number of recorders that connections share. A single one would be a contended lock, and one per
// connection would use too much memory.
const recorderShards = 8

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
	missing := o.Keys
	for missing > 0 {
		before := o.Keys - missing
		r, err := Run(ctx, o, func(s Second) {
			if before += int(s.Writes); o.Progress != nil {
				o.Progress(before)
			}
		})
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if r.Failed > 0 {
			return fmt.Errorf("%d of %d keys could not be %s: %s", r.Failed, o.Keys, done, r.firstError())
		}
		missing -= int(r.Operations)
	}
	return nil
}

// Run runs a benchmark. If progress is not nil, it is called with the results of each second. Canceling ctx ends the
// benchmark early without an error.
func Run(ctx context.Context, o Options, progress func(Second)) (*Result, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	if err := checkReachable(ctx, &o); err != nil {
		return nil, err
	}
	var z *zipf
	if o.Distribution == Zipf {
		z = newZipf(uint64(o.Keys), o.Skew)
	}
	run := &run{options: o, progress: progress}
	for range min(recorderShards, o.Connections) {
		run.recorders = append(run.recorders, newRecorder(o.Warmup))
	}
	var left *atomic.Int64
	if o.Count > 0 {
		left = new(atomic.Int64)
		left.Store(int64(o.Count))
	}
	if o.Duration > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, o.Warmup+o.Duration)
		defer cancel()
	}
	var routes *respcluster.Routes
	if o.ClusterMode {
		var err error
		if routes, err = respcluster.NewRoutes(ctx,
			respcluster.Options{Addresses: o.Addresses, Reach: o.Reach, Login: o.Login, Timeout: o.Timeout}); err != nil {
			return nil, err
		}
	}
	values, next := randomValues(&o), new(atomic.Uint64)
	run.start = time.Now()
	var all sync.WaitGroup
	for i := range o.Connections {
		w := &worker{
			options: &run.options, addressIndex: i, address: o.Addresses[i%len(o.Addresses)], routes: routes, keys: newKeyChooser(&o, z, next, i),
			schedule: newSchedule(&o, i),
			recorder: run.recorders[i%len(run.recorders)], start: run.start, remaining: left, values: values,
		}
		run.workers = append(run.workers, w)
		all.Go(func() { w.run(ctx) })
	}
	done := make(chan struct{})
	go func() {
		all.Wait()
		close(done)
	}()
	run.watch(done)
	return run.result(), nil
}

// ErrUnreachable means that no server accepts a connection.
var ErrUnreachable = errors.New("no server can be reached")

// checkReachable returns ErrUnreachable if no address accepts a connection.
func checkReachable(ctx context.Context, o *Options) error {
	var errs []error
	for _, a := range o.Addresses {
		conn, err := o.probe(ctx, a)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		_ = conn.Close() // only a probe
	}
	if len(errs) == len(o.Addresses) {
		return fmt.Errorf("%w: %w", ErrUnreachable, errors.Join(errs...))
	}
	return nil
}

// probe connects to a server, with Dial if it is set.
func (o *Options) probe(ctx context.Context, address string) (io.Closer, error) {
	if o.Dial != nil {
		return o.Dial(ctx, address)
	}
	return respclient.DialAs(ctx, address, o.Login)
}

// run is a benchmark in progress.
type run struct {
	options   Options
	progress  func(Second)
	recorders []*recorder
	workers   []*worker
	start     time.Time
	elapsed   time.Duration
	seconds   []Second
}

// tickSlack is the tolerance for ticker jitter.
const tickSlack = 100 * time.Millisecond

// watch collects per-second results until done is closed.
func (r *run) watch(done <-chan struct{}) {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	last := r.options.Warmup
	for over := false; !over; {
		select {
		case <-done:
			over = true
		case <-ticker.C:
		}
		now := time.Since(r.start)
		r.elapsed = now
		if !over && now <= last+tickSlack {
			continue // still warming up; any samples count toward the next second
		}
		r.collect(last, now)
		last = now
	}
}

func (r *run) collect(from, to time.Duration) {
	both := newHistograms()
	for _, rec := range r.recorders {
		rec.tick(both)
	}
	s := Second{At: to.Seconds(), Reads: uint64(both[Read].TotalCount()), Writes: uint64(both[Write].TotalCount())}
	// A very short final interval would give a misleading rate.
	s.PerSecond = float64(s.Reads+s.Writes) / max((to-from).Seconds(), 0.25)
	both[Read].Merge(both[Write])
	s.Latency = latencyOf(both[Read])
	if s.Reads+s.Writes == 0 && to-from < tickSlack {
		return // nothing after the last tick
	}
	r.seconds = append(r.seconds, s)
	if r.progress != nil {
		r.progress(s)
	}
}

func (r *run) result() *Result {
	t := newTotals()
	for _, rec := range r.recorders {
		rec.add(&t)
	}
	elapsed := max((r.elapsed - r.options.Warmup).Seconds(), 1e-9)
	out := &Result{
		Options: r.options, Started: r.start.Add(r.options.Warmup).UTC(), Seconds: elapsed, Missing: t.missed, Redirected: t.moved,
		Errors: t.failed, ErrorSamples: t.sample, Timeline: r.seconds,
		Reads: kindResult(t.histograms[Read]), Writes: kindResult(t.histograms[Write]),
	}
	out.Operations = out.Reads.Count + out.Writes.Count
	out.PerSecond = float64(out.Operations) / elapsed
	for _, n := range t.failed {
		out.Failed += n
	}
	for _, w := range r.workers { // all workers have exited
		out.LongestGap = max(out.LongestGap, millis(w.gap.longest.Microseconds()))
	}
	return out
}
