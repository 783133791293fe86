package node

import (
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

// batch collects the writes of one Submit call for partitions that this node leads, which is the common case. The
// writes share one allocation and one acquisition of each node-wide lock.
type batch struct {
	node      *Node
	now       int64 // monotonic time at which the calls arrived
	remaining int   // calls of the Submit that have not been started
	writes    []replica.Request
	barrier   *txnBarrier // nil if there are no cross-partition writes
}

// maxBatch bounds the shared allocation that a single delayed write can keep alive.
const maxBatch = 64

func (b *batch) add(p command.Part, deadline int64) {
	if b.node.rejectInvalid(p.Partition, p.Call) {
		p.Call.Finish()
		return
	}
	if len(b.writes) == cap(b.writes) {
		b.send()
		b.writes = make([]replica.Request, 0, min(b.remaining, maxBatch))
	}
	b.writes = append(b.writes, replica.Request{Call: p.Call, Partition: p.Partition, Deadline: deadline, LastNode: b.node.id})
}

// send submits the collected writes to their replicas. The caller must not touch a write once it has been queued or
// submitted.
func (b *batch) send() {
	n, count := b.node, len(b.writes)
	if count == 0 {
		return
	}
	first := n.sequence.Add(uint64(count)) - uint64(count) + 1
	var room [maxBatch]*replica.Request
	writes := room[:count]
	for i := range writes {
		writes[i] = &b.writes[i]
		writes[i].Sequence = first + uint64(i)
	}
	b.writes = b.writes[count:]
	n.propose(n.writeOrder.admit(writes, n.id, false))
}
