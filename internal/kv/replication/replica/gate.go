package replica

import (
	"slices"
	"sync/atomic"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Gate keeps the replicas of a partition within their memory and disk limits. Only the owner of the replica calls it.
type Gate interface {
	// Admit classifies the writes that are about to be proposed, preserving their order, and sets the reply of refused
	// writes. If any must wait, the gate wakes the replica later. It may reuse the slice.
	Admit(r *Replica, writes []*Request) Admission
	// Account reports the replica's size after every change.
	Account(size capacity.Replica, garbage capacity.Garbage) capacity.Pressure
	// MayApply reports whether a follower may apply entries now. If not, the gate wakes the replica later.
	MayApply(r *Replica) bool
	// ReserveLog reserves log space for entries from the leader until ReleaseLog, and reports whether there was enough.
	ReserveLog(bytes int64) bool
	ReleaseLog(bytes int64)
	// SnapshotFailed reports that a compaction failed after it had written that many bytes. It is safe to call from any goroutine.
	SnapshotFailed(partition uint32, written int64, err error)
	// Fits reports whether the node has memory for that much additional data. It is safe to call from any goroutine.
	Fits(bytes int64) bool
}

// Admission is a Gate's decision about a batch of writes.
type Admission struct {
	Admitted, Refused, Waiting []*Request
	// Bytes is the most that the admitted writes can add.
	Bytes int64
	// Growth limits the scripts among the admitted writes, unless its Bytes is 0.
	Growth command.GrowthLimit
}

// collectBytes is how much a replica compacts in a tick while the node has too much garbage.
const collectBytes = 1 << 20

// gateState is a replica's bookkeeping for its Gate.
type gateState struct {
	gate     Gate // nil: no limits
	pressure capacity.Pressure
	live     int64 // as last reported
	// hasDeleted is set if live includes deleted collections.
	hasDeleted bool
	// reserved has the bytes that were admitted for each batch that is not applied yet, oldest first.
	reserved []reservation
	growth   command.GrowthLimit // for the batch that is being built; see growth_limit.go
	// postponed holds raft's apply messages that are waiting for memory. Raft stops producing them after maxApplyBytes.
	postponed []*raftpb.Message
	accepted  int64       // bytes of a leader's entries that were stepped in this round
	loading   atomic.Bool // see reload.go
}

type reservation struct {
	sequence uint64
	bytes    int64
}

// acceptEntries reserves log space for the leader's entries and reports whether it succeeded. If not, the follower
// drops the message as if the network had lost it: the leader resends the entries, and its heartbeats still advance the
// commit index.
func (g *gateState) acceptEntries(entries []*raftpb.Entry) bool {
	if g.gate == nil || len(entries) == 0 {
		return true
	}
	bytes := int64(0)
	for _, e := range entries {
		bytes += int64(len(e.GetData()))
	}
	if !g.gate.ReserveLog(bytes) {
		return false
	}
	g.accepted += bytes
	return true
}

// releaseEntries ends the reservations of acceptEntries. The log counts the entries itself from the end of this round.
func (g *gateState) releaseEntries() {
	if g.accepted > 0 {
		g.gate.ReleaseLog(g.accepted)
		g.accepted = 0
	}
}

// admitByCapacity returns the writes that the gate admits. The others are refused or requeued.
func (r *Replica) admitByCapacity(writes []*Request) []*Request {
	if r.limits.gate == nil {
		return writes
	}
	if writes = r.proposals.holdBehindScripts(writes, &r.queue); len(writes) == 0 {
		return writes
	}
	a := r.limits.gate.Admit(r, writes)
	r.limits.growth = a.Growth
	if len(a.Waiting) > 0 {
		r.queue.putBack(a.Waiting)
	} else if len(a.Admitted) == 0 && r.queue.hasWrites() {
		r.host.Wake(r) // no log write will complete and wake the replica
	}
	if a.Bytes > 0 {
		r.limits.reserved = append(r.limits.reserved, reservation{sequence: r.proposals.sequence + 1, bytes: a.Bytes})
	}
	r.finishAll(a.Refused, Done)
	return a.Admitted
}

// releaseUnproposed ends the reservation for a batch that did not become an entry.
func (r *Replica) releaseUnproposed() {
	r.limits.growth = command.GrowthLimit{}
	if n := len(r.limits.reserved); n > 0 && r.limits.reserved[n-1].sequence > r.proposals.sequence {
		r.limits.reserved = r.limits.reserved[:n-1]
		r.reportUsage()
	}
}

// reportUsage reports the replica's size to the gate. It runs before an entry's replies are sent, so that clients can
// immediately use the space that they freed.
func (r *Replica) reportUsage() {
	m := &r.limits
	if m.gate == nil || r.rn == nil {
		return
	}
	var u store.Usage
	r.State().View(func(st *store.Store) { u, m.hasDeleted = st.Usage(), st.HasGarbageTrees() })
	m.live, u = u.Live, r.State().Derived.AddTo(u)
	size := capacity.Replica{
		Partition: r.partition, Data: u.Data, Cold: u.Cold, Live: u.Live, Leader: r.isServing(),
		Member: r.state == cluster.ReplicaRunning || r.state == cluster.ReplicaEmpty,
		Extent: int(r.shape.Extent), Estimated: u.Estimated,
	}
	open := m.reserved[:0]
	for _, x := range m.reserved {
		if r.leading && x.sequence > r.proposals.lastApplied {
			open, size.Reserved = append(open, x), size.Reserved+x.bytes
		}
	}
	if m.reserved = open; size.Leader {
		size.Due = u.NextShrink
	}
	m.pressure = m.gate.Account(size, capacity.Garbage{Bytes: u.Garbage, Frozen: u.Frozen, Compactable: u.Compactable})
	if m.pressure.Divisor != u.Divisor {
		r.State().Update(func(st *store.Store) { st.LimitGarbage(m.pressure.Divisor) })
	}
}

// reportApplied is reportUsage after an entry. It first frees the collections that the entry deleted, unless they are huge. Background
// reclamation can fall behind on a busy node, and until it is done they reduce the room for writes, scripts and replies.
func (r *Replica) reportApplied() {
	if r.reportUsage(); r.limits.hasDeleted {
		r.State().FreeSomeDeleted()
		r.reportUsage()
	}
}

// collectGarbage compacts the store without writes if the node needs that. It runs with every tick.
func (r *Replica) collectGarbage() {
	if r.limits.pressure.Collect {
		r.State().Update(func(st *store.Store) { st.Compact(collectBytes) })
	}
	r.reportUsage()
}

// applyOrPostpone handles an apply message from raft.
func (r *Replica) applyOrPostpone(m *raftpb.Message) {
	r.limits.postponed = append(r.limits.postponed, m)
	r.applyPostponed()
}

// applyPostponed applies committed entries. A follower waits while a snapshot pins so much memory that further
// overwrites would exceed the node's limit. It still appends and acknowledges entries, so the group is not delayed.
func (r *Replica) applyPostponed() {
	for m := &r.limits; len(m.postponed) > 0 && r.running(); {
		if r.isLoading() || r.waitsForTier() || m.gate != nil && !r.leading && r.unsupported == "" && !m.gate.MayApply(r) {
			return
		}
		next := m.postponed[0]
		if r.awaitsMap(next.GetEntries()) {
			return
		}
		n := copy(m.postponed, m.postponed[1:])
		m.postponed[n], m.postponed = nil, m.postponed[:n]
		ok, waits := r.applyInTurn(next)
		if r.tier.fetching {
			for waits = true; next.GetEntries()[0].GetIndex() <= r.applied; {
				next.Entries = next.GetEntries()[1:]
			}
		}
		if waits {
			r.reportPartlyApplied(next)
			m.postponed = slices.Insert(m.postponed, 0, next)
			return
		}
		if !ok {
			r.unapplied = append(r.unapplied, next.GetResponses()...)
			continue
		}
		for _, resp := range next.GetResponses() {
			r.step(resp)
		}
	}
}

// reportPartlyApplied tells raft about the entries that have been taken from an apply message. A snapshot may now remove them from the
// log, and raft reads all entries that it believes to be unapplied before it campaigns.
func (r *Replica) reportPartlyApplied(m *raftpb.Message) {
	for _, resp := range m.GetResponses() {
		all := resp.GetEntries()
		if applied := len(all) - len(m.GetEntries()); applied > 0 {
			resp.Entries = all[applied:]
			r.step(&raftpb.Message{Type: resp.Type, From: resp.From, To: resp.To, Term: resp.Term, Entries: all[:applied]})
		}
	}
}
