package standby

import "time"

const (
	// A standby at the end of the archive lists it at most every listInterval, or every urgentListInterval while it waits for an answer.
	listInterval, urgentListInterval = time.Second, 100 * time.Millisecond
	// maxListInterval limits what a wrong prediction can add to the replication lag.
	maxListInterval = 10 * time.Second
	// uploadDelay is how long after its last point an object usually appears.
	uploadDelay = time.Second
	// burstBytes is the size of a read that suggests that the primary's nodes fill objects before their interval is over.
	burstBytes = 1 << 20
)

// uploads predicts when the primary archives the log that its standby needs next, because listings are the most expensive requests.
// A standby's point is as old as the last upload of the node that is furthest behind, so that node uploads again one interval after it.
type uploads struct {
	point     *Point // nil until the standby has advanced
	reachedAt time.Time
	listedAt  time.Time // when the last listing began
	burstAt   time.Time
}

func (u *uploads) interval() time.Duration { return time.Duration(u.point.LogSeconds) * time.Second }

// areOnTime reports whether the standby keeps advancing as predicted.
func (u *uploads) areOnTime() bool {
	return u.point != nil && time.Since(u.reachedAt) < u.interval()+2*listInterval
}

// untilNext returns how long to wait before the next listing.
func (u *uploads) untilNext() time.Duration {
	if u.point == nil || time.Since(u.burstAt) < 2*u.interval() {
		return listInterval
	}
	wait := min(time.Until(timeOf(u.point.Time))+uploadDelay, time.Until(u.reachedAt)) + u.interval() // the clocks may differ
	if maxLoss := time.Duration(u.point.MaxLossSeconds) * time.Second; maxLoss > 0 {
		wait = min(wait, (maxLoss-u.interval())/2) // the primary's lease must not depend on them
	}
	return min(max(wait, listInterval-time.Since(u.listedAt)), maxListInterval)
}
