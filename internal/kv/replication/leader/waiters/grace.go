package waiters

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
func (s *Set) beginGracePeriod() {
	if !s.leader.IsFirst() {
		s.grace = gracePeriod{true, s.leader.State().Revision(), s.leader.Ticks() + graceTicks}
	}
}

// mayOvertake reports whether serving w now could overtake older waiters that have not been resubmitted yet. Elements
// that existed at the election cannot have had waiters.
func (s *Set) mayOvertake(w *waiter) bool {
	return s.grace.active && (s.anyKeySetSince(w, s.grace.since) || !s.hasDataFor(w))
}

// endGracePeriod retries the collected waiters in priority order once the grace period is over.
func (s *Set) endGracePeriod() {
	if !s.grace.active || s.leader.Ticks() < s.grace.until || !s.leader.IsServing() {
		return
	}
	s.grace.active, s.ready = false, nil
	for _, w := range slices.Clone(s.all) {
		if w.state == waitReady && s.needsAttempt(w, true) {
			s.wake(w)
		}
	}
}
