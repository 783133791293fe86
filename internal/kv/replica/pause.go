package replica

import (
	"errors"
	"fmt"
	"io"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/store"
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
// An in-flight cross-partition transaction completes before the freeze or is rejected; see drainTxnsDuringPause.
//
// Reads continue during a pause. A pause that is not ended times out, which invalidates it.

// Errors returned for write pauses.
var (
	errPauseEnded    = errors.New("the write pause ended before all partitions were frozen")
	errAlreadyPaused = errors.New("writes are paused for another backup")
)

// writePause is a period during which the leader proposes no new writes.
type writePause struct {
	name  string
	until int64                // monotonic
	done  func(*Frozen, error) // nil once the state is frozen
	split *pendingSplit        // set if the pause is for a split rather than a backup
}

// Frozen is a point-in-time snapshot of a partition. It pins memory until Release.
type Frozen struct {
	Partition   uint32
	Index, Term uint64 // of the last included entry
	Newest      int64  // time of the last included batch, in Unix milliseconds
	Revision    uint64
	Keys, Bytes uint64 // as in ReplicaStatus
	Splits      int    // as in ReplicaStatus
	snapshot    *store.Snapshot
}

// WriteTo writes the state in the store's snapshot format. It may be called until Release.
func (f *Frozen) WriteTo(w io.Writer) (int64, error) { return f.snapshot.WriteTo(w) }

// Open returns a reader for the state. Closing the reader releases f.
func (f *Frozen) Open() io.ReadCloser { return newSnapshotBody(f.snapshot) }

// Release frees the pinned memory. The state must not be read afterwards.
func (f *Frozen) Release() { f.snapshot.Release() }

// PauseWrites pauses writes until the monotonic time until at the latest. The owner calls done once, with the frozen
// state or an error. The error is cluster.ErrNotLeader unless this replica is the leader and ready to serve.
func (r *Replica) PauseWrites(name string, until int64, done func(*Frozen, error)) {
	switch {
	case !r.leading || !r.running() || r.appliedTerm != r.raftTerm || r.IsTransferringLeadership():
		done(nil, fmt.Errorf("partition %d: %w", r.partition, cluster.ErrNotLeader))
	case r.writesPaused():
		done(nil, fmt.Errorf("partition %d: %w", r.partition, errAlreadyPaused))
	default:
		r.pause = &writePause{name: name, until: until, done: done}
	}
}

// isComplete reports whether the state has been frozen or the split proposed.
func (h *writePause) isComplete() bool {
	if h.split != nil {
		return h.split.isProposed()
	}
	return h.done == nil
}

// writesPaused reports whether a write pause is in effect.
func (r *Replica) writesPaused() bool {
	r.expirePause()
	return r.pause != nil
}

// expirePause ends a pause that has timed out.
func (r *Replica) expirePause() {
	if r.pause != nil && !r.pause.split.isProposed() && r.clock.Monotonic() >= r.pause.until {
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
	r.host.Wake(r)
	if h.done != nil {
		h.done(nil, fmt.Errorf("partition %d: %w", r.partition, err))
	}
}

// advancePause runs at the end of a round. During a pause, it proposes the pending split, or freezes the state once all
// proposals are applied.
func (r *Replica) advancePause() {
	h := r.pause
	if h == nil || h.isComplete() {
		return
	}
	if h.split != nil {
		if r.canSplit() {
			r.proposeSplit(h.split)
		}
		return
	}
	if r.applied != r.log.LastIndex() || r.proposals.unsynced > 0 || r.hasLocks() {
		return
	}
	f := &Frozen{Partition: r.partition, Index: r.applied, Term: r.appliedTerm, Newest: r.lastBatchTime.Load(), Splits: r.shape.Splits}
	st := r.store.Load()
	st.Lock()
	f.snapshot, f.Keys, f.Bytes, f.Revision = st.Snapshot(), uint64(st.Len()), uint64(st.Bytes()), st.Revision()
	st.Unlock()
	done := h.done
	h.done = nil
	done(f, nil)
}

// ResumeWrites ends a pause. The owner calls onConfirm once, with nil if no replica of the partition can have accepted
// a write between the freeze and this call.
func (r *Replica) ResumeWrites(name string, onConfirm func(error)) {
	h := r.pause
	if h == nil || h.name != name || h.done != nil || h.split != nil {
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
	monotonic, wall := readBoth(r.clock)
	check, ok := r.lease.begin(monotonic)
	if r.fastPath != nil || ok && r.lease.stillValid(check, monotonic, wall) {
		onConfirm(nil)
		return
	}
	r.reads.sequence++
	r.reads.unconfirmed = append(r.reads.unconfirmed, readBatch{at: r.reads.sequence, onConfirm: onConfirm})
	r.requestReadIndex()
}
