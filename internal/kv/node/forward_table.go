package node

import (
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// forwardTable tracks the calls in flight to other nodes, by request ID.
type forwardTable struct {
	mu      sync.Mutex
	next    uint64
	pending map[uint64]forwarded
}

// nextID returns a request ID that is unique in the cluster.
func (f *forwardTable) nextID() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.next++
	return f.next
}

// put registers a call under its request ID.
func (f *forwardTable) put(id uint64, x forwarded) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pending[id] = x
}

func (f *forwardTable) take(id uint64) (forwarded, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	x, ok := f.pending[id]
	delete(f.pending, id)
	return x, ok
}

// takeAll removes the calls that match, in the order in which they were sent.
func (f *forwardTable) takeAll(match func(forwarded) bool) []forwarded {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []forwarded
	var ids []uint64
	for id, x := range f.pending {
		if match(x) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	for _, id := range ids {
		out = append(out, f.pending[id])
		delete(f.pending, id)
	}
	return out
}

// extend extends the deadlines of all calls.
func (f *forwardTable) extend(by time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, x := range f.pending {
		x.request.Deadline += by.Nanoseconds()
	}
}

// takeByNode removes and returns the calls in flight to a node.
func (f *forwardTable) takeByNode(node cluster.NodeID) []forwarded {
	return f.takeAll(func(x forwarded) bool { return x.to == node })
}

// expireForwards gives up on forwarded calls whose deadline has passed, and on retryable ones whose partition has a new
// leader. Detecting a broken connection to a failed node can take longer than the deadline.
func (n *Node) expireForwards(now int64) {
	v := n.view.Load()
	for _, f := range n.forwards.takeAll(func(f forwarded) bool {
		if f.request.Deadline <= now {
			return true
		}
		leads := v.routing.leadership(f.request.Partition)
		if s := f.request.Forwarding; s != nil {
			return leads.Leader.Node != "" && leads.Term > s.Term
		}
		return (!f.request.IsWrite() || f.request.Wait != nil) && leads.Leader.Node != "" && leads.Leader.Node != f.to
	}) {
		n.forwardLost(f)
	}
}

// extendForwards extends the deadlines of all forwarded calls.
func (n *Node) extendForwards(by time.Duration) {
	n.forwards.extend(by)
	n.blockedForwards.extend(by)
}

// replyToAll sends an unsolicited reply to every peer.
func (n *Node) replyToAll(reply *transport.ForwardReply) {
	if v := n.view.Load(); v != nil {
		for _, m := range v.m.Members {
			if m.ID != n.id {
				n.transport.SendForwardReply(m.ID, reply)
			}
		}
	}
}

func (f *forwardTable) count() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.pending)
}
