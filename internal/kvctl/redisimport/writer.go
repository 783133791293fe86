package redisimport

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

const (
	// writeConcurrency is the number of batches in flight. Leaders combine concurrent commands into one log entry.
	writeConcurrency = 8
	// batchCommands and batchBytes are the approximate size limits of a batch.
	batchCommands = 1000
	batchBytes    = 256 << 10
	// replyTimeout bounds the wait for the replies to a batch.
	replyTimeout = time.Minute
	// retryTimeout is how long a command is retried after transient errors, such as an election.
	retryTimeout = 2 * time.Minute
	// retryDelay is the wait between retries.
	retryDelay = 50 * time.Millisecond
)

// Writer sends commands to a cluster, each to the leader of its key. Commands with an unknown outcome are retried, so
// they must be idempotent. A Writer is not safe for concurrent use.
type Writer struct {
	routes  *respcluster.Routes
	onReply func(key []byte, reply *respclient.Reply)
	// onExists, if set, is called instead of onReply for a SET NX or RESTORE whose key exists. If retried is set, an
	// earlier attempt may have created the key.
	onExists  func(key, command []byte, retried bool)
	ctx       context.Context
	stop      context.CancelCauseFunc
	batches   chan *batch
	batchPool sync.Pool // of *batch
	current   *batch
	own       links // connections used by Do
	running   sync.WaitGroup
	pending   sync.WaitGroup // dispatched batches that have not finished
}

// NewWriter connects to a cluster. onReply is called with the final reply to each command passed to Write, from any
// goroutine.
func NewWriter(ctx context.Context, o respcluster.Options, onReply func(key []byte, reply *respclient.Reply)) (*Writer, error) {
	routes, err := respcluster.NewRoutes(ctx, o)
	if err != nil {
		return nil, err
	}
	w := &Writer{routes: routes, onReply: onReply, batches: make(chan *batch), own: links{routes: routes}}
	w.ctx, w.stop = context.WithCancelCause(ctx)
	w.batchPool.New = func() any { return new(batch) }
	w.current = new(batch)
	for range writeConcurrency {
		w.running.Go(func() {
			l := links{routes: routes}
			defer l.close()
			for b := range w.batches {
				w.write(&l, b)
			}
		})
	}
	return w, nil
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
	if len(b.requests) < batchCommands && len(b.commands) < batchBytes {
		return nil
	}
	return w.dispatch()
}

// dispatch passes the current batch to an idle worker.
func (w *Writer) dispatch() error {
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
func (w *Writer) Do(key []byte, commands ...[][]byte) (*respclient.Reply, error) {
	var out []byte
	for _, c := range commands {
		out = respclient.AppendCommand(out, c...)
	}
	for start := time.Now(); ; {
		link := w.own.to(w.routes.Of(int(ring.Slot(key))))
		var failed error
		err := link.Exchange(w.ctx, replyTimeout, out, len(commands), func() {
			if _, moved := w.routes.Moved(&link.Reply, link.Server); moved {
				failed = errMoved
			} else if failed == nil {
				failed = link.Reply.Err()
			}
		})
		if err != nil {
			failed = err
			w.routes.Refresh(w.ctx)
		}
		if !isRetryable(failed) {
			return &link.Reply, failed
		}
		if err := waitToRetry(w.ctx, start, failed); err != nil {
			return nil, err
		}
	}
}

// errMoved is the error for a command that another server has to execute.
var errMoved = errors.New("the leader has changed")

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
func (w *Writer) write(l *links, b *batch) {
	defer w.pending.Done()
	for start := time.Now(); w.ctx.Err() == nil; {
		failed := b.exchange(w.ctx, l, w.reply)
		if failed == nil {
			break
		}
		if err := waitToRetry(w.ctx, start, failed); err != nil {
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

// waitToRetry sleeps before a retry. It returns an error if retryTimeout has elapsed or ctx is canceled.
func waitToRetry(ctx context.Context, start time.Time, failed error) error {
	if time.Since(start) > retryTimeout {
		return fmt.Errorf("the cluster has not accepted a write for %v: %w", retryTimeout, failed)
	}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(retryDelay):
		return nil
	}
}

// isRetryable reports whether err is transient, such as a lost connection or an election. The command may or may not
// have been executed.
func isRetryable(err error) bool {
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

// exchange sends the unfinished requests to their servers concurrently. It returns the last retryable error.
func (b *batch) exchange(ctx context.Context, l *links, answer func(*batch, *request, *respclient.Reply)) error {
	l.reset()
	for i := range b.requests {
		if r := &b.requests[i]; !r.done {
			l.queue(l.routes.Of(r.slot), i, b.commands[r.from:r.to])
		}
	}
	var all sync.WaitGroup
	for _, link := range l.busy {
		all.Go(func() {
			n := 0
			err := link.Exchange(ctx, replyTimeout, link.out, len(link.sent), func() {
				r := &b.requests[link.sent[n]]
				n++
				if _, moved := l.routes.Moved(&link.Reply, link.Server); moved {
					link.failed = errMoved
				} else if err := link.Reply.Err(); isRetryable(err) {
					link.failed = err
				} else {
					r.done = true
					answer(b, r, &link.Reply)
				}
			})
			if err != nil {
				link.failed = err
			}
		})
	}
	all.Wait()
	var failed error
	for _, link := range l.busy {
		if link.failed == nil {
			continue
		}
		failed = link.failed
		for _, i := range link.sent {
			b.requests[i].attempted = true
		}
		if _, answered := errors.AsType[respclient.ServerError](failed); !answered && !errors.Is(failed, errMoved) {
			l.routes.Refresh(ctx)
		}
	}
	return failed
}

// links holds one goroutine's connections to the servers.
type links struct {
	routes *respcluster.Routes
	all    map[string]*link
	busy   []*link
}

// link is a connection to one server, with its queued commands.
type link struct {
	*respcluster.Link
	out    []byte
	sent   []int // indexes of the queued requests
	failed error
}

func (l *links) to(server string) *link {
	if l.all == nil {
		l.all = map[string]*link{}
	}
	if l.all[server] == nil {
		l.all[server] = &link{Link: l.routes.Link(server)}
	}
	return l.all[server]
}

// queue adds a command to the next exchange with server.
func (l *links) queue(server string, request int, command []byte) {
	link := l.to(server)
	if len(link.sent) == 0 {
		l.busy = append(l.busy, link)
	}
	link.out = append(link.out, command...)
	link.sent = append(link.sent, request)
}

// reset clears the queued commands.
func (l *links) reset() {
	for _, b := range l.busy {
		b.out, b.sent, b.failed = b.out[:0], b.sent[:0], nil
	}
	l.busy = l.busy[:0]
}

func (l *links) close() {
	for _, link := range l.all {
		link.Close()
	}
}
