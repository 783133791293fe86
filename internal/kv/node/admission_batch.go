package node

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// minScriptGrowth is what the scripts of one entry may add without a reservation, beyond the size of their arguments. It keeps
// small scripts at full speed on an almost full node.
const minScriptGrowth = 128 << 10

// noGrowth is a limit that every command exceeds if it may add data.
var noGrowth = command.GrowthLimit{Bytes: 1}

// batchAdmission decides about the writes of one batch.
type batchAdmission struct {
	*admission
	replica   *replica.Replica
	partition uint32
	now       int64

	result  replica.Admission
	logged  int64 // size of the admitted writes
	scripts int64 // size of those that a growth limit applies to, with their meteredGrowth
	// pending is what the writes in flight and the admitted ones may add to keys that a later write copies.
	pending int64

	loads  sizes // see refuseLargeColdWrites
	copies sizes // see measureCopies
	copied int64 // by the admitted writes
}

// Admit implements replica.Gate.
func (a *admission) Admit(r *replica.Replica, writes []*replica.Request) replica.Admission {
	b := batchAdmission{admission: a, replica: r, partition: r.Partition()}
	writes, refused, lasting := a.refuseCostly(r, writes)
	b.result.Refused = refused
	if a.spill != nil {
		var cold []*replica.Request
		writes, cold, b.loads = a.refuseLargeColdWrites(r, writes)
		b.result.Refused = append(b.result.Refused, cold...)
	}
	if a.spill != nil || a.isSmall() {
		b.copies = measureCopies(r, writes)
	}
	mayAppend := !a.volume.logLimitReached() && !a.ledger.IsSpillBehind()
	if !mayAppend || !b.admitAll(writes) {
		b.admitEach(writes, mayAppend)
	}
	if limit := &b.result.Growth; b.scripts > 0 && limit.Bytes == 0 {
		share := a.ledger.ReserveShare(a.clock.Monotonic(), b.partition)
		limit.Bytes, b.result.Bytes = minScriptGrowth+b.scripts+share, b.result.Bytes+share
	}
	if len(b.result.Admitted) > 0 {
		b.result.Bytes += lasting
	}
	a.countProposed(r, b.logged)
	a.countWaits(&b.result)
	return b.result
}

// countWaits adds the time since the previous decision about each write that had to wait then.
func (a *admission) countWaits(result *replica.Admission) {
	now, waited := a.clock.Monotonic(), time.Duration(0)
	lap := func(writes []*replica.Request, waits bool) {
		for _, req := range writes {
			waited += req.Delay.Lap(now, waits)
		}
	}
	lap(result.Admitted, false)
	lap(result.Refused, false)
	if lap(result.Waiting, true); waited > 0 {
		a.waited.Add(int64(waited))
	}
}

// needsCapacity reports whether a write can be rejected for lack of memory or disk space. Deletes cannot, and neither
// can a write that an earlier leader may have executed.
func needsCapacity(req *replica.Request) bool {
	return req.Call.NeedsCapacity() && (!req.MayHaveExecuted() || req.Delay.Deferrals > 0 || isGrowingRetry(req))
}

// isGrowingRetry reports whether a resent write has not been executed, and may add more than its own size. The sender's memory budget
// bounds what other retries add.
func isGrowingRetry(req *replica.Request) bool {
	return req.Forwarding.IsCleared() && req.Wait == nil && req.Call.Spec.Step == command.NoStep && req.Call.MayGrow()
}

func storesArguments(req *replica.Request) bool {
	return req.Call.Spec.StoresArguments != nil && !req.MayHaveExecuted() && req.Call.Spec.StoresArguments(req.Call.Args)
}

// With tiering, each argument of a write to a large collection may bring a leaf of about leafBytes into memory. Up to manyArgs of them
// need no reservation, because the leader closes the batch after about that many.
const manyArgs, leafBytes = 2 << 10, 2 << 10

func mayLoadManyLeaves(c *command.Call) bool {
	return len(c.Args) > manyArgs && c.Spec.FirstKey == 1 && c.Spec.LastKey == 1 && c.Spec.Group != "list"
}

func demandOf(partition uint32, s *state.Store, c *command.Call) capacity.Demand {
	d := capacity.Demand{Partition: partition, Payload: int64(batch.CommandSize(c.Args))}
	if c.MayGrow() {
		cold := s.Peek(func(st *store.Store) { d.Growth = c.Growth(st) })
		d.Growth += cold
	}
	if mayLoadManyLeaves(c) {
		s.View(func(st *store.Store) {
			it, _ := st.Head(c.Args[1])
			d.Growth += min(st.SizeOf(c.Args[1], it)-st.ResidentSizeOf(c.Args[1], it), int64(len(c.Args))*leafBytes)
		})
	}
	if d.Payload > capacity.SmallWrite && c.Spec.Step == command.NoStep {
		s.View(func(st *store.Store) {
			if st.Evictor.Policies() != (eviction.Policies{}) {
				for _, p := range c.Payloads() {
					d.Net += p.Net(st)
				}
			}
		})
	}
	return d
}

// isLimited reports whether a growth limit applies to a call.
func isLimited(c *command.Call) bool { return c.Spec.IsDeferrable(c.Args) }

// meteredGrowth returns the part of a call's demand that also counts toward the growth limit, which must therefore include it.
func (b *batchAdmission) meteredGrowth(c *command.Call, d capacity.Demand) int64 {
	if d.Growth > 0 && isLimited(c) && c.Spec.IsMetered(c.Args) {
		return d.Growth
	}
	return 0
}

// admitAll admits the whole batch if it is ordinary and all nodes have ample room, and reports whether it did.
func (b *batchAdmission) admitAll(writes []*replica.Request) bool {
	if b.copies.total > maxBatchCopies {
		return false
	}
	var logged, scripts, copies int64
	bytes := b.loads.total
	for _, req := range writes {
		size := int64(batch.CommandSize(req.Call.Args))
		if logged += size; size >= capacity.LargeEntry || b.volume.isDownToReserve(size) || req.Delay.Deferrals > 0 || storesArguments(req) {
			return false
		}
		if isLimited(req.Call) {
			scripts += size
		}
		switch {
		case !needsCapacity(req):
		case !req.Call.MayGrow() && !mayLoadManyLeaves(req.Call):
			bytes += size
		default:
			d := demandOf(b.partition, b.replica.State(), req.Call)
			if bytes, scripts = bytes+d.Total(), scripts+b.meteredGrowth(req.Call, d); req.Call.CopiesData() {
				copies++
			}
		}
	}
	if copies > 0 {
		bytes += copies * (b.ledger.InFlight(b.partition) + bytes)
	}
	if copies > 0 && scripts > 0 || !b.volume.fits(logged) || bytes > 0 && !b.ledger.TryReserve(b.partition, bytes) {
		return false
	}
	b.result.Admitted, b.result.Bytes, b.logged, b.scripts = writes, bytes, logged, scripts
	return true
}

// isBulkStep reports whether a call is a step of a standby that would outrun snapshots or spilling if it had priority.
func (b *batchAdmission) isBulkStep(c *command.Call) bool {
	return c.Spec.Name == command.StandbyStep &&
		(batch.CommandSize(c.Args) > capacity.SmallWrite || (b.ledger.IsSpillBehind() && b.replica.State().Access() == store.Advancing))
}

// admitEach decides about the writes one by one. Once a write has to wait, the later ones wait behind it.
func (b *batchAdmission) admitEach(writes []*replica.Request, mayAppend bool) {
	result, wall := &b.result, b.clock.WallMillis()
	result.Admitted, b.now, b.pending = writes[:0], b.clock.Monotonic(), b.ledger.InFlight(b.partition)
	for _, req := range writes {
		req.Delay.Begin(b.now, wall, req.Deadline)
		// A transaction's coordinator has already waited for capacity, and holds locks.
		decides := req.Call.Spec.Step == command.StepDecide || req.Call.Spec.Step == command.StepCommit
		// Deletes take log space too, so they also wait for the snapshot. They are admitted when they are overdue.
		needsSnapshot := !mayAppend && !decides && !req.Delay.Urgency(b.now).Overdue
		copied := b.copies.byWrite[req]
		copiesTooMuch := copied > 0 && b.copied > 0 && b.copied+copied > maxBatchCopies
		mustWait := len(result.Waiting) > 0 || needsSnapshot || copiesTooMuch
		if mustWait && (req.Call.Spec.Flags&command.Priority == 0 || b.isBulkStep(req.Call)) {
			result.Waiting = append(result.Waiting, req)
			continue
		}
		size := int64(batch.CommandSize(req.Call.Args))
		v, limit := b.checkEntry(req, size), command.GrowthLimit{}
		if v.Outcome == capacity.Admit && needsCapacity(req) {
			v, limit = b.reserve(req)
		} else if v.Outcome == capacity.Admit && storesArguments(req) {
			v = b.reserveExcess(req, size)
		}
		switch {
		case v.Outcome == capacity.Wait && !decides:
			result.Waiting = append(result.Waiting, req)
		case b.mayOverfill(req, v):
			b.setError(req.Call, v)
			result.Refused = append(result.Refused, req)
		case v.Outcome == capacity.Refuse && b.refuse(req.Call, v):
			result.Refused = append(result.Refused, req)
		default:
			result.Admitted, b.logged = append(result.Admitted, req), b.logged+size
			b.copied += copied
			if isLimited(req.Call) {
				if b.scripts += size; v.IsFarOverLimit() {
					limit = noGrowth
				}
			}
			if limit.Bytes > 0 {
				result.Growth = limit
			}
		}
	}
	if len(result.Waiting) > 0 {
		b.announce(b.now)
		b.wakeLater(b.replica)
	}
}

// mayOverfill reports whether a write must be refused although it may be a script. Far above the limit, a script runs under noGrowth, and
// is deferred if it tries to add data.
func (b *batchAdmission) mayOverfill(req *replica.Request, v capacity.Verdict) bool {
	return v.IsFarOverLimit() && (req.Delay.Deferrals > 0 || !isLimited(req.Call))
}

// checkEntry decides whether the volumes can hold the entry with this write in it.
func (b *batchAdmission) checkEntry(req *replica.Request, size int64) capacity.Verdict {
	if !needsCapacity(req) && (req.Call.Spec.Step != command.NoStep || req.MayHaveExecuted()) {
		return capacity.Verdict{} // it cannot be refused; a transaction's coordinator has checked its size
	}
	u := req.Delay.Urgency(b.now)
	if size >= capacity.LargeEntry {
		if v := b.ledger.CheckEntry(b.now, b.partition, size, u); v.Outcome != capacity.Admit {
			return v
		}
	}
	switch {
	case !needsCapacity(req) && b.volume.isDownToReserve(size): // refused at once, because small deletes would wait behind it
	case !needsCapacity(req) && u.Overdue && size > capacity.SmallWrite && b.volume.isFarOverLimit():
	case b.volume.fits(b.logged + size):
		return capacity.Verdict{}
	case b.logged > 0 || !u.Overdue:
		return capacity.Verdict{Outcome: capacity.Wait}
	}
	return capacity.Verdict{Outcome: capacity.Refuse, Resource: capacity.Entry, Node: b.name, Growth: size}
}

// reserveExcess asks the ledger for the memory of a write that stores its arguments even on a full node.
func (b *batchAdmission) reserveExcess(req *replica.Request, size int64) capacity.Verdict {
	const copies = 4 // in the entry, the log's write buffer, a message and the store
	v := b.ledger.AdmitExcess(b.now, b.partition, copies*size, req.Delay.Urgency(b.now))
	if v.Outcome == capacity.Admit {
		b.result.Bytes += copies * size
	}
	return v
}

// reserve asks the ledger for the capacity that a write needs. For a deferred script that is the first of its entry, that
// includes a higher growth limit, which it returns.
func (b *batchAdmission) reserve(req *replica.Request) (v capacity.Verdict, limit command.GrowthLimit) {
	if req.Call.MayGrow() && req.Call.CopiesData() && (b.pending > 0 || b.scripts > 0) {
		// The estimate misses what earlier writes add to the source. It is exact once they have been applied.
		if b.scripts > 0 || !b.ledger.TryReserve(b.partition, b.pending) {
			return capacity.Verdict{Outcome: capacity.Wait}, limit
		}
		b.result.Bytes += b.pending
	}
	d := demandOf(b.partition, b.replica.State(), req.Call)
	d.Growth = max(d.Growth, b.loads.byWrite[req])
	if req.Delay.Deferrals > 0 && b.scripts == 0 && isLimited(req.Call) {
		// The room is about to grow, so the limit cannot be final. The script has one attempt, and then waits for the room.
		u := req.Delay.Urgency(b.now)
		shrinking := !u.Overdue && b.ledger.IsShrinking(b.now, u.Since)
		if shrinking && req.Delay.Deferrals > 1 {
			return capacity.Verdict{Outcome: capacity.Wait}, limit
		}
		if limit = b.limitDeferred(req, &d); shrinking {
			limit.Refusal = ""
		}
	}
	if v = b.ledger.Admit(b.now, d, req.Delay.Urgency(b.now)); v.Outcome == capacity.Admit {
		b.result.Bytes, b.pending = b.result.Bytes+d.Total(), b.pending+d.Total()
		b.scripts += b.meteredGrowth(req.Call, d)
	}
	return v, limit
}

// limitDeferred returns the growth limit for another attempt at a script, and adds it to the demand. That is all that a script
// may use. But if the room would come from eviction or spilling, the limit rises in steps, so that not much more is freed than necessary.
func (b *batchAdmission) limitDeferred(req *replica.Request, d *capacity.Demand) command.GrowthLimit {
	free := b.ledger.GrowthCapacity(b.now, b.partition)
	most, estimated := scripts.MaxGrowth(free.AtBest), b.meteredGrowth(req.Call, *d)
	metered := req.Call.Spec.IsMetered(req.Call.Args)
	if metered { // unlike a script, it gets nothing beyond the free space
		most = min(most, max((free.AtBest-estimated)/2, noGrowth.Bytes))
	}
	d.Allowance = most
	if free.AtBest > free.Free {
		step := min(max(int64(minScriptGrowth)<<(2*min(req.Delay.Deferrals, 8)), free.Free/2), most)
		d.Allowance = min(step, scripts.MaxGrowth(0))
		d.Growth += step - d.Allowance // growth must fit, so it waits for the room
		if step < most {
			return command.GrowthLimit{Bytes: estimated + step}
		}
	}
	cause := command.ErrOOM
	if free.Scarcest == capacity.Storage {
		cause = "DISKFULL a volume is almost full."
	}
	if metered {
		return command.GrowthLimit{Bytes: estimated + most, Refusal: cause}
	}
	return command.GrowthLimit{Bytes: most, Refusal: scripts.GrowthRefusal(cause, most)}
}
