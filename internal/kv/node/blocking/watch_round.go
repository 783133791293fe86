package blocking

import (
	"bytes"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/streams"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// watchRound watches each key of a multiWait with a blocking call that pops nothing; see command.AwaitKeyArgs. The first watch to be
// called starts the client's turn. Other clients wait for a called watch, so each is released unless a pop has replaced it.
//
// The methods that a multiWait calls do nothing if the round is nil.
type watchRound struct {
	owner   *multiWait
	watches []watch // one for each key

	mu      sync.Mutex
	pending int    // watches without a reply
	joining int    // watches that no leader has reported as blocked
	needed  int    // the watches from this index on are no longer needed
	decided bool   // the owner has continued
	failed  []byte // error reply of a failed watch
}

type watch struct {
	request *replica.Request
	client  command.Client // cancels it
	// These fields are guarded by watchRound.mu.
	isBlocked bool
	isCalled  bool // it keeps its place at the leader
}

func newWatchRound(w *multiWait) *watchRound {
	n := len(w.keys)
	r := &watchRound{owner: w, watches: make([]watch, n), pending: n, joining: n, needed: n}
	for i, k := range w.keys {
		spec, args := command.AwaitKeyArgs(w.spec.Awaits, k.key)
		if w.spec.Awaits == store.Stream {
			spec, args = streams.ProbeArgs(w.args, k.key)
		}
		c := command.NewCall(spec, args, 2)
		c.Client, c.OnComplete = &r.watches[i].client, func(c *command.Call) { r.onReply(i, &c.Out) }
		r.watches[i].request = w.service.newRequest(c, k.partition, &replica.Wait{
			Start: w.startedAt, Until: w.until, Ticket: w.ticket, Transacts: w.txnArgs != nil,
			Waited: w.tried, OnBlocked: func() { r.onBlocked(i) },
		})
	}
	return r
}

func (r *watchRound) start() {
	for i := range r.watches {
		r.owner.service.router.Route(r.watches[i].request)
	}
}

func (r *watchRound) onBlocked(i int) {
	r.mu.Lock()
	if !r.watches[i].isBlocked {
		r.watches[i].isBlocked = true
		r.joining--
	}
	all := r.joining == 0
	r.mu.Unlock()
	if all {
		r.owner.onBlocked(r)
	}
}

// onReply handles the reply to a watch. If none is called, the last reply decides how to continue.
func (r *watchRound) onReply(i int, reply *command.Reply) {
	w, called := r.owner, !reply.IsError() && !reply.IsNull()
	r.mu.Lock()
	r.pending--
	r.watches[i].isCalled = called
	if reply.IsError() && !command.IsLayoutError(r.failed) { // which restarts the call, and may have caused this error by canceling the watch
		r.failed = bytes.Clone(reply.Buf)
	}
	wasDecided, needed, last, failed, wasBlocked := r.decided, r.needed, r.pending == 0, r.failed, r.joining == 0
	r.decided = r.decided || called || last
	r.mu.Unlock()
	switch {
	case wasDecided:
		r.release(needed)
	case called && w.txnArgs != nil:
		w.tryKeys(0, len(w.keys))
	case called && wasBlocked && string(reply.Buf) == command.CalledByPush:
		r.keep(i + 1)
		w.tryKeys(i, i+1)
	case called:
		// A transaction that has filled one key may still be filling an earlier one, which has priority.
		r.keep(i + 1)
		w.tryKeys(0, i+1)
	case !last:
		r.cancel(0)
	case failed != nil && !w.isExpired():
		w.finish(failed)
	default:
		w.wait()
	}
}

// markReplaced records that a pop has taken the place of a watch.
func (r *watchRound) markReplaced(i int) {
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.watches[i].isCalled = false
	}
}

// close ends all watches.
func (r *watchRound) close() {
	if r != nil {
		r.keep(0)
	}
}

// keep ends all but the first n watches.
func (r *watchRound) keep(n int) {
	r.mu.Lock()
	r.needed = min(r.needed, n)
	r.mu.Unlock()
	r.cancel(n)
	r.release(n)
}

// cancel makes the watches from an index on time out, unless they have been called.
func (r *watchRound) cancel(from int) {
	for i := from; r != nil && i < len(r.watches); i++ {
		if client := &r.watches[i].client; !client.IsDisconnected() {
			client.Disconnect()
		}
	}
}

// release gives up the places of the called watches from an index on.
func (r *watchRound) release(from int) {
	var called []*replica.Request
	r.mu.Lock()
	for i := from; i < len(r.watches); i++ {
		x := &r.watches[i]
		if x.isCalled {
			x.isCalled, called = false, append(called, x.request)
		}
	}
	r.mu.Unlock()
	for _, req := range called {
		r.owner.service.unblock(req)
	}
}
