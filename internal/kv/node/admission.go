package node

import (
	"fmt"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/capacity"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/store"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// admissionRetry is the interval at which a write that waits for capacity is checked again.
const admissionRetry = 10 * time.Millisecond

// A capacity report travels as the reply to a request that was never sent, which earlier releases ignore.
const reportID = 0

// admission keeps the replicas of every partition within their memory and disk limits: it admits, delays or refuses
// writes just before the leader proposes them. Package capacity makes the decisions.
type admission struct {
	ledger *capacity.Ledger
	volume *volume
	clock  replica.Clock
	// broadcast sends a reply to every peer, and hasPeers reports whether there are any.
	broadcast func(*transport.ForwardReply)
	hasPeers  func() bool
	// wake schedules a flush of a replica, and afterFunc runs a function after a delay.
	wake      func(*replica.Replica)
	afterFunc func(time.Duration, func())

	waking sync.Map // replicas with a pending wake-up timer
}

var _ replica.Gate = (*admission)(nil)

func newAdmission(n *Node) *admission {
	return &admission{
		ledger: capacity.New(n.opts.Name, int64(n.opts.MemoryLimit)), clock: n.clock, hasPeers: n.HasPeers, afterFunc: n.afterFunc,
		wake:      func(r *replica.Replica) { n.shardOf(r.Partition()).Wake(r) },
		broadcast: n.replyToAll, volume: &n.volume,
	}
}

// tick runs every housekeepingInterval.
func (a *admission) tick(now int64) {
	a.ledger.Tick(now)
	a.announce(now)
}

func (a *admission) announce(now int64) {
	a.ledger.Announce(now, func(report []byte) {
		a.broadcast(&transport.ForwardReply{ID: reportID, Status: transport.ForwardOK, Reply: report})
	})
}

// receive handles a peer's capacity report. It returns false if the reply is not one.
func (a *admission) receive(from string, reply *transport.ForwardReply) bool {
	if reply.ID != reportID {
		return false
	}
	report, ok := capacity.Decode(reply.Reply)
	if ok {
		a.ledger.Receive(a.clock.Monotonic(), from, report)
	}
	return ok
}

// Account implements replica.Gate.
func (a *admission) Account(size capacity.Replica, garbage capacity.Garbage) capacity.Pressure {
	pressure, freed := a.ledger.Update(size, garbage)
	if freed {
		a.announce(a.clock.Monotonic())
	}
	return pressure
}

// MayApply implements replica.Gate.
func (a *admission) MayApply(r *replica.Replica) bool {
	may := a.ledger.MayApply(a.clock.Monotonic())
	if !may {
		a.wakeLater(r)
	}
	return may
}

// ReserveLog implements replica.Gate.
func (a *admission) ReserveLog(bytes int64) bool { return a.volume.reserve(bytes) }

// ReleaseLog implements replica.Gate.
func (a *admission) ReleaseLog(bytes int64) { a.volume.reserved.Add(-bytes) }

// Fits implements replica.Gate.
func (a *admission) Fits(bytes int64) bool {
	u := a.ledger.Usage()
	return u.Limit == 0 || u.Live+u.Garbage+bytes+bytes/4 <= u.Limit // a quarter extra for the index
}

func (a *admission) wakeLater(r *replica.Replica) {
	if _, runs := a.waking.LoadOrStore(r, nil); !runs {
		a.afterFunc(admissionRetry, func() {
			a.waking.Delete(r)
			a.wake(r)
		})
	}
}

// needsCapacity reports whether a write can be rejected for lack of memory or disk space. Deletes cannot, and neither
// can a write that an earlier leader may have executed.
func needsCapacity(c *replica.Request) bool {
	return c.Call.Spec.Flags&command.DenyOOM != 0 && !c.MayHaveExecuted()
}

func demandOf(partition uint32, st *store.Store, c *command.Call) capacity.Demand {
	d := capacity.Demand{Partition: partition, Payload: int64(command.CommandSize(c.Args))}
	if c.Spec.MayGrow() {
		st.RLock()
		d.Growth = c.Growth(st)
		st.RUnlock()
	}
	return d
}

// Admit implements replica.Gate.
func (a *admission) Admit(r *replica.Replica, writes []*replica.Request) (result replica.Admission) {
	partition, st := r.Partition(), r.Store()
	for _, c := range writes {
		if needsCapacity(c) {
			d := demandOf(partition, st, c.Call)
			result.Bytes += d.Payload + d.Growth
		}
	}
	mayAppend := !a.volume.logLimitReached()
	if mayAppend && (result.Bytes == 0 || a.ledger.TryReserve(partition, result.Bytes)) {
		result.Admitted = writes
		return result
	}
	now, wall := a.clock.Monotonic(), a.clock.WallMillis()
	result = replica.Admission{Admitted: writes[:0]}
	for _, c := range writes {
		c.Delay.Begin(now, wall, c.Deadline)
		// A transaction's coordinator has already waited for capacity, and holds locks.
		decides := c.Call.Spec.Step == command.StepDecide || c.Call.Spec.Step == command.StepCommit
		// Deletes take log space too, so they also wait for the snapshot. They are admitted when they are overdue.
		needsSnapshot := !mayAppend && !decides && !c.Delay.Urgency(now).Overdue
		if (len(result.Waiting) > 0 || needsSnapshot) && !isPriority(c) {
			result.Waiting = append(result.Waiting, c)
			continue
		}
		var v capacity.Verdict
		if needsCapacity(c) {
			d := demandOf(partition, st, c.Call)
			if v = a.ledger.Admit(now, d, c.Delay.Urgency(now)); v.Outcome == capacity.Admit {
				result.Bytes += d.Payload + d.Growth
			}
		}
		switch {
		case v.Outcome == capacity.Wait && !decides:
			result.Waiting = append(result.Waiting, c)
		case v.Outcome == capacity.Refuse && a.refuse(c.Call, v):
			result.Refused = append(result.Refused, c)
		default:
			result.Admitted = append(result.Admitted, c)
		}
	}
	if len(result.Waiting) > 0 {
		a.announce(now)
		a.wakeLater(r)
	}
	return result
}

// refuse sets the call's error reply and returns true. A script is not refused: it runs, and fails if it tries to add
// data.
func (a *admission) refuse(c *command.Call, v capacity.Verdict) bool {
	if c.Spec.WhenFull != nil {
		c.Args = c.Spec.WhenFull(c.Args, a.message(v))
		return false
	}
	c.Out.Reset()
	c.Out.Error(a.message(v))
	return true
}

// refuseEarly refuses a write before it is queued, for a leader whose log is full and may not take another entry.
func (a *admission) refuseEarly(partition uint32, c *command.Call) bool {
	if c.Spec.Flags&command.DenyOOM == 0 {
		return false
	}
	v := a.ledger.Check(a.clock.Monotonic(), capacity.Demand{Partition: partition}, capacity.Urgency{Since: a.clock.WallMillis()})
	return v.Outcome == capacity.Refuse && a.refuse(c, v)
}

// message returns the error reply for a refusal.
func (a *admission) message(v capacity.Verdict) string {
	switch {
	case v.Resource == capacity.Storage:
		return fmt.Sprintf("DISKFULL the volume of node %s is almost full: %s; reads and deletes still work", v.Node, diskAdvice(v))
	case v.Resource == capacity.Log:
		return fmt.Sprintf("DISKFULL the volume of node %s has no space for the log until a snapshot is written: try again, or enlarge "+
			"the volume; reads and deletes still work", v.Node)
	case v.Resource == capacity.Pinned:
		return fmt.Sprintf("%s Node %s is writing a snapshot that holds %s, and its limit is %s: try again.",
			command.ErrOOM, v.Node, mebibytes(v.Used), mebibytes(v.Limit))
	case !a.hasPeers():
		return command.ErrOOM // exactly as Redis
	case v.Used < v.Limit:
		return fmt.Sprintf("%s Node %s uses %s of its %s limit, and the command adds %s.",
			command.ErrOOM, v.Node, mebibytes(v.Used), mebibytes(v.Limit), mebibytes(v.Growth))
	}
	return fmt.Sprintf("%s Node %s uses %s of its %s limit.", command.ErrOOM, v.Node, mebibytes(v.Used), mebibytes(v.Limit))
}

// diskAdvice tells the operator how to free enough storage for writes to resume.
func diskAdvice(v capacity.Verdict) string {
	const unit = 1 << 20
	excess := v.Used + v.Growth - v.Limit
	if v.Limit <= v.Growth {
		return fmt.Sprintf("enlarge it or remove other files, to free at least %d MiB", (2*(v.Used+v.Growth)-v.Limit)/unit+1)
	}
	return fmt.Sprintf("delete at least %d MiB of the %s of data on it, or enlarge it", (excess+v.Limit/256)/unit+1, mebibytes(v.Used))
}

func mebibytes(bytes int64) string { return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20)) }
