package router

import (
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// rejections tracks the nodes, including this one, whose write to a partition was rejected here. To preserve order, the
// writes pipelined behind it are rejected too, until one arrives that was sent with no other write in flight. The steps of
// transactions are independent of other writes; see View.keepsOrder.
type rejections struct {
	mu   sync.Mutex
	from map[rejectionKey]bool
}

type rejectionKey struct {
	node      cluster.NodeID
	partition uint32
}

// record records that a write from node was rejected.
func (r *rejections) record(node cluster.NodeID, partition uint32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.from[rejectionKey{node, partition}] = true
}

// admit submits writes in order, and returns those that submit rejects or that follow a rejected write. The result
// reuses the storage of writes.
func (r *rejections) admit(self cluster.NodeID, writes []*replica.Request, submit func(*replica.Request) bool) []*replica.Request {
	r.mu.Lock()
	defer r.mu.Unlock()
	refused := writes[:0]
	for _, req := range writes {
		k, first := rejectionKey{self, req.Partition}, false
		switch origin := req.Origin.(type) {
		case localWrite:
			first = origin.first
		case *remoteOrigin:
			k.node, first = origin.from, origin.first
		}
		if first {
			delete(r.from, k)
		}
		switch {
		case req.Call.Spec.IsTxnRequest():
			if !submit(req) {
				refused = append(refused, req)
			}
		case r.from[k] || !submit(req):
			r.from[k] = true
			refused = append(refused, req)
		}
	}
	return refused
}
