package lockqueue

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// Waiters holds the partition's blocked clients, and reserves keys for them. A write that waits for a reserved key delays only the rest
// of its pipeline, and never a transaction, because the blocked client may need one to take its element.
type Waiters interface {
	// BeginBatch is called before the writes of a batch are checked, and reports whether Delays must see them.
	BeginBatch(batch []*replica.Request) bool
	// Delays is called in order for the writes that no lock holds back, under the store's read lock. It reports whether req must wait
	// until Queue.RetryDelayed.
	Delays(req *replica.Request) bool
	// IsAwaited reports whether a client is blocked on key.
	IsAwaited(key []byte) bool
}

type noWaiters struct{}

func (noWaiters) BeginBatch([]*replica.Request) bool { return false }
func (noWaiters) Delays(*replica.Request) bool       { return false }
func (noWaiters) IsAwaited([]byte) bool              { return false }

// Attach sets the queue's Waiters, which depend on the queue in turn.
func (q *Queue) Attach(w Waiters) { q.waiters = w }

// RetryDelayed moves the parked writes to the front of the replica's queue, if any of them waits for a reserved key.
func (q *Queue) RetryDelayed() {
	if len(q.delayed) > 0 {
		q.requeue()
	}
}

// delay parks a write if it must wait for a reserved key, or follows such a write in a pipeline. It reports whether it did.
func (q *Queue) delay(req *replica.Request) bool {
	_, behind := q.delayed[req.Source()]
	if behind = behind && req.Call.Ordered && req.Call.Spec.Step == command.NoStep; !behind && !q.waiters.Delays(req) {
		return false
	}
	if req.ParkedAt == 0 {
		req.ParkedAt = q.leader.Now()
	}
	if q.delayed == nil {
		q.delayed = map[replica.Source]struct{}{}
	}
	q.writes, q.delayed[req.Source()] = append(q.writes, req), struct{}{}
	return true
}
