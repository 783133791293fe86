package blocking

import (
	"bytes"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// multiWait is a blocking command with keys in several partitions, such as BLPOP a b. It must pop from only one key, so
// it tries the keys one at a time, in argument order. If all are empty, it watches all of them at once (see watchRound).
// A leader that calls a watch keeps an element for the client, and the multiWait takes its turn by trying again. If it
// finds nothing after all, it watches again and keeps its position in the queues.
type multiWait struct {
	service          *Service
	call             *command.Call
	spec             *command.Spec
	args             [][]byte // a copy, because watches can outlive the call
	keys             []multiWaitKey
	startedAt, until int64  // as in replica.Wait
	ticket           uint64 // as in replica.Wait
	// txnArgs, if not nil, is the nonblocking command that runs as a cross-partition transaction, in place of the pops from single keys.
	txnArgs [][]byte
	tried   bool // an attempt has been made

	ended  atomic.Bool // unblocked early
	waited atomic.Bool // the client has blocked

	mu    sync.Mutex
	round *watchRound // the latest; nil before the first and after the call has completed
}

type multiWaitKey struct {
	partition uint32
	key       []byte
}

func (svc *Service) newMultiWait(v *router.View, c *command.Call, start, until int64) *multiWait {
	w := &multiWait{service: svc, call: c, spec: c.Spec, startedAt: start, until: until, ticket: max(svc.mux.NextID(), 1)}
	for _, a := range c.Args {
		w.args = append(w.args, bytes.Clone(a))
	}
	for _, k := range c.Spec.KeyArgs(w.args) {
		key := w.args[k.Index]
		w.keys = append(w.keys, multiWaitKey{partition: v.Keys.Partition(v.Keys.Slot(key)), key: key})
	}
	return w
}

func (svc *Service) startMultiWait(v *router.View, c *command.Call, start, until int64) {
	w := svc.newMultiWait(v, c, start, until)
	if c.Spec.Awaits == store.Stream {
		w.txnArgs = w.args // XREADGROUP reads from all streams that have entries
	}
	w.tryKeys(0, len(w.keys))
}

// startBlockingMove starts a command such as BLMOVE whose source and destination are in different partitions. It waits
// for the source key, and then moves the element in a cross-partition transaction.
func (svc *Service) startBlockingMove(v *router.View, c *command.Call, start, until int64) {
	if refusal := svc.txns.Refusal(c); refusal != "" { // as in one partition, it is refused now or never
		c.Fail(refusal)
		return
	}
	w := svc.newMultiWait(v, c, start, until)
	w.keys, w.txnArgs = w.keys[:1], c.Spec.NonBlockingArgs(w.args)
	w.wait() // a transaction would overtake the clients that are already waiting
}

// tryKeys tries to pop from the keys with indexes in [from, to) in turn, and blocks if all are empty.
func (w *multiWait) tryKeys(from, to int) {
	if from >= to {
		w.wait()
		return
	}
	if w.isAbandoned() {
		w.finishEmpty()
		return
	}
	w.tried = true
	args, next := w.txnArgs, to
	if args == nil {
		args, next = w.spec.SingleKeyArgs(w.args, from), from+1
	}
	call := command.NewCall(catalog.Commands.Executable(args), args, w.call.Out.Proto)
	round := w.currentRound()
	call.OnComplete = func(c *command.Call) {
		if w.txnArgs == nil && !c.Out.IsError() {
			round.markReplaced(from)
		}
		// Once the client has blocked, a list or sorted set that has changed type counts as missing.
		changedType := w.waited.Load() && isWrongType(c.Out.Buf) && w.spec.Awaits != store.Stream
		switch {
		case changedType && w.txnArgs != nil:
			w.moveIfSourceIsList()
		case changedType, c.Out.IsNull():
			w.tryKeys(next, to)
		default:
			w.finish(c.Out.Buf)
		}
	}
	if w.txnArgs != nil {
		w.transact(call)
		return
	}
	pop := &replica.Wait{Start: w.startedAt, Until: w.service.rt.Clock.Monotonic()}
	if round != nil {
		pop.Ticket = w.ticket
	}
	w.service.router.Route(w.service.newRequest(call, w.keys[from].partition, pop))
}

// halfCloseGrace is how long a command that has not blocked continues after its client has closed the connection. The client may have
// closed only its sending side.
const halfCloseGrace = time.Second

func (w *multiWait) isAbandoned() bool {
	return w.call.Client.IsDisconnected() && (w.isAdmitted() || w.service.rt.Time.WallMillis()-w.startedAt > halfCloseGrace.Milliseconds())
}

func isWrongType(reply []byte) bool { return bytes.HasPrefix(reply, []byte("-WRONGTYPE ")) }

// moveIfSourceIsList repeats a move that failed with WRONGTYPE, in one transaction with a check of the source. The client gets that
// error only if the destination caused it.
func (w *multiWait) moveIfSourceIsList() {
	var t command.Transaction
	for _, args := range [][][]byte{{[]byte("LLEN"), w.keys[0].key}, w.txnArgs} {
		t.Add(catalog.Commands.Executable(args), args, w.call.Out.Proto)
	}
	spec, args := t.Command(nil)
	call := command.NewCall(spec, args, 2)
	call.OnComplete = func(c *command.Call) {
		switch replies, ok := command.Elements(c.Out.Buf); {
		case !ok || len(replies) != 2:
			w.finish(c.Out.Buf)
		case isWrongType(replies[0]) || command.IsInteger(replies[0], 0):
			w.wait()
		default:
			w.finish(replies[1])
		}
	}
	w.transact(call)
}

// transact runs a call as a cross-partition transaction on the client's behalf.
func (w *multiWait) transact(call *command.Call) {
	call.Admitted = w.isAdmitted()
	w.service.txns.Start(call, addSaturating(w.service.rt.Clock.Monotonic(), w.service.rt.CallTimeout))
}

func (w *multiWait) isAdmitted() bool { return w.call.Admitted || w.waited.Load() }

// wait blocks the client until a watch is called or the call times out.
func (w *multiWait) wait() {
	switch {
	case !w.isExpired():
	case w.tried:
		w.finishEmpty()
		return
	default: // only an attempt proves that there is no element
		w.tryKeys(0, len(w.keys))
		return
	}
	round := newWatchRound(w)
	w.setRound(round)
	if w.call.Client.PrepareToBlock(w.end); w.ended.Load() {
		round.cancel(0)
	}
	round.start()
}

// setRound closes the current round, and replaces it with another one or nil.
func (w *multiWait) setRound(round *watchRound) {
	w.mu.Lock()
	last := w.round
	w.round = round
	w.mu.Unlock()
	last.close()
}

func (w *multiWait) currentRound() *watchRound {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.round
}

// onBlocked marks the client as blocked, now that all watches of a round are.
func (w *multiWait) onBlocked(round *watchRound) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.round == round {
		w.waited.Store(true)
		w.call.Client.ConfirmBlocked()
	}
}

func (w *multiWait) isExpired() bool {
	return w.ended.Load() || w.service.rt.Clock.Monotonic() >= w.until
}

// end makes the call time out now.
func (w *multiWait) end() {
	w.ended.Store(true)
	w.currentRound().cancel(0)
}

func (w *multiWait) finishEmpty() {
	empty := command.Reply{Proto: w.call.Out.Proto}
	empty.NullArray()
	w.finish(empty.Buf)
}

func (w *multiWait) finish(reply []byte) {
	w.setRound(nil)
	w.call.Client.Block(nil)
	w.call.Admitted = w.isAdmitted() // a change of layout starts it again
	w.call.Adopt(reply)
}
