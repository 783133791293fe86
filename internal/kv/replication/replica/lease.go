package replica

import (
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// A lease lets the leader serve reads locally. Every voter refuses to vote for leaseDuration after hearing from its
// leader (see voter.go). So if a quorum has acknowledged heartbeats sent at or after time t, on the leader's
// monotonic clock, no other leader can exist before t+leaseDuration, less a margin for clock drift. (Ongaro,
// "Consensus: Bridging Theory and Practice", 6.4.1.)
//
// Two cases need special handling:
//   - A leadership transfer makes a voter campaign immediately. The leader revokes its
//     lease before sending that message and takes no new one in its term, because the
//     message may arrive late.
//   - A restarted voter does not know when it last heard from the leader. It ignores vote
//     requests for maxLeaseDuration (see noVotesUntil).
//
// The monotonic clock may stop while the machine is suspended or paused. Linux has a clock that does not, but reading
// it takes a system call, which costs more than reading a key. The wall clock keeps running or is corrected afterwards,
// and comes with the same reading. So the lease also ends when the offset between the two clocks has changed since the
// owner last checked, and heartbeats sent before then are disregarded. Setting the clock therefore briefly suspends the
// lease. The one undetected case is a wall clock that is set back by the duration of the suspension, to within 10 ms,
// before the next reading.
//
// A configuration takes effect when it is applied. The new voters can hold an election without the old ones only after
// learning from this leader that the change is committed, which is later than any heartbeat that the lease is based on.

// driftDivisor bounds how much faster a voter's monotonic clock may run than the
// leader's: a tenth. It is far above what NTP slews (0.05 %).
const driftDivisor = 10

// clockJumpTolerance is the longest suspension that does not end the lease; the drift margin covers it. Some tolerance
// is needed because the two clocks are never read at exactly the same instant.
const clockJumpTolerance = 10 * time.Millisecond

// distantPast precedes every monotonic time and is far enough from MinInt64 for arithmetic not to overflow.
const distantPast = math.MinInt64 / 2

// lease is the leader's side of the lease. Any goroutine may check it; only the owner changes it.
type lease struct {
	*member
	// until is the monotonic time at which the lease ends; 0 when there is none.
	until atomic.Int64
	// wallOffset is wall time minus monotonic time, in nanoseconds, at the owner's last check.
	wallOffset atomic.Int64
	// generation is incremented on every revocation, so that a reader can verify that it held the same lease before and
	// after a read.
	generation atomic.Uint64

	acked        map[uint64]int64 // by voter: SentAt of the newest heartbeat it answered
	awakeSince   int64            // heartbeats up to this monotonic time grant no lease
	relinquished bool             // a leadership transfer has started in this term
}

// leaseCheck identifies the lease under which a read started.
type leaseCheck struct{ generation uint64 }

// begin reports whether a read may start at now.
func (l *lease) begin(now int64) (leaseCheck, bool) {
	g := l.generation.Load()
	return leaseCheck{g}, now < l.until.Load()
}

// stillValid reports whether the lease identified by c is still valid according to both clocks. A result may be
// returned only then, because the process may have been stopped for longer than the lease since begin.
func (l *lease) stillValid(c leaseCheck, monotonic, wall int64) bool {
	return monotonic < l.until.Load() && !l.clockJumped(monotonic, wall) && l.generation.Load() == c.generation
}

// isValid reports whether the lease is valid now.
func (l *lease) isValid() bool {
	monotonic, wall := ReadBoth(l.clock)
	check, ok := l.begin(monotonic)
	return ok && l.stillValid(check, monotonic, wall)
}

// wall converts a monotonic time to wall time in nanoseconds, using the offset measured on the last tick.
func (l *lease) wall(monotonic int64) int64 { return monotonic + l.wallOffset.Load() }

// clockJumped reports whether the clock offset has changed since the owner's last check, which means that the monotonic
// clock may have stopped. Both directions count, because the wall clock may also have been set back.
func (l *lease) clockJumped(monotonic, wall int64) bool {
	drift := time.Duration(wall - monotonic - l.wallOffset.Load())
	return drift.Abs() > clockJumpTolerance
}

func (l *lease) revoke() {
	l.until.Store(0)
	l.generation.Add(1)
}

// relinquish revokes the lease for the rest of the term.
func (l *lease) relinquish() {
	l.relinquished = true
	l.revoke()
}

// reset revokes the lease after a change of term or role, and forgets the acknowledgements on which it was based.
func (l *lease) reset() {
	l.revoke()
	l.relinquished = false
	clear(l.acked)
}

// checkClocks returns the monotonic time. If the machine was suspended, it revokes the lease and disregards responses
// to earlier heartbeats.
func (l *lease) checkClocks() int64 {
	monotonic, wall := ReadBoth(l.clock)
	if l.clockJumped(monotonic, wall) {
		l.revoke()
		clear(l.acked)
		l.awakeSince = monotonic
	}
	l.wallOffset.Store(wall - monotonic)
	return monotonic
}

// acknowledge records a voter's response to the heartbeat sent at sentAt.
func (l *lease) acknowledge(from uint64, sentAt int64) {
	now := l.clock.Monotonic()
	if sentAt > l.acked[from] && sentAt > l.awakeSince && sentAt <= now {
		l.acked[from] = sentAt
		l.renew(now)
	}
}

// renew recomputes the lease from what voters have acknowledged.
func (l *lease) renew(now int64) {
	if !l.isServing() || l.relinquished || l.settings.Reads == cluster.ReadsIndex {
		return
	}
	base := l.quorumAck(l.config.Voters, now)
	if l.config.Joint() {
		base = min(base, l.quorumAck(l.config.Outgoing, now))
	}
	duration := l.timing.leaseDuration().Nanoseconds()
	if until := base + duration - duration/driftDivisor; until > l.until.Load() {
		l.until.Store(until)
	}
}

// quorumAck returns the latest time t such that a majority of voters have acknowledged a heartbeat sent at or after t.
// The leader itself counts as now.
func (l *lease) quorumAck(voters []cluster.Replica, now int64) int64 {
	ackTimes := make([]int64, 0, 7)
	for _, v := range voters {
		at, ok := l.acked[v.ID]
		switch {
		case v.ID == l.id:
			at = now
		case !ok:
			at = distantPast
		}
		ackTimes = append(ackTimes, at)
	}
	if len(ackTimes) == 0 {
		return distantPast
	}
	slices.Sort(ackTimes)
	return ackTimes[(len(ackTimes)-1)/2]
}
