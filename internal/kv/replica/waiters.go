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
	all  []*Request // in priority order
	keys map[string]*line
	byID map[uint64]*Request
	due  []*Request // to retry; some may have changed state since
	turn uint64     // logical time of attempts and signals
	soon int64      // no waiter times out before this monotonic time
	// offered and overdue are keys with elements that a waiter was notified of but may not have popped yet, from the
	// current and the previous tick respectively.
	offered, overdue [][]byte
	grouped          int // number of consumer group reads
	// signaled are keys, possibly undeclared, to which scripts have added elements.
	fed       [][]byte
	gathering gathering
}

// waitQueue holds the commands blocked on one key.
type line struct {
	calls []*Request // in priority order
	fed   uint64     // waiters.clock when the key last may have received elements
	// groups has a subqueue for each consumer group. In a subqueue, group is the group's name.
	groups []*line
	group  string
}

// queueFor returns the queue in which c waits for key, creating it if necessary.
func (ws *waiters) of(c *Request, key []byte) *line {
	l := ws.keys[string(key)]
	if l == nil {
		l = &line{}
		ws.keys[string(key)] = l
	}
	if !inGroup(c) {
		return l
	}
	name := string(streams.GroupOf(c.Call.Args))
	i := slices.IndexFunc(l.groups, func(g *line) bool { return g.group == name })
	if i < 0 {
		i, l.groups = len(l.groups), append(l.groups, &line{group: name})
	}
	return l.groups[i]
}

// pruneQueues deletes the empty queues of a key.
func (ws *waiters) tidy(key []byte) {
	l := ws.keys[string(key)]
	if l == nil {
		return
	}
	l.groups = slices.DeleteFunc(l.groups, func(g *line) bool { return len(g.calls) == 0 })
	if len(l.calls) == 0 && len(l.groups) == 0 {
		delete(ws.keys, string(key))
	}
}

// isGroupRead reports whether c waits for stream entries on behalf of a consumer group.
func inGroup(c *Request) bool { return c.Call.Spec.Awaits == store.Stream }

func insert(calls []*Request, c *Request) []*Request {
	i, _ := slices.BinarySearchFunc(calls, c, earlier)
	return slices.Insert(calls, i, c)
}

func remove(calls []*Request, c *Request) []*Request {
	if i, found := slices.BinarySearchFunc(calls, c, earlier); found {
		return slices.Delete(calls, i, i+1)
	}
	return calls
}

func (ws *waiters) add(c *Request) {
	w := c.Wait
	if ws.keys == nil {
		ws.keys, ws.byID = map[string]*line{}, map[uint64]*Request{}
	}
	w.keys, w.told, w.state = awaited(c.Call), false, due
	ws.all, ws.byID[w.ID] = insert(ws.all, c), c
	w.lines = nil
	for _, key := range w.keys {
		l := ws.of(c, key)
		l.calls = insert(remove(l.calls, c), c) // it may name a key twice
		w.lines = append(w.lines, l)
	}
	if inGroup(c) {
		ws.grouped++
	}
}

func (ws *waiters) remove(c *Request) {
	w := c.Wait
	if w.state == elsewhere {
		return
	}
	w.state = elsewhere
	ws.all = remove(ws.all, c)
	delete(ws.byID, w.ID)
	for i, l := range w.lines {
		l.calls = remove(l.calls, c)
		ws.tidy(w.keys[i])
	}
	if inGroup(c) {
		ws.grouped--
	}
}

// markReady schedules c for a retry in the next batch.
func (ws *waiters) try(c *Request) {
	c.Wait.state = due
	ws.due = append(ws.due, c)
}

// retryWaiters reschedules the blocking commands of a batch that was dropped, and returns the other calls.
func (ws *waiters) keep(calls []*Request) []*Request {
	return slices.DeleteFunc(calls, func(c *Request) bool {
		if c.Wait != nil {
			ws.try(c)
		}
		return c.Wait != nil
	})
}

// wasSignaled reports whether one of c's keys was signaled since its last attempt.
func (ws *waiters) wasFed(c *Request) bool {
	return slices.ContainsFunc(c.Wait.lines, func(l *line) bool { return l.fed > c.Wait.tried })
}

// registerWaiter adds a blocking command and reports whether it must be proposed. first is true if nothing precedes it
// in the batch.
func (r *Replica) receive(c *Request, first bool) (try bool) {
	w, ws := c.Wait, &r.waiters
	if before := ws.byID[w.ID]; before != nil {
		// The node has resent the command after a broken connection. Reply to the latest request.
		before.Origin, before.Deadline, before.Wait.Until, before.Wait.told = c.Origin, c.Deadline, w.Until, false
		if before.Wait.state == resting {
			r.rest(before)
		}
		return false
	}
	if was, found := r.tookBefore(c); found {
		c.Call.Out.Buf = append(c.Call.Out.Buf[:0], was.reply...)
		r.host.Finish(c, Done)
		return false
	}
	if w.Lost && !r.gotNothing(c) {
		c.Call.Out.Reset()
		c.Call.Out.Error(command.UnknownResult + " a node failed and may have popped an element for this command: check for a missing " +
			"element, then retry")
		r.host.Finish(c, Done)
		return false
	}
	ws.add(c)
	return !r.mayOvertake(c) && r.tries(c, first)
}

// needsAttempt reports whether a new blocking command must be proposed. If not, it blocks or times out the command.
func (r *Replica) tries(c *Request, first bool) bool {
	w := c.Wait
	if inGroup(c) && !w.Waited && c.Call.Spec.Flags&command.Internal == 0 {
		return true // the group must record the consumer
	}
	// An in-flight write that precedes the command may add elements.
	if !first || !r.settled() || r.stocked(c) {
		return true
	}
	if !w.IsOver(r.clock.Monotonic()) {
		r.rest(c)
		return false
	}
	return !r.dismiss(c)
}

// allApplied reports whether every logged or proposed entry has been applied.
func (r *Replica) settled() bool {
	return len(r.proposals.pending) == 0 && r.proposals.unsynced == 0 && r.applied == r.log.LastIndex()
}

// cachedWaitReply returns the cached reply if an earlier leader served c.
func (r *Replica) tookBefore(c *Request) (was recalled, found bool) {
	if c.Wait.Lost {
		was, found = r.recollection.find(c.Wait.ID)
	}
	return was, found && len(was.reply) > 0
}

// knownUnserved reports whether it is certain that no earlier leader popped an element for c.
func (r *Replica) gotNothing(c *Request) bool {
	w, st := c.Wait, r.store.Load()
	if c.Call.Spec.Flags&command.Internal != 0 {
		return true // it never pops
	}
	st.RLock()
	defer st.RUnlock()
	r.served.follow(st)
	if r.served.has(w.ID) {
		return false
	}
	return w.Since >= r.served.known ||
		!slices.ContainsFunc(awaited(c.Call), func(key []byte) bool { return st.SetSince(key, w.Since) })
}

// hasDataFor reports whether c would return a result. Before c has blocked, that includes the error for a key of the
// wrong type.
func (r *Replica) stocked(c *Request) bool {
	if inGroup(c) {
		return r.supply(c) > 0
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
func (r *Replica) supply(c *Request) int {
	st := r.store.Load()
	st.RLock()
	defer st.RUnlock()
	return streams.Supply(&command.Context{Store: st, Now: r.now()}, c.Call.Args)
}

// block marks c as blocked and notifies the host once.
func (r *Replica) rest(c *Request) {
	w := c.Wait
	w.state = resting
	r.waiters.soon = min(r.waiters.soon, w.Until)
	if w.told {
		return
	}
	st := r.store.Load()
	st.RLock()
	w.Since = st.Revision()
	st.RUnlock()
	w.told, w.Waited, w.Lost = true, true, false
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
	here := w.state != elsewhere
	if o == Done && r.foundNothing(c) {
		switch {
		case w.IsOver(r.clock.Monotonic()):
			c.Call.Out.Reset()
			c.Call.Out.NullArray()
		case !here: // no longer the leader
			o = NotExecuted
		case ws.gathering.on:
			w.state = due
			return
		case ws.wasFed(c):
			ws.try(c)
			r.host.Wake(r)
			return
		default:
			r.rest(c)
			return
		}
	}
	ws.remove(c)
	if here && o == Done {
		r.passOn(c)
	}
	r.host.Finish(c, o)
}

// foundNothing reports whether an executed blocking command had no result. A key that changed type while the command
// was blocked counts as missing.
func (r *Replica) foundNothing(c *Request) bool {
	out := &c.Call.Out
	return out.IsNull() || c.Wait.Waited && string(out.Buf) == "-"+command.ErrWrongType+"\r\n" && !r.stocked(c)
}

// timeOutLocally sends the null reply to an expired waiter. It returns false if there is data or no valid lease, in
// which case the command must go through the log.
func (r *Replica) dismiss(c *Request) bool {
	monotonic, wall := readBoth(r.clock)
	check, ok := r.lease.begin(monotonic)
	if !ok || !r.lease.held(check, monotonic, wall) || r.stocked(c) {
		return false
	}
	r.waiters.remove(c)
	c.Call.Out.Reset()
	c.Call.Out.NullArray()
	r.host.Finish(c, Done)
	return true
}

// expireWaiters finishes the waiters that have timed out.
func (r *Replica) endWaits(now int64) {
	ws := &r.waiters
	if len(ws.all) == 0 || now < ws.soon {
		return
	}
	ws.soon = math.MaxInt64
	for _, c := range slices.Clone(ws.all) {
		switch w := c.Wait; {
		case w.state != resting: // its pending attempt decides
		case !w.IsOver(now):
			ws.soon = min(ws.soon, w.Until)
		case !r.dismiss(c):
			ws.try(c)
			r.host.Wake(r)
		}
	}
}

// EndWait makes the waiter with the given ID time out, if it exists.
func (r *Replica) EndWait(id uint64) {
	if c := r.waiters.byID[id]; c != nil {
		c.Wait.End()
		r.waiters.soon = 0 // handled at the end of the round
	}
}

// ReturnWaits finishes the matching waiters with NotExecuted, except those already proposed.
func (r *Replica) ReturnWaits(match func(*Request) bool) {
	for _, c := range slices.Clone(r.waiters.all) {
		if c.Wait.state != trying && match(c) {
			r.finish(c, NotExecuted)
		}
	}
}

// releaseWaiters returns all waiters to the host after a loss of leadership or a split. Those already proposed finish
// when their proposal is resolved.
func (r *Replica) forgetWaits() {
	all := r.waiters.all
	r.waiters = waiters{}
	for _, c := range all {
		tries := c.Wait.state == trying
		c.Wait.state = elsewhere
		if !tries {
			r.host.Finish(c, NotExecuted)
		}
	}
}
