package load

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/tasks"
)

// worker is one client. It owns the keys whose index modulo the number of workers equals its own.
type worker struct {
	load    *Load
	index   int
	reader  *client
	writer  *client
	random  *rand.Rand
	scratch []byte
	written atomic.Int64 // keys with a value

	// opMu is held for the duration of an operation or pipeline, so that Verify sees no operation in flight. It guards
	// the fields below.
	opMu      sync.Mutex
	registers []register // of the keys index, index+workers, ...
	chosen    []uint64   // for each register, the round in which it was last chosen
	round     uint64
	history   history

	// current describes the operations in flight, for Stats.
	mu      sync.Mutex
	current pendingOp // zero time if none; guarded by mu
}

// operation is one read or write, including its retries.
type operation struct {
	attempt
	register int // index into registers
	seq      uint64
	sent     time.Time // of the last attempt
}

func newWorker(l *Load, index int) *worker {
	o := l.options
	count := (o.Keys - index + o.Workers - 1) / o.Workers
	// Send reads and writes to different nodes if possible, because a client that writes through a node would not
	// notice that it serves stale data.
	return &worker{
		load:      l,
		index:     index,
		writer:    &client{addresses: l.addresses, startIndex: index, timeout: o.Timeout, login: o.Login},
		reader:    &client{addresses: l.addresses, startIndex: index + 1, timeout: o.Timeout, login: o.Login},
		random:    rand.New(rand.NewPCG(o.Seed, uint64(index))),
		registers: make([]register, count),
		chosen:    make([]uint64, count),
		history:   make(history),
	}
}

func (w *worker) key(register int) string {
	return keyName(w.load.options.Prefix, w.index+register*w.load.options.Workers)
}

// fill writes every key once.
func (w *worker) fill(ctx context.Context) {
	size := w.load.options.FillPipeline
	for next := 0; next < len(w.registers) && ctx.Err() == nil; next += size {
		var batch []int
		for i := next; i < min(next+size, len(w.registers)); i++ {
			batch = append(batch, i)
		}
		w.do(ctx, Write, batch)
	}
}

// run reads and writes until ctx ends.
func (w *worker) run(ctx context.Context) {
	o := w.load.options
	size := min(o.Pipeline, len(w.registers))
	batch := make([]int, 0, size)
	for ctx.Err() == nil {
		if w.load.limiter != nil && w.load.limiter.WaitN(ctx, size) != nil {
			return
		}
		kind := Write
		if w.random.Float64() < o.ReadFraction {
			kind = Read
		}
		w.round++
		batch = batch[:0]
		for len(batch) < size {
			i := w.random.IntN(len(w.registers))
			if w.chosen[i] != w.round {
				w.chosen[i] = w.round
				batch = append(batch, i)
			}
		}
		w.do(ctx, kind, batch)
	}
}

// do performs one operation on each register, retrying until all succeed or ctx is done. It always waits for an attempt
// in flight, because the reply matters to the checker.
func (w *worker) do(ctx context.Context, kind Kind, registers []int) {
	w.opMu.Lock()
	defer w.opMu.Unlock()
	startedAt := time.Now()
	open := pendingOp{kind: kind, startedAt: startedAt, key: w.key(registers[0])}
	w.setCurrentOp(open)
	defer w.setCurrentOp(pendingOp{})

	pending := make([]*operation, len(registers))
	for i, r := range registers {
		pending[i] = &operation{register: r, attempt: attempt{key: w.key(r)}}
	}
	c := w.reader
	if kind == Write {
		c = w.writer
	}
	var wait backoff
	var failed failureLog
	for {
		w.prepare(kind, pending)
		connected := c.exchange(attemptsOf(pending))
		before := len(pending)
		pending = w.recordRound(round{kind: kind, startedAt: startedAt, ended: time.Now(), connected: connected, earlierFailures: failed.text},
			c.address, pending)
		if len(pending) == 0 {
			return
		}
		failed.add(time.Since(startedAt), pending[0].err)
		open.key, open.earlierFailures = pending[0].key, failed.text
		w.setCurrentOp(open)
		if len(pending) < before {
			wait = backoff{}
		}
		if ctx.Err() != nil || !wait.pause(ctx, connected, c.addresses) {
			w.load.recorder.abandon(open, len(pending))
			return
		}
	}
}

func (w *worker) prepare(kind Kind, ops []*operation) {
	now := time.Now()
	for _, op := range ops {
		op.sent = now
		if kind == Write {
			op.seq = w.registers[op.register].attempt()
			op.value = appendValue(op.value[:0], op.key, op.seq, w.load.options.ValueBytes)
		}
	}
}

// recordRound applies the outcomes of a round to the registers and returns the operations that must be retried.
func (w *worker) recordRound(n round, address string, ops []*operation) []*operation {
	var rest []*operation
	for _, op := range ops {
		if n.connected && (n.kind == Write || op.outcome != succeeded) {
			w.history.add(op.register, event{n.kind, op.seq, op.outcome, op.sent, n.ended, address, op.err})
		}
		switch op.outcome {
		case succeeded:
			n.succeeded++
			n.key = op.key
			if n.kind == Write {
				w.acknowledged(op)
			} else {
				w.load.recordViolation(w.observe(op, address))
			}
			continue
		case refused:
			n.refused++
		case unknown:
			n.unknown++
			if n.kind == Write {
				w.registers[op.register].unknown(op.seq)
			}
		}
		n.lastError = op.err
		rest = append(rest, op)
	}
	w.load.recorder.record(n)
	return rest
}

func (w *worker) acknowledged(op *operation) {
	r := &w.registers[op.register]
	if r.current == 0 {
		w.written.Add(1)
	}
	r.acknowledged(op.seq)
}

func (w *worker) setCurrentOp(u pendingOp) {
	w.mu.Lock()
	w.current = u
	w.mu.Unlock()
}

func (w *worker) currentOp() pendingOp {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.current
}

func (w *worker) close() {
	w.reader.close()
	w.writer.close()
}

func attemptsOf(ops []*operation) []*attempt {
	as := make([]*attempt, len(ops))
	for i, op := range ops {
		as[i] = &op.attempt
	}
	return as
}

// backoff spaces retries from 1 ms, doubling up to 50 ms, so that it adds little to the pauses being measured.
type backoff struct {
	next         time.Duration
	dialFailures int // failed connections in a row
}

// pause waits before a retry and returns false if ctx is done. After a failed connection it waits only once every
// address has been tried.
func (b *backoff) pause(ctx context.Context, connected bool, book *addressBook) bool {
	if !connected {
		addresses, _ := book.get()
		if b.dialFailures++; b.dialFailures%len(addresses) != 0 {
			return true
		}
	}
	b.next = min(max(2*b.next, time.Millisecond), 50*time.Millisecond)
	return tasks.Sleep(ctx, b.next) == nil
}
