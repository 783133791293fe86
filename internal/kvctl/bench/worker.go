package bench

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/tasks"
)

// worker is one connection or, in cluster mode, one client with a connection to each
// server. It is used by one goroutine.
type worker struct {
	options      *Options
	addressIndex int                 // index into Addresses, modulo its length
	address      string              // the current server, unless in cluster mode
	routes       *respcluster.Routes // nil outside of cluster mode
	keys         *keyChooser
	schedule     *schedule
	recorder     *recorder
	start        time.Time
	remaining    *atomic.Int64 // commands left to send, shared by all workers; nil if unlimited
	values       []byte        // random bytes to take values from

	links    map[string]*link // by server
	custom   customClient     // replaces links for non-Redis servers
	failures int              // consecutive batches with a connection failure
	gap      gap

	// State of the current batch.

	key      []byte
	commands []byte
	due      []time.Duration
	outcomes []outcome
	busy     []*link // links with commands to send
}

// gap tracks the longest interval without a successful reply.
type gap struct{ from, longest time.Duration }

// observe records a reply or the end of the run.
func (g *gap) observe(at time.Duration) {
	g.longest = max(g.longest, at-g.from)
	g.from = max(g.from, at)
}

// redialDelay is the delay after a connection to every address has failed.
const redialDelay = 50 * time.Millisecond

// run sends commands until ctx ends or none are left.
func (w *worker) run(ctx context.Context) {
	w.links = make(map[string]*link)
	defer w.close()
	w.gap.from = w.options.Warmup
	defer func() { w.gap.observe(time.Since(w.start)) }()
	for ctx.Err() == nil {
		now := time.Since(w.start)
		if w.due = w.schedule.take(now, w.due[:0]); len(w.due) == 0 {
			if tasks.Sleep(ctx, w.schedule.next-now) != nil {
				return
			}
			continue
		}
		if w.due = w.claim(w.due); len(w.due) == 0 {
			return
		}
		if w.runBatch(ctx) {
			w.failures = 0
			continue
		}
		w.nextAddress()
		if w.failures++; w.failures%len(w.options.Addresses) == 0 && tasks.Sleep(ctx, redialDelay) != nil {
			return
		}
	}
}

// nextAddress switches to the next server.
func (w *worker) nextAddress() {
	w.addressIndex++
	w.address = w.options.Addresses[w.addressIndex%len(w.options.Addresses)]
}

// claim returns the commands that fit in the remaining count. Warm-up commands are not counted.
func (w *worker) claim(due []time.Duration) []time.Duration {
	if w.remaining == nil {
		return due
	}
	warm, _ := slices.BinarySearch(due, w.options.Warmup)
	n := len(due) - warm
	after := w.remaining.Add(-int64(n))
	return due[:warm+max(min(n, n+int(after)), 0)]
}

// runBatch sends the commands that are due and records the replies. It returns false if a connection failed.
func (w *worker) runBatch(ctx context.Context) bool {
	if w.options.Dial != nil {
		return w.runCustomBatch(ctx)
	}
	w.compose()
	healthy := w.send(ctx)
	for start := time.Now(); time.Since(start) < w.options.retryTimeout && w.markForRetry() && tasks.Sleep(ctx, redialDelay) == nil; {
		if !healthy {
			w.nextAddress()
		}
		healthy = w.send(ctx)
	}
	if ctx.Err() != nil && !healthy {
		return true // the run is over; unanswered commands do not count
	}
	if w.options.retryTimeout > 0 && slices.ContainsFunc(w.outcomes, func(o outcome) bool { return o.err != nil }) {
		w.remaining.Store(0) // end the run, or every remaining key would time out in turn
	}
	w.record()
	return healthy
}

// send sends the pending commands to their servers and follows redirects. It returns false if a connection failed.
func (w *worker) send(ctx context.Context) bool {
	healthy := true
	for (healthy || ctx.Err() == nil) && w.dispatch() {
		healthy = w.exchange(ctx) && healthy
	}
	if !healthy && w.routes != nil {
		w.routes.Refresh(ctx)
	}
	return healthy
}

// markForRetry makes commands that failed with a transient error pending again, and reports whether there were any.
func (w *worker) markForRetry() bool {
	found := false
	for i := range w.outcomes {
		if o := &w.outcomes[i]; isTransient(o.err) {
			o.err, o.moved, o.server, found = nil, 0, w.serverOf(o.slot), true
		}
	}
	return found
}

// isTransient reports whether err is a connection error or results from an election. The command may or may not have
// been executed.
func isTransient(err error) bool {
	answer, answered := err.(respclient.ServerError) //nolint:errorlint // as the reply gave it, never wrapped
	return err != nil && !answered || slices.Contains([]string{"CLUSTERDOWN", "LOADING", "UNKNOWNRESULT"}, answer.Prefix())
}

// serverOf returns the first server to try for a slot.
func (w *worker) serverOf(slot int) string {
	if w.routes != nil {
		return w.routes.Of(slot)
	}
	return w.address
}

// record records the outcomes of the current batch.
func (w *worker) record() {
	for i := range w.outcomes {
		if o := &w.outcomes[i]; o.err == nil {
			w.gap.observe(o.end)
		}
	}
	w.recorder.record(w.outcomes)
}

// compose encodes the commands that are due.
func (w *worker) compose() {
	w.commands, w.outcomes = w.commands[:0], w.outcomes[:0]
	for _, due := range w.due {
		o := outcome{kind: Write, due: due, from: len(w.commands)}
		w.key = w.keys.appendKey(w.key[:0], w.keys.number())
		if w.routes != nil {
			o.slot = int(ring.Slot(w.key))
		}
		o.server = w.serverOf(o.slot)
		switch {
		case w.keys.random.Float64() < w.options.ReadFraction:
			o.kind = Read
			w.commands = append(w.commands, "*2\r\n$3\r\nGET\r\n"...)
			w.commands = respclient.AppendBulk(w.commands, w.key)
		case w.options.erase:
			w.commands = append(w.commands, "*2\r\n$3\r\nDEL\r\n"...)
			w.commands = respclient.AppendBulk(w.commands, w.key)
		default:
			w.commands = w.appendSet(w.commands)
		}
		o.to = len(w.commands)
		w.outcomes = append(w.outcomes, o)
	}
}

// appendSet appends a SET command for the current key, with the TTL if one is configured.
func (w *worker) appendSet(dst []byte) []byte {
	if w.options.TTL == 0 {
		dst = append(dst, "*3\r\n$3\r\nSET\r\n"...)
	} else {
		dst = append(dst, "*5\r\n$3\r\nSET\r\n"...)
	}
	dst = respclient.AppendBulk(dst, w.key)
	dst = respclient.AppendBulk(dst, w.value())
	if w.options.TTL > 0 {
		dst = append(dst, "$2\r\nPX\r\n"...)
		dst = respclient.AppendBulk(dst, strconv.FormatInt(w.options.TTL.Milliseconds(), 10))
	}
	return dst
}

// dispatch assigns every pending command to the link of its server, and reports whether there were any.
func (w *worker) dispatch() bool {
	w.busy = w.busy[:0]
	for i := range w.outcomes {
		o := &w.outcomes[i]
		if o.server == "" {
			continue
		}
		l := w.links[o.server]
		if l == nil {
			l = &link{Link: respcluster.NewLink(o.server, w.options.Login)}
			l.Unordered = w.options.unordered
			if w.routes != nil {
				l.Link = w.routes.Link(o.server)
			}
			w.links[o.server] = l
		}
		if len(l.sent) == 0 {
			w.busy = append(w.busy, l)
		}
		l.sent = append(l.sent, i)
		l.out = append(l.out, w.commands[o.from:o.to]...)
	}
	return len(w.busy) > 0
}

// exchange sends the dispatched commands to all servers concurrently and reads the replies. It returns false if a
// connection failed.
func (w *worker) exchange(ctx context.Context) bool {
	if len(w.busy) == 1 {
		return w.exchangeLink(ctx, w.busy[0])
	}
	var all sync.WaitGroup
	var broken atomic.Bool
	for _, l := range w.busy {
		all.Go(func() {
			if !w.exchangeLink(ctx, l) {
				broken.Store(true)
			}
		})
	}
	all.Wait()
	return !broken.Load()
}

// exchangeLink is exchange for one link. It touches only that link and the outcomes of its commands, so links can run
// concurrently.
func (w *worker) exchangeLink(ctx context.Context, l *link) bool {
	answered := 0
	err := l.exchange(ctx, w.options.Timeout, func() {
		w.handleReply(&w.outcomes[l.sent[answered]], l)
		answered++
	})
	for _, i := range l.sent[answered:] {
		w.outcomes[i].err, w.outcomes[i].server = err, ""
	}
	l.sent, l.out = l.sent[:0], l.out[:0]
	return err == nil
}

// handleReply processes the reply that l has read, which either completes or redirects the command.
func (w *worker) handleReply(o *outcome, l *link) {
	if w.routes != nil && o.moved < respcluster.MaxRedirects {
		if to, moved := w.routes.Moved(&l.Reply, l.Server); moved {
			o.server = to
			o.moved++
			return
		}
	}
	o.end, o.err, o.missing, o.server = time.Since(w.start), l.Reply.Err(), l.Reply.Null, ""
}

// value returns random bytes of a random length.
func (w *worker) value() []byte {
	o := w.options
	n := o.MinValueBytes + w.keys.random.IntN(o.MaxValueBytes-o.MinValueBytes+1)
	from := w.keys.random.IntN(len(w.values) - n + 1)
	return w.values[from : from+n]
}

// randomValues returns a random buffer from which values are sliced.
func randomValues(o *Options) []byte {
	values := make([]byte, o.MaxValueBytes+4096)
	random := rand.New(rand.NewPCG(o.Seed, 0))
	for i := range values {
		values[i] = byte(random.Uint32())
	}
	return values
}

func (w *worker) close() {
	for _, l := range w.links {
		l.Close()
	}
	w.custom.drop()
}
