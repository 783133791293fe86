package replica

import (
	"maps"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// withdrawals selects the forwarded writes that must not run.
type withdrawals struct {
	ids map[uint64]bool
	// lostAt is the monotonic time at which the connection to a sender broke.
	lostAt map[cluster.NodeID]int64
}

func (w withdrawals) includes(req *Request) bool {
	if req.PeerID != 0 && w.ids[req.PeerID] {
		return true
	}
	// A step of a transaction stays, because it may carry a decision that has been made. A write that has arrived on a new connection
	// stays too, because its sender still waits for it.
	lostAt, ok := w.lostAt[req.Peer]
	return ok && req.ReceivedAt <= lostAt && !req.Call.Spec.IsTxnRequest()
}

// Withdraw makes the replica finish the writes of abandoned clients, and the forwarded writes with the given IDs, before it proposes
// again. That holds even if it is in the middle of a long entry now. Any goroutine may call it.
func (r *Replica) Withdraw(ids map[uint64]bool) {
	r.addWithdrawals(func(w withdrawals) { maps.Copy(w.ids, ids) })
}

// WithdrawFrom is like Withdraw for the writes that a peer has forwarded up to the given monotonic time.
func (r *Replica) WithdrawFrom(peer cluster.NodeID, until int64) {
	r.addWithdrawals(func(w withdrawals) { w.lostAt[peer] = until })
}

func (r *Replica) addWithdrawals(add func(withdrawals)) {
	q := &r.queue
	q.Lock()
	if q.closed {
		q.Unlock()
		return
	}
	if !q.isWithdrawing.Swap(true) {
		q.withdrawn = withdrawals{ids: map[uint64]bool{}, lostAt: map[cluster.NodeID]int64{}}
	}
	add(q.withdrawn)
	q.Unlock()
	r.host.Wake(r)
}

// finishWithdrawn carries out Withdraw. Most writes get an error, because NotExecuted would make the host hold back the writes of other
// clients too.
func (r *Replica) finishWithdrawn() {
	q := &r.queue
	if !q.isWithdrawing.Load() {
		return
	}
	q.Lock()
	withdrawn := q.withdrawn
	q.withdrawn = withdrawals{}
	q.isWithdrawing.Store(false)
	q.Unlock()
	isWithdrawn := func(req *Request) bool { return req.Call.IsAbandoned() || withdrawn.includes(req) }
	r.hooks.Locks.Release(isWithdrawn)
	for _, req := range (&Leader{r}).TakeQueued(isWithdrawn) {
		if req.Wait != nil || req.MayHaveExecuted() {
			r.finish(req, NotExecuted)
			continue
		}
		req.Call.Out.Reset()
		req.Call.Out.Error(command.ErrAbandoned)
		r.finish(req, Done)
	}
}
