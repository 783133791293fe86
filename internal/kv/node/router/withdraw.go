package router

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// WithdrawAbandoned implements withdrawal.Holder. The router's own queues need no search, because it checks each write that leaves them.
func (r *Router) WithdrawAbandoned(ask func(to cluster.NodeID, id uint64)) {
	r.Withdraw(nil)
	r.mux.Each(r, func(call peer.Call) {
		if call.State.(*replica.Request).Call.IsAbandoned() {
			ask(call.To, call.ID)
		}
	})
}

// Withdraw implements withdrawal.Holder.
func (r *Router) Withdraw(ids map[uint64]bool) {
	for _, local := range r.replicas.All() {
		local.Withdraw(ids)
	}
}

// WithdrawFrom implements withdrawal.Holder.
func (r *Router) WithdrawFrom(sender cluster.NodeID) {
	now := r.rt.Clock.Monotonic()
	for _, local := range r.replicas.All() {
		local.WithdrawFrom(sender, now)
	}
}
