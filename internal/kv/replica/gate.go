package replica

import (
	"sync/atomic"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/capacity"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Gate keeps the replicas of a partition within their memory and disk limits. Only the owner of the replica calls it.
type Gate interface {
	// Admit sorts the writes that are about to be proposed, keeping their order. Refused writes have their reply. If
	// some have to wait, the gate wakes the replica later. It may reuse the slice.
	Admit(r *Replica, writes []*Request) Admission
	// Account reports the replica's size after every change.
	Account(size capacity.Replica, garbage capacity.Garbage) capacity.Pressure
	// MayApply tells whether a follower may apply entries now. If not, the gate wakes the replica later.
	MayApply(r *Replica) bool
	// ReserveLog tells whether the log has room for a leader's entries of that size, and counts them until ReleaseLog.
	ReserveLog(bytes int64) bool
	ReleaseLog(bytes int64)
	// Fits tells whether the node has memory for another copy of so much data. Any goroutine may call it.
	Fits(bytes int64) bool
}

// Admission is a Gate's decision about a batch of writes.
type Admission struct {
	Admitted, Refused, Waiting []*Request
	// Bytes is what the admitted writes may add.
	Bytes int64
}

// collectBytes is how much a replica compacts in a tick while the node has too much garbage.
const collectBytes = 1 << 20

// room is a replica's side of its Gate.
type room struct {
	gate     Gate // nil: no limits
	pressure capacity.Pressure
	// reserved has the bytes that were admitted for each batch that is not applied yet, oldest first.
	reserved []reservation
	// postponed are the library's requests to apply entries, which wait for memory. The library stops handing out
	// more after maxApplied bytes.
	postponed []*raftpb.Message
	accepted  int64       // bytes of a leader's entries that were stepped in this round
	loading   atomic.Bool // see reload.go
}

type reservation struct {
	sequence uint64
	bytes    int64
}

// acceptEntries tells whether the log has room for a leader's entries. If not, the follower drops the message as the network
// might: the leader resends the entries, and its heartbeats still advance the commit index.
func (m *room) acceptEntries(entries []*raftpb.Entry) bool {
	if m.gate == nil || len(entries) == 0 {
		return true
	}
	bytes := int64(0)
	for _, e := range entries {
		bytes += int64(len(e.GetData()))
	}
	if !m.gate.ReserveLog(bytes) {
		return false
	}
	m.accepted += bytes
	return true
}

// releaseEntries ends the reservations of acceptEntries. The log counts the entries itself from the end of this round.
func (m *room) releaseEntries() {
	if m.accepted > 0 {
		m.gate.ReleaseLog(m.accepted)
		m.accepted = 0
	}
}

func (q *queue) hasWrites() bool {
	q.Lock()
	defer q.Unlock()
	return len(q.writes) > 0
}

// passGate returns the writes for which there is room. The others are answered, or go back into the queue.
func (r *Replica) passGate(writes []*Request) []*Request {
	if r.room.gate == nil || len(writes) == 0 {
		return writes
	}
	a := r.room.gate.Admit(r, writes)
	if len(a.Waiting) > 0 {
		r.queue.putBack(a.Waiting)
	} else if len(a.Admitted) == 0 && r.queue.hasWrites() {
		r.host.Wake(r) // no entry follows whose completion would do it
	}
	if a.Bytes > 0 {
		r.room.reserved = append(r.room.reserved, reservation{sequence: r.proposals.sequence + 1, bytes: a.Bytes})
	}
	r.finishAll(a.Refused, Done)
	return a.Admitted
}

// releaseUnproposed ends the reservation for a batch that did not become an entry.
func (r *Replica) releaseUnproposed() {
	if n := len(r.room.reserved); n > 0 && r.room.reserved[n-1].sequence > r.proposals.sequence {
		r.room.reserved = r.room.reserved[:n-1]
		r.account()
	}
}

// account reports the replica's size to the gate. After an entry it runs before the replies go out: clients count on the
// room that they have freed.
func (r *Replica) account() {
	m := &r.room
	if m.gate == nil || r.rn == nil {
		return
	}
	st := r.store.Load()
	st.RLock()
	u := st.Usage()
	st.RUnlock()
	size := capacity.Replica{
		Partition: r.partition, Data: u.Data, Live: u.Live, Leader: r.leading && r.appliedTerm == r.raftTerm,
		Member: r.state == cluster.ReplicaRunning || r.state == cluster.ReplicaEmpty,
		Splits: r.shape.Splits, Estimated: u.Estimated,
	}
	open := m.reserved[:0]
	for _, x := range m.reserved {
		if r.leading && x.sequence > r.proposals.applied {
			open, size.Reserved = append(open, x), size.Reserved+x.bytes
		}
	}
	if m.reserved = open; size.Leader {
		size.Due = u.Due
	}
	m.pressure = m.gate.Account(size, capacity.Garbage{Bytes: u.Garbage, Frozen: u.Frozen, Compactable: u.Compactable})
	if m.pressure.Divisor != u.Divisor {
		st.Lock()
		st.LimitGarbage(m.pressure.Divisor)
		st.Unlock()
	}
}

// collectGarbage compacts the store without writes if the node needs that. It runs with every tick.
func (r *Replica) collectGarbage() {
	if r.room.pressure.Collect {
		st := r.store.Load()
		st.Lock()
		st.Compact(collectBytes)
		st.Unlock()
	}
	r.account()
}

// applyOrPostpone handles the library's request to apply entries.
func (r *Replica) applyOrPostpone(m *raftpb.Message) {
	r.room.postponed = append(r.room.postponed, m)
	r.applyPostponed()
}

// applyPostponed applies committed entries. A follower waits while a snapshot pins so much memory that overwriting
// more would exceed the node's limit. Its log still takes and confirms entries, so the group does not wait for it.
func (r *Replica) applyPostponed() {
	for m := &r.room; len(m.postponed) > 0 && r.running(); {
		if r.isLoading() || m.gate != nil && !r.leading && r.outdated == "" && !m.gate.MayApply(r) {
			return
		}
		next := m.postponed[0]
		n := copy(m.postponed, m.postponed[1:])
		m.postponed[n], m.postponed = nil, m.postponed[:n]
		if !r.apply(next.GetEntries()) {
			r.unapplied = append(r.unapplied, next.GetResponses()...)
			continue
		}
		for _, resp := range next.GetResponses() {
			r.step(resp)
		}
	}
}
