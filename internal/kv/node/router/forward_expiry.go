package router

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// expireForwards gives up on forwarded calls whose deadline has passed, and on retryable ones whose partition has a new
// leader. Detecting a broken connection to a failed node can take longer than the deadline.
func (r *Router) expireForwards(now int64) {
	v := r.view.Load()
	r.mux.Sweep(r, func(call peer.Call) bool {
		req := call.State.(*replica.Request)
		if r.isOverdue(req, now) {
			return true
		}
		leads := v.Leaders.Leadership(req.Partition)
		if s := req.Forwarding; s != nil {
			return leads.Leader.Node != "" && leads.Term > s.Term
		}
		return (!req.IsWrite() || req.Wait != nil) && leads.Leader.Node != "" && leads.Leader.Node != call.To
	})
}

// isOverdue reports whether it is time to give up on the reply to a forwarded call. A blocking pop may have been sent just before its
// deadline. The leader then has a full call timeout to propose it, and replica.ConfirmTimeout to commit it.
func (r *Router) isOverdue(req *replica.Request, now int64) bool {
	if req.IsBlockingPop() {
		now -= (r.rt.CallTimeout + replica.ConfirmTimeout).Nanoseconds()
	}
	return req.ExtendedDeadline(r.stalls.Elapsed(req.Partition)) <= now
}

// blockedCheckInterval is how often calls that are blocked on other nodes are checked if no leader has changed.
const blockedCheckInterval = time.Second

// checkBlockedForwards resends calls that are blocked on a former leader, and ends those whose deadline has passed.
func (r *Router) checkBlockedForwards(now int64) {
	if now < r.nextBlockedCheck && !r.leadersChanged.Swap(false) {
		return
	}
	r.nextBlockedCheck = now + blockedCheckInterval.Nanoseconds()
	v := r.view.Load()
	r.mux.AbandonBlocked(r, func(call peer.Call) bool {
		req := call.State.(*replica.Request)
		leader := v.Leaders.Leader(req.Partition)
		return r.isOverdue(req, now) || leader != "" && leader != call.To
	})
}
