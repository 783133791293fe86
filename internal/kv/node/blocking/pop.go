package blocking

import (
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// startPop starts a blocking write.
func (svc *Service) startPop(c *command.Call) {
	// As in Redis, invalid arguments are rejected immediately, whatever the keys contain.
	now := svc.rt.Time.WallMillis()
	if c.Spec.Awaits != store.Stream { // a stream command only blocks if its arguments are valid
		svc.validate(c, now)
		if c.Out.IsError() {
			c.Finish()
			return
		}
		c.Out.Reset()
	}
	if c.Layout.BlockedUntil == 0 {
		c.Layout.BlockedAt, c.Layout.BlockedUntil = now, addSaturating(svc.rt.Clock.Monotonic(), c.Spec.Wait(c.Args))
	}
	svc.routeBlocking(c, c.Layout.BlockedAt, c.Layout.BlockedUntil)
}

// Restart implements router.Blocking.
func (svc *Service) Restart(req *replica.Request) {
	req.Call.Admitted = req.Call.Admitted || req.Wait.Waited
	svc.routeBlocking(req.Call, req.Wait.Start, req.Wait.Until)
}

// routeBlocking starts a blocking command on the partitions of its keys. start is the wall time at which the client
// blocked, and until is the monotonic time at which it times out.
func (svc *Service) routeBlocking(c *command.Call, start, until int64) {
	v := svc.router.View()
	keys := c.Spec.KeyArgs(c.Args)
	slot := v.Keys.Slot(c.Args[keys[0].Index])
	partition, samePartition := v.Keys.Partition(slot), true
	anyKey := len(c.Spec.KeySpecs) == 1 // it pops from any one of its keys
	for _, k := range keys[1:] {
		s := v.Keys.Slot(c.Args[k.Index])
		samePartition = samePartition && v.Keys.Partition(s) == partition
		if s != slot && c.Cluster {
			c.Fail(command.ErrCrossSlot)
			return
		}
	}
	switch {
	case !samePartition && anyKey:
		svc.startMultiWait(v, c, start, until)
		return
	case !samePartition:
		svc.startBlockingMove(v, c, start, until)
		return
	}
	svc.router.Route(svc.newRequest(c, partition, &replica.Wait{Start: start, Until: until}))
}

// emptyStore is used to validate a command's arguments by executing it.
var emptyStore = store.New(0)

// validate executes a command without any data, so that only invalid arguments cause an error.
func (svc *Service) validate(c *command.Call, now int64) {
	changes := c.Layout.Changes
	c.Layout.Changes = 0 // as in emptyStore
	svc.contexts.Read(c, emptyStore, now, 0, 1, ring.Spread)
	c.Layout.Changes = changes
}

// addSaturating returns monotonic + d, or math.MaxInt64 on overflow.
func addSaturating(monotonic int64, d time.Duration) int64 {
	if int64(d) > math.MaxInt64-monotonic {
		return math.MaxInt64
	}
	return monotonic + int64(d)
}

// newRequest returns the request for a blocking command on one partition. It sets the ID of w.
func (svc *Service) newRequest(c *command.Call, partition uint32, w *replica.Wait) *replica.Request {
	w.ID = svc.mux.NextID()
	return &replica.Request{
		Call: c, Partition: partition, Deadline: addSaturating(max(w.Until, svc.rt.Clock.Monotonic()), svc.rt.CallTimeout), Wait: w,
	}
}

// OnBlocked implements router.Blocking. It marks the client as blocked once the leader has reported that the call is waiting.
func (svc *Service) OnBlocked(req *replica.Request) {
	if f := req.Wait.OnBlocked; f != nil {
		f()
	}
	req.Call.Client.Block(func() { svc.unblock(req) })
}

// unblock makes a blocked call time out now. Any goroutine may call it.
func (svc *Service) unblock(req *replica.Request) {
	req.Wait.End() // in case it is resent to a new leader
	leader := svc.router.View().Leaders.Leader(req.Partition)
	if leader == svc.rt.ID {
		svc.unblockLocal(req.Partition, req.Wait.ID)
	} else if leader != "" {
		svc.sendUnblock(leader, req)
	}
}

// unblockLocal makes a call that is blocked on a local replica time out now.
func (svc *Service) unblockLocal(partition uint32, id uint64) {
	if r := svc.replicas.Get(partition); r != nil {
		svc.replicas.Post(r, func() { r.EndWait(id) })
	}
}
