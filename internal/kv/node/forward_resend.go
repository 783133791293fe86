package node

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// setTargetTerm records in request the term of the leader that the write is meant for and, if it is being resent, its
// original request ID and age.
func (n *Node) setTargetTerm(term uint64, c *replica.Request, request *transport.ForwardRequest) {
	c.MarkForwarded(term, request.ID, n.clock)
	if request.Term = term; c.Forwarding.LostTerm != 0 {
		request.RetryOf, request.AgeMs = c.Forwarding.ID, uint64(time.Duration(c.Forwarding.Age).Milliseconds())+1
	}
}

// acceptTargetTerm copies the fields set by setTargetTerm into the call. It returns false if this node leads in a
// different term, in which case the sender's routing is stale and it is sent an update.
func (n *Node) acceptTargetTerm(from cluster.NodeID, request *transport.ForwardRequest, a *remoteCall) bool {
	if request.Term == 0 {
		return true
	}
	c := &a.request
	a.sent, c.Forwarding = replica.Forwarding{ID: request.ID, Term: request.Term}, &a.sent
	if request.RetryOf != 0 {
		c.Forwarding.ID, c.Forwarding.LostTerm = request.RetryOf, request.Term-1
		c.Forwarding.Age = (time.Duration(min(request.AgeMs, 1<<40)) * time.Millisecond).Nanoseconds()
	}
	r := n.replica(c.Partition)
	if r == nil {
		return true // rejected later, for lack of a replica
	}
	leads, leading := r.Leadership()
	if leading && leads.Term != request.Term {
		n.transport.SendLeaderships(from, []cluster.Leadership{leads})
		return false
	}
	return true
}

// retargetLocally prepares a previously forwarded write for local execution, now that this node leads its partition.
func (n *Node) retargetLocally(term uint64, c *replica.Request) {
	if c.Forwarding.LostTerm == 0 {
		c.Forwarding = nil
	} else {
		c.MarkForwarded(term, 0, n.clock)
	}
}

// waitForSuccessor queues a write whose leader never reported the outcome until a new leader is elected. If the same
// leader has announced itself since, only the connection failed, and the write fails with an unknown outcome.
func (n *Node) waitForSuccessor(v *view, c *replica.Request) {
	if v.routing.at(c.Partition).lastAnnounced.Load() > c.Forwarding.LostAt {
		n.failUnknown(c)
		return
	}
	n.retryOrFail(v, c)
}
