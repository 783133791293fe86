package loadgen

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/tasks"
)

// Run calls work for each worker concurrently. When a call returns, the connections of its worker are closed, and Run returns once all
// have. The options must pass Check.
func Run(o Options, work func(*Worker)) {
	start := time.Now()
	var all sync.WaitGroup
	for i := range o.Workers {
		all.Go(func() {
			w := &Worker{
				Index: i, Random: rand.New(rand.NewPCG(o.Seed, uint64(i)+1)),
				options: &o, start: start, schedule: newSchedule(&o, i), router: newRouter(&o, start, i),
			}
			defer w.router.close()
			work(w)
		})
	}
	all.Wait()
}

// Worker is one client. It belongs to one goroutine, which passes the same context to all of its methods.
type Worker struct {
	Index  int // from 0
	Random *rand.Rand

	options  *Options
	start    time.Time
	schedule *schedule
	router   *router
	failures int           // consecutive attempts with a failed connection
	delay    time.Duration // of the last backoff; 0 after a success

	// Reused for each batch.

	due               []time.Duration
	commands, pending []*Command
}

// Elapsed returns the time since the start of the run.
func (w *Worker) Elapsed() time.Duration { return time.Since(w.start) }

// NextKind draws Read or Write, according to Options.ReadFraction.
func (w *Worker) NextKind() Kind {
	if w.Random.Float64() < w.options.ReadFraction {
		return Read
	}
	return Write
}

// Batch returns n commands to fill in. Every batch reuses the same commands, with their buffers.
func (w *Worker) Batch(n int) []*Command {
	for len(w.commands) < n {
		w.commands = append(w.commands, new(Command))
	}
	return w.commands[:n]
}

// Next waits until commands are due, and returns a Batch with their due times. It returns nil once ctx is done.
func (w *Worker) Next(ctx context.Context) []*Command {
	if w.failures > 0 {
		w.backOff(ctx)
	}
	for ctx.Err() == nil {
		now := w.Elapsed()
		w.due = w.schedule.take(now, w.due[:0])
		if len(w.due) == 0 {
			_ = tasks.Sleep(ctx, w.schedule.next-now) // the loop checks ctx
			continue
		}
		batch := w.Batch(len(w.due))
		for i, c := range batch {
			c.Due = w.due[i]
		}
		return batch
	}
	return nil
}

// Send makes one attempt at the commands and fills in their results. It returns false if a connection failed.
func (w *Worker) Send(ctx context.Context, batch []*Command) bool {
	healthy := w.router.send(ctx, batch)
	if healthy {
		w.failures = 0
	} else {
		w.failures++
	}
	if slices.ContainsFunc(batch, func(c *Command) bool { return !c.Failed() }) {
		w.delay = 0
	}
	return healthy
}

// Retry calls attempt, which must Send its commands: first with the batch, and then with those for which again is true, until there are
// none. If ctx is done before that, it returns the commands that are left.
func (w *Worker) Retry(ctx context.Context, batch []*Command, again func(*Command) bool, attempt func([]*Command)) []*Command {
	w.pending = append(w.pending[:0], batch...)
	for {
		attempt(w.pending)
		w.pending = slices.DeleteFunc(w.pending, func(c *Command) bool { return !again(c) })
		if len(w.pending) == 0 {
			return nil
		}
		w.backOff(ctx)
		if ctx.Err() != nil {
			return w.pending
		}
	}
}

// backOff spaces attempts from 1 ms, doubling up to 50 ms, so that it adds little to the pauses being measured. After a failed
// connection, it waits only once every address has been tried.
func (w *Worker) backOff(ctx context.Context) {
	if w.failures%len(*w.options.Addresses.list.Load()) != 0 {
		return
	}
	w.delay = min(max(2*w.delay, time.Millisecond), 50*time.Millisecond)
	_ = tasks.Sleep(ctx, w.delay) // the callers check ctx
}
