package replica

import (
	"errors"
	"fmt"
	"io"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A backup is a consistent snapshot of all partitions: if it contains a write, it contains every write acknowledged
// before that one started. To take it, the backup pauses writes on all leaders. Each stops proposing, applies its
// in-flight writes and freezes its state. When all are frozen, all resume. This is sufficient:
//
//   - Let write v be in the frozen state of one partition, and let write u in another
//     partition be acknowledged before v started. A frozen state contains everything that its
//     leader proposed, so if u is missing, it was acknowledged after the freeze.
//   - That leader acknowledges nothing between freezing and resuming, and neither does any
//     other replica: on resuming, it confirms by lease or quorum that it still leads the same
//     term (see confirmLeadership). Otherwise the backup fails.
//   - So u was acknowledged after the leader resumed, when all partitions were frozen. Then v
//     started later still and cannot be in a frozen state, a contradiction.
//
// The argument extends to reads from followers, which have nothing that is not in the leader's log.
//
// An in-flight cross-partition transaction completes before the freeze or is rejected; see drainTxns.
//
// Reads continue during a pause. A pause that is not ended times out, which invalidates it.

// Errors returned for write pauses.
var (
	errPauseEnded    = errors.New("the write pause ended before all partitions were frozen")
	errAlreadyPaused = errors.New("writes are paused for another backup")
)

// writePause is a period during which the leader proposes no new writes.
type writePause struct {
	name    string
	until   int64                // monotonic
	done    func(*Frozen, error) // nil once the state is frozen
	noData  bool                 // see PauseAtPosition
	reshape *reshape             // set if the pause is for a split or merge rather than a backup
}

// Frozen is a point-in-time snapshot of a partition. It pins memory until Release.
type Frozen struct {
	Partition   uint32
	Index, Term uint64 // of the last included entry
	Newest      int64  // time of the last included batch, in Unix milliseconds
	Revision    uint64
	Keys, Bytes uint64      // as in ReplicaStatus
	Extent      ring.Extent // as in ReplicaStatus
	Merge       uint64      // as in ReplicaStatus
	// LayoutChange is the latest change of the database layout in the snapshot.
	LayoutChange ring.LayoutChange
	snapshot     *state.Snapshot
}

// WriteTo writes the state in the store's snapshot format. It may be called until Release.
func (f *Frozen) WriteTo(w io.Writer) (int64, error) { return f.snapshot.WriteTo(w) }

// Sort calls state.Snapshot.Sort.
func (f *Frozen) Sort() {
	if f.snapshot != nil {
		f.snapshot.Sort()
	}
}

// Detach calls state.Snapshot.Detach.
func (f *Frozen) Detach() {
	if f.snapshot != nil {
		f.snapshot.Detach()
	}
}

// Pinned calls state.Snapshot.Pinned.
func (f *Frozen) Pinned() int64 {
	if f.snapshot == nil {
		return 0
	}
	return f.snapshot.Pinned()
}

// Open returns a reader for the state. Closing the reader releases f.
func (f *Frozen) Open() io.ReadCloser { return f.snapshot.Open() }

// Release frees the pinned memory. The state must not be read afterwards.
func (f *Frozen) Release() {
	if f.snapshot != nil {
		f.snapshot.Release()
	}
}

// PauseWrites pauses writes until the monotonic time until at the latest. The owner calls done once, with the frozen
// state or an error. The error is cluster.ErrNotLeader unless this replica is the leader and ready to serve.
func (r *Replica) PauseWrites(name string, until int64, done func(*Frozen, error)) {
	switch {
	case !r.running() || !r.isServing() || r.IsTransferringLeadership() || r.shape.Frozen != 0:
		done(nil, fmt.Errorf("partition %d: %w", r.partition, cluster.ErrNotLeader))
	case r.writesPaused():
		done(nil, fmt.Errorf("partition %d: %w", r.partition, errAlreadyPaused))
	default:
		r.pause = &writePause{name: name, until: until, done: done}
	}
}

// PauseAtPosition is like PauseWrites, but takes no snapshot: the result has no data to read.
func (r *Replica) PauseAtPosition(name string, until int64, done func(*Frozen, error)) {
	if r.PauseWrites(name, until, done); r.pause != nil && r.pause.name == name {
		r.pause.noData = true
	}
}

// isComplete reports whether the state has been frozen or the split or merge proposed.
func (p *writePause) isComplete() bool {
	if p.reshape != nil {
		return p.reshape.isProposed()
	}
	return p.done == nil
}

// writesPaused reports whether a write pause is in effect.
func (r *Replica) writesPaused() bool {
	r.expirePause()
	return r.pause != nil
}

// expirePause ends a pause that has timed out.
func (r *Replica) expirePause() {
	if r.pause != nil && !r.pause.reshape.isProposed() && r.clock.Monotonic() >= r.pause.until {
		r.reshapes.retryAt = r.pause.until + reshapePauseTimeout.Nanoseconds()
		r.endPause(errPauseEnded)
	}
}

// endPause resumes writes. A caller that is still waiting for the frozen state gets err.
func (r *Replica) endPause(err error) {
	h := r.pause
	if h == nil {
		return
	}
	r.pause = nil
	r.reshapes.isPaused.Store(false)
	r.host.Wake(r)
	if h.reshape != nil && h.reshape.done != nil {
		h.reshape.done(err)
	}
	if h.done != nil {
		h.done(nil, fmt.Errorf("partition %d: %w", r.partition, err))
	}
}

// drainTxns lets in-flight transactions finish during a write pause, so that the frozen state has no locks and contains
// each transaction entirely or not at all. A pause for a split or merge is short, so once no locks are held all requests simply
// wait.
func (r *Replica) drainTxns() {
	frozen := r.pause.isComplete()
	if r.pause.reshape != nil && (frozen || r.pause.reshape.canPropose(r)) {
		return
	}
	// A step that an earlier leader has executed must get that reply. Any other would make its transaction run again.
	resent := (&Leader{r}).TakeQueued(func(req *Request) bool { return isTxnStep(req) && req.MayHaveExecuted() })
	resent = r.hooks.Retries.Deduplicate(resent)
	if len(resent) > 0 {
		r.queue.putBack(resent)
	}
	ends := r.hooks.Locks.Drain(frozen)
	if len(ends) > 0 {
		r.proposeOrReturn(ends)
	}
}

// advancePause runs at the end of a round. During a pause, it proposes the pending split or merge, or freezes the state once all
// proposals are applied.
func (r *Replica) advancePause() {
	h := r.pause
	if h == nil || h.isComplete() {
		return
	}
	if h.reshape != nil {
		if h.reshape.canPropose(r) {
			h.reshape.propose(r)
		}
		return
	}
	if r.applied != r.log.LastIndex() || r.proposals.unsynced > 0 || r.State().HasLocks() {
		return
	}
	f := &Frozen{Partition: r.partition, Index: r.applied, Term: r.appliedTerm, Newest: r.time.latest.Load(), Extent: r.shape.Extent}
	if f.Merge = r.shape.Merge; !h.noData {
		f.snapshot = r.State().Snapshot()
	}
	r.State().View(func(st *store.Store) {
		f.Keys, f.Bytes = uint64(st.Len()), uint64(st.Bytes()+st.Tiering.ColdBytes())
		f.Revision, f.LayoutChange = st.Revision(), st.LayoutChange()
	})
	done := h.done
	h.done = nil
	done(f, nil)
}

// ResumeWrites ends a pause. The owner calls onConfirm once, with nil if no replica of the partition can have accepted
// a write between the freeze and this call.
func (r *Replica) ResumeWrites(name string, onConfirm func(error)) {
	h := r.pause
	if h == nil || h.name != name || h.done != nil || h.reshape != nil {
		onConfirm(fmt.Errorf("partition %d: %w", r.partition, errPauseEnded))
		return
	}
	r.endPause(nil)
	r.confirmLeadership(onConfirm)
}

// CancelPause aborts the named pause.
func (r *Replica) CancelPause(name string) {
	if r.pause != nil && r.pause.name == name {
		r.endPause(errPauseEnded)
	}
}

// confirmLeadership calls onConfirm with nil if no other replica can have become leader so far. A leader with a lease
// or on the fast path knows this already. Otherwise it asks a quorum: a voter that responds in this term has not voted
// in a later one.
func (r *Replica) confirmLeadership(onConfirm func(error)) {
	if r.lease.isValid() || r.fastPath != nil {
		onConfirm(nil)
		return
	}
	r.reads.askQuorum(readBatch{onConfirm: onConfirm})
}
