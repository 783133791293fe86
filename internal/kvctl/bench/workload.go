package bench

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
	"github.com/ringkv/ringkv/internal/respclient"
)

// workload chooses and sends the commands of a benchmark. All workers share it.
type workload struct {
	options   *Options
	keys      *keyChooser
	values    []byte       // random bytes to take values from
	remaining atomic.Int64 // commands left to send, if there is a Count
}

func newWorkload(o *Options) *workload {
	l := &workload{options: o, keys: newKeyChooser(o), values: make([]byte, o.MaxValueBytes+4096)}
	l.remaining.Store(int64(o.Count))
	random := rand.New(rand.NewPCG(o.Seed, 0))
	for i := range l.values {
		l.values[i] = byte(random.Uint32())
	}
	return l
}

// run sends commands until ctx ends or none are left, and records those that are due after the warm-up. It returns the longest time
// without a successful reply.
func (l *workload) run(ctx context.Context, w *loadgen.Worker, r *recorder) time.Duration {
	silence := gap{from: l.options.Warmup}
	for {
		batch := w.Next(ctx)
		warm := 0
		for warm < len(batch) && batch[warm].Due < l.options.Warmup {
			warm++
		}
		batch = batch[:warm+l.claim(len(batch)-warm)]
		if len(batch) == 0 {
			break
		}
		for _, c := range batch {
			l.compose(w, c)
		}
		if !l.send(ctx, w, batch) && ctx.Err() != nil {
			break // the run is over; unanswered commands do not count
		}
		for _, c := range batch {
			if !c.Failed() {
				silence.observe(c.Ended)
			}
		}
		r.record(w.Index, batch[warm:])
	}
	silence.observe(w.Elapsed())
	return silence.longest
}

// gap tracks the longest interval without a successful reply.
type gap struct{ from, longest time.Duration }

// observe records a reply or the end of the run.
func (g *gap) observe(at time.Duration) {
	g.longest = max(g.longest, at-g.from)
	g.from = max(g.from, at)
}

// claim returns how many of n commands fit in the remaining count.
func (l *workload) claim(n int) int {
	if l.options.Count == 0 {
		return n
	}
	after := l.remaining.Add(-int64(n))
	return max(min(n, n+int(after)), 0)
}

func (l *workload) compose(w *loadgen.Worker, c *loadgen.Command) {
	o := l.options
	c.Key = loadgen.AppendKey(c.Key[:0], o.Prefix, keyDigits, int(l.keys.number(w.Random)))
	c.Kind, c.Value = w.NextKind(), nil
	switch {
	case o.erase:
		c.Kind = loadgen.Delete
	case c.Kind == loadgen.Write:
		n := o.MinValueBytes + w.Random.IntN(o.MaxValueBytes-o.MinValueBytes+1)
		from := w.Random.IntN(len(l.values) - n + 1)
		c.Value = l.values[from : from+n]
	}
}

// send sends the batch, with retries if the options ask for them. It returns false if a connection failed in the last attempt.
func (l *workload) send(ctx context.Context, w *loadgen.Worker, batch []*loadgen.Command) (healthy bool) {
	if l.options.retryTimeout == 0 {
		return w.Send(ctx, batch)
	}
	start := time.Now()
	again := func(c *loadgen.Command) bool { return isTransient(c.Err) && time.Since(start) < l.options.retryTimeout }
	w.Retry(ctx, batch, again, func(pending []*loadgen.Command) { healthy = w.Send(ctx, pending) })
	if slices.ContainsFunc(batch, (*loadgen.Command).Failed) {
		l.remaining.Store(0) // end the run, or every remaining key would time out in turn
	}
	return healthy
}

// isTransient reports whether err is a connection error or results from an election. The command may or may not have
// been executed.
func isTransient(err error) bool {
	if reply, ok := errors.AsType[respclient.ServerError](err); ok {
		return slices.Contains([]string{"CLUSTERDOWN", "LOADING", "UNKNOWNRESULT"}, reply.Prefix())
	}
	return err != nil
}
