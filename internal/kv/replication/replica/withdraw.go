package replica

import (
	"maps"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Withdraw makes the replica finish the writes of abandoned clients, and the forwarded writes with the given IDs, before it proposes
// again. That holds even if it is in the middle of a long entry now. Any goroutine may call it.
func (r *Replica) Withdraw(ids map[uint64]bool) {
	q := &r.queue
	q.Lock()
	if q.closed {
		q.Unlock()
		return
	}
	if q.withdrawn == nil {
		q.withdrawn = map[uint64]bool{}
	}
	maps.Copy(q.withdrawn, ids)
	q.isWithdrawing.Store(true)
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
	ids := q.withdrawn
	q.withdrawn = nil
	q.isWithdrawing.Store(false)
	q.Unlock()
	isWithdrawn := func(req *Request) bool { return req.Call.IsAbandoned() || (req.PeerID != 0 && ids[req.PeerID]) }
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
