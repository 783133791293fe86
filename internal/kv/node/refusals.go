package node

import (
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

// refusals remember from which nodes, this one included, a write of a partition was
// refused here: what they had sent behind it, not knowing, is refused as well, until
// one comes that they sent when nothing was under way.
type refusals struct {
	mu   sync.Mutex
	from map[refusal]bool
}

type refusal struct {
	node      cluster.NodeID
	partition uint32
}

// refuse notes that a write was refused.
func (r *refusals) refuse(node cluster.NodeID, partition uint32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.from[refusal{node, partition}] = true
}

// admit submits writes in order, but for those that have to be refused. It returns them,
// in the memory of writes, with those that submit did not take, and sees to it that none
// of the others follows one of them.
func (r *refusals) admit(self cluster.NodeID, writes []*replica.Request, submit func(*replica.Request) bool) (refused []*replica.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	refused = writes[:0]
	for _, c := range writes {
		k, first := refusal{self, c.Partition}, false
		switch origin := c.Origin.(type) {
		case ownWrite:
			first = origin.first
		case *remoteOrigin:
			k.node, first = origin.from, origin.first
		}
		if first {
			delete(r.from, k)
		}
		if r.from[k] || !submit(c) {
			r.from[k] = true
			refused = append(refused, c)
		}
	}
	return refused
}
