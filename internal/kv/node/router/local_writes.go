package router

import (
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// localWrites collects the writes of one Submit call for partitions that this node leads, which is the common case. The
// writes share one allocation and one acquisition of each node-wide lock.
type localWrites struct {
	router    *Router
	view      *View // with which the calls are routed
	now       int64 // monotonic time at which the calls arrived
	remaining int   // calls of the Submit that have not been started
	writes    []replica.Request
}

// maxBatch bounds the shared allocation that a single delayed write can keep alive.
const maxBatch = 64

func (b *localWrites) add(p routing.Part, deadline int64) {
	if b.router.rejectInvalid(p.Partition, p.Call) {
		p.Call.Finish()
		return
	}
	if len(b.writes) == cap(b.writes) {
		b.send()
		b.writes = make([]replica.Request, 0, min(b.remaining, maxBatch))
	}
	b.writes = append(b.writes, replica.Request{
		Call: p.Call, Partition: p.Partition, LastNode: b.router.rt.ID,
		Deadline: deadline, BaseDeadline: deadline - b.router.stalls.Elapsed(p.Partition),
	})
}

// send submits the collected writes to their replicas. The caller must not touch a write once it has been queued or
// submitted.
func (b *localWrites) send() {
	r, count := b.router, len(b.writes)
	if count == 0 {
		return
	}
	first := r.sequence.Add(uint64(count)) - uint64(count) + 1
	var buf [maxBatch]*replica.Request
	writes := buf[:count]
	for i := range writes {
		writes[i] = &b.writes[i]
		writes[i].Sequence = first + uint64(i)
	}
	b.writes = b.writes[count:]
	r.propose(r.admit(b.view, writes, r.rt.ID, notRetried))
}
