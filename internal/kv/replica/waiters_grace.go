package replica

import "slices"

// graceTicks is how long a new leader waits for blocked commands to be resubmitted. Nodes check ten times a second, and
// immediately when the connection to the old leader breaks.
const graceTicks = 4

// gracePeriod is the time after a leader change during which waiters are collected but not served.
type gracePeriod struct {
	active bool
	since  uint64 // revision at the election
	until  uint64 // in ticks
}

// beginGracePeriod is called on election. A partition's first leader needs no grace period.
func (r *Replica) beginGracePeriod() {
	if r.raftTerm <= initialTerm+1 {
		return
	}
	st := r.store.Load()
	st.RLock()
	defer st.RUnlock()
	r.waiters.grace = gracePeriod{true, st.Revision(), r.ticks + graceTicks}
}

// mayOvertake reports whether serving c now could overtake older waiters that have not been resubmitted yet. Elements
// that existed at the election cannot have had waiters.
func (r *Replica) mayOvertake(c *Request) bool {
	g := &r.waiters.grace
	if !g.active {
		return false
	}
	st := r.store.Load()
	st.RLock()
	fresh := slices.ContainsFunc(c.Wait.keys, func(key []byte) bool { return st.SetSince(key, g.since) })
	st.RUnlock()
	return fresh || !r.hasDataFor(c)
}

// endGracePeriod retries the collected waiters in priority order once the grace period is over.
func (r *Replica) endGracePeriod() {
	ws := &r.waiters
	if !ws.grace.active || r.ticks < ws.grace.until || !r.leading || r.appliedTerm != r.raftTerm {
		return
	}
	ws.grace.active, ws.ready = false, nil
	for _, c := range slices.Clone(ws.all) {
		if c.Wait.state == waitReady && r.needsAttempt(c, true) {
			ws.markReady(c)
			r.host.Wake(r)
		}
	}
}
