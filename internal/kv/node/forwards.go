package node

import (
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// forwardTable tracks the calls in flight to other nodes, by request ID.
type forwards struct {
	mu   sync.Mutex
	next uint64
	open map[uint64]forwarded
}

// nextID returns a request ID that is unique in the cluster.
func (f *forwards) number() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.next++
	return f.next
}

// put registers a call under its request ID.
func (f *forwards) put(id uint64, x forwarded) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.open[id] = x
}

func (f *forwards) take(id uint64) (forwarded, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	x, ok := f.open[id]
	delete(f.open, id)
	return x, ok
}

// takeAll removes the calls that match, in the order in which they were sent.
func (f *forwards) takeAll(match func(forwarded) bool) []forwarded {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []forwarded
	var ids []uint64
	for id, x := range f.open {
		if match(x) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	for _, id := range ids {
		out = append(out, f.open[id])
		delete(f.open, id)
	}
	return out
}

// extend extends the deadlines of all calls.
func (f *forwards) extend(by time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, x := range f.open {
		x.request.Deadline += by.Nanoseconds()
	}
}

// takeByNode removes and returns the calls in flight to a node.
func (f *forwards) lostTo(node cluster.NodeID) []forwarded {
	return f.takeAll(func(x forwarded) bool { return x.to == node })
}

// expireForwards gives up on forwarded calls whose deadline has passed, and on retryable ones whose partition has a new
// leader. Detecting a broken connection to a failed node can take longer than the deadline.
func (n *Node) endForwards(now int64) {
	v := n.view.Load()
	for _, f := range n.forwards.takeAll(func(f forwarded) bool {
		if f.request.Deadline <= now {
			return true
		}
		leads := v.routing.leading(f.request.Partition)
		if s := f.request.Sent; s != nil {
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
	n.away.extend(by)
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

func (f *forwards) count() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.open)
}
