package stall

import "time"

// Under overload, calls wait in many queues behind others that do complete. If they timed out there, writes would have an unknown outcome
// although nothing has failed. So while calls succeed late, the time does not count for the calls behind them, and the cluster slows down.

// lateShare is the part of the command timeout after which a call that succeeds shows a backlog.
const lateShare = 4

// Succeeded records that a partition has executed a call with the default timeout, and with the given deadline as extended so far.
func (t *Tracker) Succeeded(partition uint32, deadline int64) {
	now := t.clock.Monotonic()
	if t.interval == 0 || time.Duration(deadline-now) > t.callTimeout-t.callTimeout/lateShare {
		return
	}
	if unreported := t.pausesOf(partition).since(now); unreported >= t.interval/2 {
		t.report(unreported, []uint32{partition})
	}
}

// since returns the time since the latest report.
func (c *counter) since(now int64) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Duration(now - c.last)
}
