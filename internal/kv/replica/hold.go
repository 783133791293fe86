package replica

import (
	"errors"
	"fmt"
	"io"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// A backup is of one moment over all partitions: what is in it must not lack a write that was
// acknowledged before another one that is there began. So who makes one has the leaders of all
// partitions hold. Each proposes no more writes, lets those on their way be applied, and
// freezes its state. When all have done so, all go on. Why that is enough:
//
//   - Let v be in the frozen state of one partition, and u be acknowledged before v began, in
//     another one. All that this leader had proposed is in its frozen state, so if u is not, it
//     was acknowledged after that.
//   - This leader acknowledges nothing between freezing and going on. Nobody else does either:
//     as it goes on it proves that it still leads in the term in which it froze, by its lease or
//     by asking a quorum (see proveLead). Without the proof there is no backup.
//   - So u was acknowledged after this leader was told to go on, when all had frozen. Then v began
//     later than that, and is in no frozen state.
//
// It holds for what followers show as well: they have nothing that is not in the leader's log.
//
// A transaction over several partitions that is under way ends before the states are frozen, or is given
// back: see endInHold.
//
// Reads go on meanwhile. A hold that nobody ends is over by itself, and then it is void.

// Errors of holds.
var (
	errHoldOver  = errors.New("the write pause ended before all partitions were frozen")
	errHeldTwice = errors.New("writes are paused for another backup")
)

// hold is a time without new writes.
type hold struct {
	name  string
	until int64                // monotonic
	done  func(*Frozen, error) // nil once the state is frozen
	split *splitting           // not nil: it is for that and no backup
}

// Frozen is the state of a partition at one moment. It keeps memory until Release.
type Frozen struct {
	Partition   uint32
	Index, Term uint64 // of the last entry in it
	Newest      int64  // time of the newest batch in it, in milliseconds since the Unix epoch
	Revision    uint64
	Keys, Bytes uint64 // as in the status
	Splits      int    // as well
	snapshot    *store.Snapshot
}

// WriteTo writes the state as the store does. It may be called until Release.
func (f *Frozen) WriteTo(w io.Writer) (int64, error) { return f.snapshot.WriteTo(w) }

// Open returns the state as something to read. Closing it releases it.
func (f *Frozen) Open() io.ReadCloser { return newSnapshotBody(f.snapshot) }

// Release gives the memory back. Nobody may read the state any more.
func (f *Frozen) Release() { f.snapshot.Release() }

// Hold begins a hold, if this replica leads and can serve. done is called once, by the owner:
// with the frozen state, or with why there is none, which is cluster.ErrNotLeader if another
// replica has to be asked. Until is on the monotonic clock.
func (r *Replica) Hold(name string, until int64, done func(*Frozen, error)) {
	switch {
	case !r.leading || !r.running() || r.appliedTerm != r.raftTerm || r.HandingOver():
		done(nil, fmt.Errorf("partition %d: %w", r.partition, cluster.ErrNotLeader))
	case r.isHeld():
		done(nil, fmt.Errorf("partition %d: %w", r.partition, errHeldTwice))
	default:
		r.held = &hold{name: name, until: until, done: done}
	}
}

// isOver tells whether what a hold waits for has come.
func (h *hold) isOver() bool {
	if h.split != nil {
		return h.split.isProposed()
	}
	return h.done == nil
}

// isHeld tells whether no writes may be proposed now.
func (r *Replica) isHeld() bool {
	r.expireHold()
	return r.held != nil
}

// expireHold ends a hold whose time is over.
func (r *Replica) expireHold() {
	if r.held != nil && !r.held.split.isProposed() && r.clock.Monotonic() >= r.held.until {
		r.endHold(errHoldOver)
	}
}

// endHold lets writes go on. Who waits for the state gets the error.
func (r *Replica) endHold(err error) {
	h := r.held
	if h == nil {
		return
	}
	r.held = nil
	r.host.Wake(r)
	if h.done != nil {
		h.done(nil, fmt.Errorf("partition %d: %w", r.partition, err))
	}
}

// freeze takes the state of a replica that holds, once all that it has proposed is applied. It is
// called at the end of a round.
func (r *Replica) freeze() {
	h := r.held
	if h == nil || h.isOver() {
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
	f := &Frozen{Partition: r.partition, Index: r.applied, Term: r.appliedTerm, Newest: r.newest.Load(), Splits: r.shape.Splits}
	st := r.store.Load()
	st.Lock()
	f.snapshot, f.Keys, f.Bytes, f.Revision = st.Snapshot(), uint64(st.Len()), uint64(st.Bytes()), st.Revision()
	st.Unlock()
	done := h.done
	h.done = nil
	done(f, nil)
}

// GoOn ends a hold. proven is called once, by the owner: with nil if no replica of the partition
// can have taken a write between freezing and this call.
func (r *Replica) GoOn(name string, proven func(error)) {
	h := r.held
	if h == nil || h.name != name || h.done != nil || h.split != nil {
		proven(fmt.Errorf("partition %d: %w", r.partition, errHoldOver))
		return
	}
	r.endHold(nil)
	r.proveLead(proven)
}

// StopHold ends a hold that came to nothing.
func (r *Replica) StopHold(name string) {
	if r.held != nil && r.held.name == name {
		r.endHold(errHoldOver)
	}
}

// proveLead calls proven with nil if nobody else can have led the group up to now. A leader that is
// alone, or has a lease, knows. Another one asks a quorum: whoever answers in this term had not
// voted in a later one before.
func (r *Replica) proveLead(proven func(error)) {
	monotonic, wall := readBoth(r.clock)
	check, ok := r.lease.begin(monotonic)
	if r.alone != nil || ok && r.lease.held(check, monotonic, wall) {
		proven(nil)
		return
	}
	r.reads.sequence++
	r.reads.asked = append(r.reads.asked, readBatch{at: r.reads.sequence, proven: proven})
	r.askQuorum()
}
