package stall

import (
	"math"
	"sync/atomic"
	"time"
)

// AnyPartition stands for the partition of a call that may use several, or may have to wait for one that does.
const AnyPartition = math.MaxUint32

// Deadline is the time at which a call gives up waiting for a partition that does not respond. The time that the call spends on work,
// or behind other work that makes progress, does not count. That time has three sources:
//
//   - The Tracker, for long commands on any node, and for the splits, merges and backlogs of the call's partition.
//   - A Credit, for the work of the calls that share a queue with it.
//   - Extend, for its own work.
//
// A Deadline is not safe for concurrent changes.
type Deadline struct {
	base      int64 // the deadline minus the totals of its sources
	stalls    *Tracker
	partition uint32
	credit    *Credit
	joinedAt  int64 // the total of credit at Join
}

// Credit adds up the time that does not count for a group of calls. It is safe for concurrent use, and the zero value is empty.
type Credit struct{ total atomic.Int64 }

// Add extends the deadlines that have joined.
func (c *Credit) Add(d time.Duration) { c.total.Add(d.Nanoseconds()) }

// Deadline returns a deadline for a call in a partition, which is at the given monotonic time unless it is extended.
func (t *Tracker) Deadline(partition uint32, at int64) Deadline {
	return Deadline{base: at - t.Elapsed(partition), stalls: t, partition: partition}
}

// At returns the deadline as a monotonic time.
func (d *Deadline) At() int64 {
	extension := d.stalls.Elapsed(d.partition) + d.credited()
	return min(d.base, math.MaxInt64-extension) + extension
}

// Extend postpones the deadline.
func (d *Deadline) Extend(by time.Duration) {
	d.base = min(d.base, math.MaxInt64-by.Nanoseconds()) + by.Nanoseconds()
}

// Join makes the deadline follow a credit, up to Max. It keeps what an earlier credit has added. If c is nil, it follows none.
func (d *Deadline) Join(c *Credit) {
	d.Extend(time.Duration(d.credited()))
	if d.credit = c; c != nil {
		d.joinedAt = c.total.Load()
	}
}

func (d *Deadline) credited() int64 {
	if d.credit == nil {
		return 0
	}
	return min(d.credit.total.Load()-d.joinedAt, Max.Nanoseconds())
}
