package node

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// address has a request say for which leader its write is meant, and what it was sent as before.
func (n *Node) address(term uint64, c *replica.Request, request *transport.ForwardRequest) {
	c.Address(term, request.ID, n.clock)
	if request.Term = term; c.Sent.Lost != 0 {
		request.Again, request.AgeMs = c.Sent.ID, uint64(time.Duration(c.Sent.Age).Milliseconds())+1
	}
}

// isAddressed takes over what address has noted, and tells whether the write is meant for the term in which this
// node leads. If it is not, its node has missed the news.
func (n *Node) isAddressed(from cluster.NodeID, request *transport.ForwardRequest, a *remoteCall) bool {
	if request.Term == 0 {
		return true
	}
	c := &a.request
	a.sent, c.Sent = replica.Sent{ID: request.ID, Term: request.Term}, &a.sent
	if request.Again != 0 {
		c.Sent.ID, c.Sent.Lost = request.Again, request.Term-1
		c.Sent.Age = (time.Duration(min(request.AgeMs, 1<<40)) * time.Millisecond).Nanoseconds()
	}
	r := n.replica(c.Partition)
	if r == nil {
		return true // it is refused for that
	}
	leads, leading := r.Leadership()
	if leading && leads.Term != request.Term {
		n.transport.SendLeading(from, []cluster.Leadership{leads})
		return false
	}
	return true
}

// takeHome prepares a write that was sent to others before, since this node leads its partition by now.
func (n *Node) takeHome(term uint64, c *replica.Request) {
	if c.Sent.Lost == 0 {
		c.Sent = nil
	} else {
		c.Address(term, 0, n.clock)
	}
}

// waitForSuccessor keeps a write whose leader did not say what became of it until there is another one. If it
// has said since then that it still leads, nobody will know: only the connection broke.
func (n *Node) waitForSuccessor(v *view, c *replica.Request) {
	if v.routing.at(c.Partition).said.Load() > c.Sent.LostAt {
		n.failUnknown(c)
		return
	}
	n.later(v, c)
}
