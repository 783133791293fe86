package replica

import (
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
	"github.com/ringkv/ringkv/internal/kv/types/streams"
)

// Calls that wait for elements wait at the leader of their partition, which sees every write.
// One that may add elements to a key is followed, in the same batch, by those who wait for them,
// and nobody comes in between:
//
//	batch  RPUSH jobs a b
//	       RINGKV.TAKE 7 BLPOP jobs 0      who waits longest
//	       RINGKV.TAKE 9 BLPOP jobs 5      the next one
//
// They take elements as every write does, through the log, so an element is handed out once. Who
// finds nothing after all replies null there, and goes on waiting. A leader that ceases to lead
// gives all of them back to the nodes of their clients, which ask the next one.
//
// What is in a stream goes to each group of consumers, so those of one group wait in a line of their own.
// They also hear it when their group is gone, or the key is something else: so the changes of each batch
// are looked at, whatever made them (see serveChanged).
//
// When a leader has changed, those who wait do not come to the next one in the order in which they began. So it lets
// them gather for a moment before it hands out what was added since then.
//
// Nothing is missed: who finds nothing tries again if a key was fed meanwhile, and who was served
// has the next one try if there is more.

// waiters are the calls that wait at the leader.
type waiters struct {
	all  []*Request // in the order in which they are served
	keys map[string]*line
	byID map[uint64]*Request
	due  []*Request // a part of all that may have changed its mind
	turn uint64     // counts tries and feedings
	soon int64      // no time is over before, on the monotonic clock
	// offered are keys with something that somebody was told of who has not taken it yet: since the
	// last tick, and in the one before.
	offered, overdue [][]byte
	grouped          int // how many wait for a group
	// fed are keys to which scripts have added something that they may not have named before.
	fed       [][]byte
	gathering gathering
}

// line is those that wait for a key.
type line struct {
	calls []*Request // in the order in which they are served
	fed   uint64     // when the key last got elements, perhaps, in turns
	// groups are the lines of those that wait for their group, of which this is the name.
	groups []*line
	group  string
}

// of returns the line in which a call waits for a key, and makes it if there is none.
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

// tidy forgets the lines of a key in which nobody waits.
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

// inGroup tells whether a call waits for entries of a stream that its group has not got.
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

// try has a call try again with the next batch.
func (ws *waiters) try(c *Request) {
	c.Wait.state = due
	ws.due = append(ws.due, c)
}

// keep has the calls of a batch that did not get into the log try again, and returns those that
// do not wait here.
func (ws *waiters) keep(calls []*Request) []*Request {
	return slices.DeleteFunc(calls, func(c *Request) bool {
		if c.Wait != nil {
			ws.try(c)
		}
		return c.Wait != nil
	})
}

// wasFed tells whether a call has to try again, because a key was fed since it last did.
func (ws *waiters) wasFed(c *Request) bool {
	return slices.ContainsFunc(c.Wait.lines, func(l *line) bool { return l.fed > c.Wait.tried })
}

// receive takes a call that may wait, and tells whether it has to try. first says that nothing
// is in the batch before it.
func (r *Replica) receive(c *Request, first bool) (try bool) {
	w, ws := c.Wait, &r.waiters
	if before := ws.byID[w.ID]; before != nil {
		// Its node has asked again: the connection broke. Who asked last hears of it.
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

// tries tells whether a call that has come has to try. If it need not, it rests, or is answered.
func (r *Replica) tries(c *Request, first bool) bool {
	w := c.Wait
	if inGroup(c) && !w.Waited && c.Call.Spec.Flags&command.Internal == 0 {
		return true // the group notes that the consumer has asked
	}
	// What is still on its way may bring something, and come before it.
	if !first || !r.settled() || r.stocked(c) {
		return true
	}
	if !w.IsOver(r.clock.Monotonic()) {
		r.rest(c)
		return false
	}
	return !r.dismiss(c)
}

// settled tells whether all that is in the log, or on its way there, is applied.
func (r *Replica) settled() bool {
	return len(r.proposals.pending) == 0 && r.proposals.unsynced == 0 && r.applied == r.log.LastIndex()
}

// tookBefore returns what an earlier leader served a call with, if that is remembered.
func (r *Replica) tookBefore(c *Request) (was recalled, found bool) {
	if c.Wait.Lost {
		was, found = r.recollection.find(c.Wait.ID)
	}
	return was, found && len(was.reply) > 0
}

// gotNothing tells whether it is certain that an earlier leader served a call with nothing.
func (r *Replica) gotNothing(c *Request) bool {
	w, st := c.Wait, r.store.Load()
	if c.Call.Spec.Flags&command.Internal != 0 {
		return true // it never takes anything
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

// stocked tells whether a call would find something, be it a key of another type when it has just
// come.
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

// supply returns about how many calls like one of a group would get something, be it an error.
func (r *Replica) supply(c *Request) int {
	st := r.store.Load()
	st.RLock()
	defer st.RUnlock()
	return streams.Supply(&command.Context{Store: st, Now: r.now()}, c.Call.Args)
}

// rest has a call wait that found nothing, and tells the host.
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

// finish gives a call back to the host, unless it goes on waiting.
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
		case !here: // this replica does not lead any more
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

// foundNothing tells whether a call that was executed has got nothing. When the type of a key has
// changed while it waited, it goes on, as if the key was not there.
func (r *Replica) foundNothing(c *Request) bool {
	out := &c.Call.Out
	return out.IsNull() || c.Wait.Waited && string(out.Buf) == "-"+command.ErrWrongType+"\r\n" && !r.stocked(c)
}

// dismiss ends a call whose time is over and for which there is nothing. It returns false if this
// replica cannot know that alone: then the log has to say it.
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

// endWaits answers the calls whose time is over.
func (r *Replica) endWaits(now int64) {
	ws := &r.waiters
	if len(ws.all) == 0 || now < ws.soon {
		return
	}
	ws.soon = math.MaxInt64
	for _, c := range slices.Clone(ws.all) {
		switch w := c.Wait; {
		case w.state != resting: // what it finds decides
		case !w.IsOver(now):
			ws.soon = min(ws.soon, w.Until)
		case !r.dismiss(c):
			ws.try(c)
			r.host.Wake(r)
		}
	}
}

// EndWait ends the time of a call that waits here, if it does.
func (r *Replica) EndWait(id uint64) {
	if c := r.waiters.byID[id]; c != nil {
		c.Wait.End()
		r.waiters.soon = 0 // the end of the round looks after it
	}
}

// ReturnWaits gives back the calls that wait here and match.
func (r *Replica) ReturnWaits(match func(*Request) bool) {
	for _, c := range slices.Clone(r.waiters.all) {
		if c.Wait.state != trying && match(c) {
			r.finish(c, NotExecuted)
		}
	}
}

// forgetWaits gives back all calls that wait, when this replica does not lead any more. What
// becomes of those that try is seen when it is settled.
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
