package redisimport

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

const (
	// replyTimeout bounds the wait for the replies to a batch.
	replyTimeout = time.Minute
	// retryTimeout is how long a command is retried after transient errors, such as an election.
	retryTimeout = 2 * time.Minute
	// retryDelay is the wait between retries.
	retryDelay = 50 * time.Millisecond
)

// batching is how a Writer divides its work.
type batching struct {
	// inFlight is the number of concurrent batches.
	inFlight int
	// commands and bytes are the approximate size limits of a batch.
	commands, bytes int
}

var (
	// pipelined suits commands that go straight to the leaders, which combine concurrent commands into one log entry.
	pipelined = batching{inFlight: 8, commands: 1000, bytes: 256 << 10}
	// fenced suits transactions that watch the same key. They would wait for each other, so they are sent one at a time.
	fenced = batching{inFlight: 1, commands: 5000, bytes: 1 << 20}
)

// sender is one goroutine's way of sending commands to a cluster. Each call makes one attempt.
type sender interface {
	// send executes the unfinished requests of a batch, and passes each final reply to answer.
	send(ctx context.Context, b *batch, answer func(*batch, *request, *respclient.Reply)) error
	// do executes commands for one key in order. It returns the last reply and the first error.
	do(ctx context.Context, key []byte, commands [][][]byte) (*respclient.Reply, error)
	close()
}

// Writer sends commands to a cluster in concurrent batches. Commands with an unknown outcome are retried, so they must be
// idempotent. A Writer is not safe for concurrent use.
type Writer struct {
	size    batching
	onReply func(key []byte, reply *respclient.Reply)
	// onExists, if set, is called instead of onReply for a SET NX or RESTORE whose key exists. If retried is set, an
	// earlier attempt may have created the key.
	onExists func(key, command []byte, retried bool)
	// beforeSend, if set, is called once before anything else is sent. Its error stops the Writer.
	beforeSend func() error
	ctx        context.Context
	stop       context.CancelCauseFunc
	batches    chan *batch
	batchPool  sync.Pool // of *batch
	current    *batch
	own        sender // used by Do
	running    sync.WaitGroup
	pending    sync.WaitGroup // dispatched batches that have not finished
}

// NewWriter returns a Writer that sends each command to the leader of its key. onReply is called with the final reply to each
// command passed to Write, from any goroutine.
func NewWriter(ctx context.Context, o respcluster.Options, onReply func(key []byte, reply *respclient.Reply)) (*Writer, error) {
	routes, err := respcluster.NewRoutes(ctx, o)
	if err != nil {
		return nil, err
	}
	return newWriter(ctx, pipelined, func() sender { return &links{routes: routes} }, onReply), nil
}

func newWriter(ctx context.Context, size batching, newSender func() sender, onReply func(key []byte, reply *respclient.Reply)) *Writer {
	w := &Writer{size: size, onReply: onReply, batches: make(chan *batch), own: newSender()}
	w.ctx, w.stop = context.WithCancelCause(ctx)
	w.batchPool.New = func() any { return new(batch) }
	w.current = new(batch)
	for range size.inFlight {
		w.running.Go(func() {
			s := newSender()
			defer s.close()
			for b := range w.batches {
				w.write(s, b)
			}
		})
	}
	return w
}

// Write queues a command for key. It is not ordered with respect to commands for other keys. add must append the
// encoded command to dst.
func (w *Writer) Write(key []byte, add func(dst []byte) []byte) error {
	b := w.current
	r := request{slot: int(ring.Slot(key)), key: [2]int{len(b.keys), len(b.keys) + len(key)}, from: len(b.commands)}
	b.keys = append(b.keys, key...)
	b.commands = add(b.commands)
	r.to = len(b.commands)
	b.requests = append(b.requests, r)
	if len(b.requests) < w.size.commands && len(b.commands) < w.size.bytes {
		return nil
	}
	return w.dispatch()
}

// prepare calls beforeSend, which may use Do.
func (w *Writer) prepare() error {
	if call := w.beforeSend; call != nil {
		w.beforeSend = nil
		if err := call(); err != nil {
			w.stop(err)
		}
	}
	return context.Cause(w.ctx)
}

// dispatch passes the current batch to an idle worker.
func (w *Writer) dispatch() error {
	if err := w.prepare(); err != nil {
		return err
	}
	if len(w.current.requests) > 0 {
		w.pending.Add(1)
		select {
		case w.batches <- w.current:
			w.current = w.batchPool.Get().(*batch)
		case <-w.ctx.Done():
			w.pending.Done()
		}
	}
	return context.Cause(w.ctx)
}

// Flush sends the queued commands and waits for all replies.
func (w *Writer) Flush() error {
	err := w.dispatch()
	w.pending.Wait()
	return cmp.Or(err, context.Cause(w.ctx))
}

// Do executes commands for one key in order, and returns the last reply. It returns an error if any reply is an error.
func (w *Writer) Do(key []byte, commands ...[][]byte) (reply *respclient.Reply, err error) {
	if err := w.prepare(); err != nil {
		return nil, err
	}
	err = withRetries(w.ctx, func() (err error) {
		reply, err = w.own.do(w.ctx, key, commands)
		return err
	})
	return reply, err
}

// Stop aborts the writer. Later calls return reason.
func (w *Writer) Stop(reason error) { w.stop(reason) }

// Close flushes the writer and closes its connections.
func (w *Writer) Close() error {
	err := w.Flush()
	close(w.batches)
	w.running.Wait()
	w.own.close()
	w.stop(nil)
	return err
}

// write executes a batch.
func (w *Writer) write(s sender, b *batch) {
	defer w.pending.Done()
	if w.ctx.Err() == nil {
		if err := withRetries(w.ctx, func() error { return s.send(w.ctx, b, w.reply) }); err != nil {
			w.stop(err)
		}
	}
	b.keys, b.commands, b.requests = b.keys[:0], b.commands[:0], b.requests[:0]
	w.batchPool.Put(b)
}

func (w *Writer) reply(b *batch, r *request, reply *respclient.Reply) {
	if key := b.keys[r.key[0]:r.key[1]]; w.onExists != nil && (reply.Null || bytes.HasPrefix(reply.Text, []byte("BUSYKEY"))) {
		w.onExists(key, b.commands[r.from:r.to], r.attempted)
	} else {
		w.onReply(key, reply)
	}
}

// isRetryable reports whether err is transient, such as a lost connection or an election. The command may or may not
// have been executed.
func isRetryable(err error) bool {
	if _, final := errors.AsType[finalError](err); final {
		return false
	}
	answer, answered := errors.AsType[respclient.ServerError](err)
	if !answered {
		return err != nil
	}
	switch answer.Prefix() {
	case "CLUSTERDOWN", "UNKNOWNRESULT", "TRYAGAIN", "LOADING":
		return true
	}
	return false
}

// batch is a group of commands that are sent together.
type batch struct {
	keys, commands []byte
	requests       []request
}

// request is a command of a batch.
type request struct {
	slot     int
	key      [2]int // start and end in batch.keys
	from, to int    // start and end in batch.commands
	done     bool
	// attempted is set once the command has been sent without a final reply.
	attempted bool
}
