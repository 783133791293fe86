package load

import (
	"context"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

// checker chooses and checks the operations of one worker. It owns the keys whose number modulo the number of workers equals its index.
type checker struct {
	load    *Load
	index   int
	written atomic.Int64 // keys with a value

	// mu is held for the duration of an operation or pipeline, so that Verify sees no operation in flight. It guards
	// the fields below.
	mu        sync.Mutex
	registers []register // of the keys index, index+workers, ...
	history   history
	scratch   []byte   // reused for each read
	expected  []uint64 // likewise
}

func newChecker(l *Load, index int) *checker {
	count := (l.options.Keys - index + l.options.Workers - 1) / l.options.Workers
	return &checker{load: l, index: index, registers: make([]register, count), history: make(history)}
}

// assign makes cmd an operation on the i-th register.
func (c *checker) assign(cmd *loadgen.Command, kind loadgen.Kind, i int) {
	o := &c.load.options
	cmd.Kind, cmd.Number = kind, c.index+i*o.Workers
	cmd.Key = loadgen.AppendKey(cmd.Key[:0], o.Prefix, keyDigits, cmd.Number)
}

func (c *checker) register(cmd *loadgen.Command) *register {
	return &c.registers[cmd.Number/c.load.options.Workers]
}

// sweep yields batches of the given size that have one operation for each register between them.
func (c *checker) sweep(w *loadgen.Worker, kind loadgen.Kind, size int) iter.Seq[[]*loadgen.Command] {
	return func(yield func([]*loadgen.Command) bool) {
		for next := 0; next < len(c.registers); next += size {
			batch := w.Batch(min(size, len(c.registers)-next))
			for i, cmd := range batch {
				c.assign(cmd, kind, next+i)
			}
			if !yield(batch) {
				return
			}
		}
	}
}

// fill writes every key once.
func (c *checker) fill(ctx context.Context, w *loadgen.Worker) {
	for batch := range c.sweep(w, loadgen.Write, c.load.options.FillPipeline) {
		if ctx.Err() != nil {
			return
		}
		c.do(ctx, w, batch)
	}
}

// run reads and writes until ctx ends.
func (c *checker) run(ctx context.Context, w *loadgen.Worker) {
	order := w.Random.Perm(len(c.registers))
	for batch := w.Next(ctx); batch != nil; batch = w.Next(ctx) {
		kind := w.NextKind()
		for i, cmd := range batch {
			// The first steps of a Fisher-Yates shuffle draw registers without repeating any.
			j := i + w.Random.IntN(len(order)-i)
			order[i], order[j] = order[j], order[i]
			c.assign(cmd, kind, order[i])
		}
		c.do(ctx, w, batch)
	}
}

// do performs operations of one kind on different registers, retrying until all succeed or ctx is done.
func (c *checker) do(ctx context.Context, w *loadgen.Worker, batch []*loadgen.Command) {
	c.mu.Lock()
	defer c.mu.Unlock()
	due := w.Elapsed() // the wait for Verify is not the server's latency
	for _, cmd := range batch {
		cmd.Due = due
	}
	recorder := c.load.recorder
	recorder.open(c.index, batch[0], time.Now())
	abandoned := w.Retry(ctx, batch, (*loadgen.Command).Failed, func(pending []*loadgen.Command) {
		for _, cmd := range pending {
			if cmd.Kind == loadgen.Write {
				cmd.Value = appendValue(cmd.Value[:0], cmd.Key, c.register(cmd).attempt(), c.load.options.ValueBytes)
			}
		}
		sent := time.Now()
		w.Send(ctx, pending)
		ended := time.Now()
		for _, cmd := range pending {
			c.apply(cmd, sent)
		}
		recorder.record(c.index, pending, ended)
	})
	if len(abandoned) > 0 {
		recorder.abandon(c.index, len(abandoned), time.Now())
	}
}

// apply updates the register with the outcome of an attempt.
func (c *checker) apply(cmd *loadgen.Command, sent time.Time) {
	if cmd.Kind == loadgen.Read {
		if cmd.Failed() {
			c.history.add(cmd, 0, sent)
		} else {
			c.load.recordViolation(c.observe(cmd, sent))
		}
		return
	}
	r := c.register(cmd)
	seq := r.attempted // a register has one attempt in flight
	c.history.add(cmd, seq, sent)
	switch cmd.Outcome {
	case loadgen.Succeeded:
		if r.current == 0 {
			c.written.Add(1)
		}
		r.happened(seq)
	case loadgen.Unknown:
		r.unknown(seq)
	}
}

// observe checks the result of a read. It returns nil if the value was expected.
func (c *checker) observe(read *loadgen.Command, sent time.Time) *Violation {
	r := c.register(read)
	c.expected = append(c.expected[:0], r.current)
	c.expected = append(c.expected, r.indeterminate...)
	seq, fault := c.checkRead(r, read)
	c.history.add(read, seq, sent)
	if fault == "" {
		return nil
	}
	found := "(none)"
	if !read.Missing {
		found = shorten(read.Found)
	}
	return &Violation{
		Fault:    fault,
		Key:      string(read.Key),
		Address:  read.Address,
		At:       time.Now(),
		Expected: slices.Clone(c.expected),
		Found:    found,
		History:  c.history.format(read.Number),
	}
}

// checkRead compares a read's reply with the register. It returns the value's sequence number (0 for no value) and the
// fault, if any.
func (c *checker) checkRead(r *register, read *loadgen.Command) (seq uint64, fault Fault) {
	if !read.Missing {
		var ok bool
		seq, ok, c.scratch = parseValue(read.Found, read.Key, c.load.options.ValueBytes, c.scratch)
		if !ok {
			return 0, FaultForeign
		}
	}
	return seq, r.observe(seq)
}
