package router

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// setTargetTerm records in request the term of the leader that the write is meant for and, if it is being resent, its
// original request ID and age.
func (r *Router) setTargetTerm(term uint64, req *replica.Request, request *transport.ForwardRequest) {
	req.MarkForwarded(term, request.ID, r.rt.Clock)
	if request.Term = term; req.Forwarding.LostTerm != 0 {
		markAsRetry(request, req.Forwarding)
	}
}

func markAsRetry(request *transport.ForwardRequest, f *replica.Forwarding) {
	request.Term, request.RetryOf, request.AgeMs = f.Term, f.ID, uint64(time.Duration(f.Age).Milliseconds())+1
}

// RetryAge returns the replica.Forwarding.Age of a request that has been resent.
func RetryAge(request *transport.ForwardRequest) int64 {
	return (time.Duration(min(request.AgeMs, 1<<40)) * time.Millisecond).Nanoseconds()
}

// acceptTargetTerm copies the fields set by setTargetTerm into the call. It returns false if this node leads in a
// different term, in which case the sender's routing is stale and it is sent an update.
func (r *Router) acceptTargetTerm(from cluster.NodeID, request *transport.ForwardRequest, a *remoteCall) bool {
	if request.Term == 0 {
		return true
	}
	req := &a.request
	a.sent, req.Forwarding = replica.Forwarding{ID: request.ID, Term: request.Term}, &a.sent
	if request.RetryOf != 0 {
		req.Forwarding.ID, req.Forwarding.LostTerm = request.RetryOf, request.Term-1
		req.Forwarding.Age = RetryAge(request)
	}
	local := r.replicas.Get(req.Partition)
	if local == nil {
		return true // rejected later, for lack of a replica
	}
	leads, leading := local.Leadership()
	if leading && leads.Term != request.Term {
		r.announce(from, []cluster.Leadership{leads})
		return false
	}
	return true
}

// retargetLocally prepares a previously forwarded write for local execution, now that this node leads its partition.
func (r *Router) retargetLocally(term uint64, req *replica.Request) {
	if req.Forwarding.LostTerm == 0 {
		req.Forwarding = nil
	} else {
		req.MarkForwarded(term, 0, r.rt.Clock)
	}
}

// waitForSuccessor queues a write whose leader never reported the outcome until a new leader is elected. If the same
// Leader has announced itself since, only the connection failed, and the write fails with an unknown outcome.
func (r *Router) waitForSuccessor(v *View, req *replica.Request) {
	if v.Leaders.at(req.Partition).lastAnnounced.Load() > req.Forwarding.LostAt {
		r.failUnknown(req)
		return
	}
	r.retryOrFail(v, req)
}
