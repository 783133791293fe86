package replica

import (
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
	"github.com/ringkv/ringkv/internal/kv/types/streams"
)

// Blocking commands wait at the partition's leader, which sees every write. A write that may add elements to a key is
// immediately followed, in the same batch, by the commands blocked on that key:
//
//	batch  RPUSH jobs a b
//	       RINGKV.TAKE 7 BLPOP jobs 0      the oldest waiter
//	       RINGKV.TAKE 9 BLPOP jobs 5      the next one
//
// Waiters pop through the log like any write, so each element is delivered once. A waiter that finds nothing gets a
// null reply internally and stays blocked. A leader that steps down returns all waiters to their clients' nodes, which
// retry with the next leader.
//
// Stream entries go to every consumer group, so each group has its own queue. These waiters must also wake when their
// group is deleted or the key changes type, so the changes of every batch are inspected (see serveChanged).
//
// After a leader change, waiters arrive in arbitrary order. The new leader therefore allows a short grace period before
// it hands out newly added elements.
//
// No wakeup is lost: a waiter that finds nothing retries if a key was signaled meanwhile, and a served waiter wakes the
// next one if elements remain.

// waiters holds the blocking commands at the leader.
type waiters struct {
	all         []*Request // in priority order
	keys        map[string]*waitQueue
	byID        map[uint64]*Request
	ready       []*Request // to retry; some may have changed state since
	clock       uint64     // logical time of attempts and signals
	nextTimeout int64      // no waiter times out before this monotonic time
	// offered and overdue are keys with elements that a waiter was notified of but may not have popped yet, from the
	// current and the previous tick respectively.
	offered, overdue [][]byte
	grouped          int // number of consumer group reads
	// signaled are keys, possibly undeclared, to which scripts have added elements.
	signaled [][]byte
	grace    gracePeriod
}

// waitQueue holds the commands blocked on one key.
type waitQueue struct {
	calls      []*Request // in priority order
	signaledAt uint64     // waiters.clock when the key last may have received elements
	// groups has a subqueue for each consumer group. In a subqueue, group is the group's name.
	groups []*waitQueue
	group  string
}

// queueFor returns the queue in which c waits for key, creating it if necessary.
func (ws *waiters) queueFor(c *Request, key []byte) *waitQueue {
	l := ws.keys[string(key)]
	if l == nil {
		l = &waitQueue{}
		ws.keys[string(key)] = l
	}
	if !isGroupRead(c) {
		return l
	}
	name := string(streams.GroupOf(c.Call.Args))
	i := slices.IndexFunc(l.groups, func(g *waitQueue) bool { return g.group == name })
	if i < 0 {
		i, l.groups = len(l.groups), append(l.groups, &waitQueue{group: name})
	}
	return l.groups[i]
}

// pruneQueues deletes the empty queues of a key.
func (ws *waiters) pruneQueues(key []byte) {
	l := ws.keys[string(key)]
	if l == nil {
		return
	}
	l.groups = slices.DeleteFunc(l.groups, func(g *waitQueue) bool { return len(g.calls) == 0 })
	if len(l.calls) == 0 && len(l.groups) == 0 {
		delete(ws.keys, string(key))
	}
}

// isGroupRead reports whether c waits for stream entries on behalf of a consumer group.
func isGroupRead(c *Request) bool { return c.Call.Spec.Awaits == store.Stream }

func insert(calls []*Request, c *Request) []*Request {
	i, _ := slices.BinarySearchFunc(calls, c, compareWaiters)
	return slices.Insert(calls, i, c)
}

func remove(calls []*Request, c *Request) []*Request {
	if i, found := slices.BinarySearchFunc(calls, c, compareWaiters); found {
		return slices.Delete(calls, i, i+1)
	}
	return calls
}

func (ws *waiters) add(c *Request) {
	w := c.Wait
	if ws.keys == nil {
		ws.keys, ws.byID = map[string]*waitQueue{}, map[uint64]*Request{}
	}
	w.keys, w.reported, w.state = awaitedKeys(c.Call), false, waitReady
	ws.all, ws.byID[w.ID] = insert(ws.all, c), c
	w.queues = nil
	for _, key := range w.keys {
		l := ws.queueFor(c, key)
		l.calls = insert(remove(l.calls, c), c) // it may name a key twice
		w.queues = append(w.queues, l)
	}
	if isGroupRead(c) {
		ws.grouped++
	}
}

func (ws *waiters) remove(c *Request) {
	w := c.Wait
	if w.state == waitUnregistered {
		return
	}
	w.state = waitUnregistered
	ws.all = remove(ws.all, c)
	delete(ws.byID, w.ID)
	for i, l := range w.queues {
		l.calls = remove(l.calls, c)
		ws.pruneQueues(w.keys[i])
	}
	if isGroupRead(c) {
		ws.grouped--
	}
}

// markReady schedules c for a retry in the next batch.
func (ws *waiters) markReady(c *Request) {
	c.Wait.state = waitReady
	ws.ready = append(ws.ready, c)
}

// retryWaiters reschedules the blocking commands of a batch that was dropped, and returns the other calls.
func (ws *waiters) retryWaiters(calls []*Request) []*Request {
	return slices.DeleteFunc(calls, func(c *Request) bool {
		if c.Wait != nil {
			ws.markReady(c)
		}
		return c.Wait != nil
	})
}

// wasSignaled reports whether one of c's keys was signaled since its last attempt.
func (ws *waiters) wasSignaled(c *Request) bool {
	return slices.ContainsFunc(c.Wait.queues, func(l *waitQueue) bool { return l.signaledAt > c.Wait.triedAt })
}

// registerWaiter adds a blocking command and reports whether it must be proposed. first is true if nothing precedes it
// in the batch.
func (r *Replica) registerWaiter(c *Request, first bool) (try bool) {
	w, ws := c.Wait, &r.waiters
	if before := ws.byID[w.ID]; before != nil {
		// The node has resent the command after a broken connection. Reply to the latest request.
		before.Origin, before.Deadline, before.Wait.Until, before.Wait.reported = c.Origin, c.Deadline, w.Until, false
		if before.Wait.state == waitBlocked {
			r.block(before)
		}
		return false
	}
	if cached, found := r.cachedWaitReply(c); found {
		c.Call.Out.Buf = append(c.Call.Out.Buf[:0], cached.reply...)
		r.host.Finish(c, Done)
		return false
	}
	if w.Lost && !r.knownUnserved(c) {
		c.Call.Out.Reset()
		c.Call.Out.Error(command.UnknownResult + " a node failed and may have popped an element for this command: check for a missing " +
			"element, then retry")
		r.host.Finish(c, Done)
		return false
	}
	ws.add(c)
	return !r.mayOvertake(c) && r.needsAttempt(c, first)
}

// needsAttempt reports whether a new blocking command must be proposed. If not, it blocks or times out the command.
func (r *Replica) needsAttempt(c *Request, first bool) bool {
	w := c.Wait
	if isGroupRead(c) && !w.Waited && c.Call.Spec.Flags&command.Internal == 0 {
		return true // the group must record the consumer
	}
	// An in-flight write that precedes the command may add elements.
	if !first || !r.allApplied() || r.hasDataFor(c) {
		return true
	}
	if !w.IsExpired(r.clock.Monotonic()) {
		r.block(c)
		return false
	}
	return !r.timeOutLocally(c)
}

// allApplied reports whether every logged or proposed entry has been applied.
func (r *Replica) allApplied() bool {
	return len(r.proposals.pending) == 0 && r.proposals.unsynced == 0 && r.applied == r.log.LastIndex()
}

// cachedWaitReply returns the cached reply if an earlier leader served c.
func (r *Replica) cachedWaitReply(c *Request) (cached cachedReply, found bool) {
	if c.Wait.Lost {
		cached, found = r.replyCache.find(c.Wait.ID)
	}
	return cached, found && len(cached.reply) > 0
}

// knownUnserved reports whether it is certain that no earlier leader popped an element for c.
func (r *Replica) knownUnserved(c *Request) bool {
	w, st := c.Wait, r.store.Load()
	if c.Call.Spec.Flags&command.Internal != 0 {
		return true // it never pops
	}
	st.RLock()
	defer st.RUnlock()
	r.served.track(st)
	if r.served.has(w.ID) {
		return false
	}
	return w.Since >= r.served.completeSince ||
		!slices.ContainsFunc(awaitedKeys(c.Call), func(key []byte) bool { return st.SetSince(key, w.Since) })
}

// hasDataFor reports whether c would return a result. Before c has blocked, that includes the error for a key of the
// wrong type.
func (r *Replica) hasDataFor(c *Request) bool {
	if isGroupRead(c) {
		return r.groupSupply(c) > 0
	}
	st, now := r.store.Load(), r.now()
	st.RLock()
	defer st.RUnlock()
	return slices.ContainsFunc(c.Wait.keys, func(key []byte) bool {
		it, ok := st.Get(key)
		return ok && !it.Expired(now) && (it.Kind == c.Call.Spec.Awaits || !c.Wait.Waited)
	})
}

// groupSupply estimates how many group reads like c would return a result or an error.
func (r *Replica) groupSupply(c *Request) int {
	st := r.store.Load()
	st.RLock()
	defer st.RUnlock()
	return streams.Available(&command.Context{Store: st, Now: r.now()}, c.Call.Args)
}

// block marks c as blocked and notifies the host once.
func (r *Replica) block(c *Request) {
	w := c.Wait
	w.state = waitBlocked
	r.waiters.nextTimeout = min(r.waiters.nextTimeout, w.Until)
	if w.reported {
		return
	}
	st := r.store.Load()
	st.RLock()
	w.Since = st.Revision()
	st.RUnlock()
	w.reported, w.Waited, w.Lost = true, true, false
	r.host.Finish(c, Waiting)
}

// finish reports c's outcome to the host, unless c is a blocking command that keeps waiting.
func (r *Replica) finish(c *Request, o Outcome) {
	w := c.Wait
	if w == nil {
		r.host.Finish(c, o)
		return
	}
	ws := &r.waiters
	here := w.state != waitUnregistered
	if o == Done && r.foundNothing(c) {
		switch {
		case w.IsExpired(r.clock.Monotonic()):
			c.Call.Out.Reset()
			c.Call.Out.NullArray()
		case !here: // no longer the leader
			o = NotExecuted
		case ws.grace.active:
			w.state = waitReady
			return
		case ws.wasSignaled(c):
			ws.markReady(c)
			r.host.Wake(r)
			return
		default:
			r.block(c)
			return
		}
	}
	ws.remove(c)
	if here && o == Done {
		r.wakeSuccessors(c)
	}
	r.host.Finish(c, o)
}

// foundNothing reports whether an executed blocking command had no result. A key that changed type while the command
// was blocked counts as missing.
func (r *Replica) foundNothing(c *Request) bool {
	out := &c.Call.Out
	return out.IsNull() || c.Wait.Waited && string(out.Buf) == "-"+command.ErrWrongType+"\r\n" && !r.hasDataFor(c)
}

// timeOutLocally sends the null reply to an expired waiter. It returns false if there is data or no valid lease, in
// which case the command must go through the log.
func (r *Replica) timeOutLocally(c *Request) bool {
	monotonic, wall := readBoth(r.clock)
	check, ok := r.lease.begin(monotonic)
	if !ok || !r.lease.stillValid(check, monotonic, wall) || r.hasDataFor(c) {
		return false
	}
	r.waiters.remove(c)
	c.Call.Out.Reset()
	c.Call.Out.NullArray()
	r.host.Finish(c, Done)
	return true
}

// expireWaiters finishes the waiters that have timed out.
func (r *Replica) expireWaiters(now int64) {
	ws := &r.waiters
	if len(ws.all) == 0 || now < ws.nextTimeout {
		return
	}
	ws.nextTimeout = math.MaxInt64
	for _, c := range slices.Clone(ws.all) {
		switch w := c.Wait; {
		case w.state != waitBlocked: // its pending attempt decides
		case !w.IsExpired(now):
			ws.nextTimeout = min(ws.nextTimeout, w.Until)
		case !r.timeOutLocally(c):
			ws.markReady(c)
			r.host.Wake(r)
		}
	}
}

// EndWait makes the waiter with the given ID time out, if it exists.
func (r *Replica) EndWait(id uint64) {
	if c := r.waiters.byID[id]; c != nil {
		c.Wait.End()
		r.waiters.nextTimeout = 0 // handled at the end of the round
	}
}

// ReturnWaits finishes the matching waiters with NotExecuted, except those already proposed.
func (r *Replica) ReturnWaits(match func(*Request) bool) {
	for _, c := range slices.Clone(r.waiters.all) {
		if c.Wait.state != waitProposed && match(c) {
			r.finish(c, NotExecuted)
		}
	}
}

// releaseWaiters returns all waiters to the host after a loss of leadership or a split. Those already proposed finish
// when their proposal is resolved.
func (r *Replica) releaseWaiters() {
	all := r.waiters.all
	r.waiters = waiters{}
	for _, c := range all {
		tries := c.Wait.state == waitProposed
		c.Wait.state = waitUnregistered
		if !tries {
			r.host.Finish(c, NotExecuted)
		}
	}
}
