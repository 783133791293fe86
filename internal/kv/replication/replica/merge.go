package replica

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// In a merge, a partition (the parent) absorbs the one with the next slots (the child), wherever that was split from. The child's leader
// (package node/merges) writes a copy of the child into the parent's log:
//
//	parent's log   copy      a snapshot of the child, and then the child's later entries, while the child keeps serving
//	child's log    freeze    the child rejects all calls for its keys, permanently
//	parent's log   copy      the child's entries up to the freeze
//	parent's log   absorb    the parent takes over the copy, and serves the slots of both
//
// The copy is replicated state of the parent. The two groups therefore need not be on the same nodes, and no replica of the
// parent ever depends on a replica of the child, whether it restarts, receives a snapshot or replays an archived log. A child
// that cannot be copied logs a decline entry instead of freezing.
//
//   - At most one partition serves a key at any time. Only a replica that has applied the freeze entry marks the copy as
//     frozen, and every later leader of the child applies that entry before it serves.
//   - No acknowledged write is lost. The leader proposes the freeze entry when its log is applied and no transaction
//     holds locks, and no key changes after it. The freeze and absorb entries are synced regardless of the Sync setting.
//   - A child is absorbed once. Merges are numbered in the order in which they start, and a parent's leader, having
//     applied its log, refuses a number that is not higher than its last.
//   - A frozen child cannot be stranded. Each of its leaders completes the copy, each of the parent's leaders absorbs a
//     complete copy, and the coordinator changes neither partition's slots meanwhile.

// MergeSource is the view of a child's leader that is needed to copy the child.
type MergeSource struct {
	State *state.Store
	Slots ring.Range
	// Index and Term identify the last applied entry, and Newest is the latest time that the leader has used.
	Index, Term uint64
	Newest      int64
	// Frozen and Declined are as in Shape.
	Frozen, Declined uint64
}

// MergeSource returns the replica's position. It returns false unless the replica is the leader and is ready to serve.
// Only the owner calls it.
func (r *Replica) MergeSource() (MergeSource, bool) {
	return MergeSource{
		State: r.State(), Slots: r.shape.Slots, Index: r.applied, Term: r.appliedTerm, Newest: r.time.latest.Load(),
		Frozen: r.shape.Frozen, Declined: r.shape.Declined,
	}, r.running() && r.isServing() && (r.isWritable() || r.shape.Frozen != 0 && !r.isFollowing())
}

// errLogChanged means that a copy cannot continue from its last entry.
var errLogChanged = errors.New("the log no longer has the entry")

// BatchesAfter returns the batches of about limit bytes of applied entries that follow the entry with the given index and term,
// and the index and term of the last of those entries. Only the owner calls it.
func (r *Replica) BatchesAfter(index, term, limit uint64) (batches [][]byte, lastIndex, lastTerm uint64, err error) {
	// With Sync: Interval, a power loss may have replaced the entry.
	if have, err := r.log.Term(index); err != nil || have != term || index > r.applied {
		return nil, 0, 0, errLogChanged
	}
	entries, err := r.log.Entries(index+1, r.applied+1, limit)
	for _, e := range entries {
		if index, term = e.Index, e.Term; e.Kind == uint8(raftpb.EntryNormal) && len(e.Data) > 0 {
			batches = append(batches, e.Data)
		}
	}
	return batches, index, term, err
}

// Freeze starts freezing this partition for the given merge. Like Decline and Absorb, it does nothing if the replica cannot do
// that now, so the caller repeats it.
func (r *Replica) Freeze(number uint64) { r.decideMerge(command.MergeFreeze, number) }

// Decline starts recording that this partition will not freeze for the given merge.
func (r *Replica) Decline(number uint64) { r.decideMerge(command.MergeDecline, number) }

func (r *Replica) decideMerge(step command.MergeStep, number uint64) {
	if number > r.shape.Declined && r.mayStartMerge() && r.isWritable() {
		r.pauseForReshape(true, command.MergeRequest{Step: step, Number: number, Child: r.partition}.Args)
	}
}

// IsFrozen reports whether the replica has applied a freeze entry. It is safe to call from any goroutine.
func (r *Replica) IsFrozen() bool { return r.FrozenFor() != 0 }

// FrozenFor returns the number of the merge for which the replica is frozen, or 0. It is safe to call from any goroutine.
func (r *Replica) FrozenFor() uint64 {
	r.published.Lock()
	defer r.published.Unlock()
	return r.published.shape.Frozen
}

// Absorb starts taking over a child, if the partition has a frozen copy of it.
func (r *Replica) Absorb() {
	if !r.mayStartMerge() || !r.shape.canAbsorb(r.State().CopyStatus()) {
		return
	}
	r.pauseForReshape(true, func() [][]byte {
		child := r.State().CopyStatus()
		if !r.shape.canAbsorb(child) {
			return nil // an entry that was in flight has changed the copy
		}
		r.time.observe(child.Newest) // keys that have expired in the child must not reappear
		return command.MergeRequest{Step: command.MergeAbsorb, Number: child.Merge, Child: child.Child}.Args()
	})
}

func (r *Replica) mayStartMerge() bool {
	return r.running() && r.isServing() && r.shape.Frozen == 0 && !r.writesPaused() && !r.isFollowing()
}

// canAbsorb reports whether a copy is frozen, is new, and has the next slots.
func (s *Shape) canAbsorb(child store.CopyStatus) bool {
	return child.Frozen && child.Merge > s.Merge && child.Slots().First == s.Slots.End
}

// storeExtent returns the extent of the partition's store.
func (s *Shape) storeExtent() ring.Extent {
	if s.Frozen != 0 {
		return store.Frozen
	}
	return s.Extent
}

// applyMerge applies a step of a merge. The result is the same on all replicas.
func (r *Replica) applyMerge(m *command.MergeRequest, index uint64) error {
	switch m.Step {
	case command.MergeDecline:
		r.shape.Declined = m.Number
	case command.MergeFreeze:
		r.shape.Frozen = m.Number
		r.State().Freeze(r.shape.Slots)
		r.logger.Info("partition frozen for a merge", "index", index)
	case command.MergeAbsorb:
		child, err := r.State().Absorb()
		if err != nil {
			return fmt.Errorf("merge partition %d: %w", m.Child, err)
		}
		r.shape.resize(ring.Range{First: r.shape.Slots.First, End: child.Slots().End})
		r.shape.Merge, r.shape.Merged = m.Number, m.Child
		r.reportUsage()
		r.logger.Info("partition merged", "index", index, "from", m.Child)
	}
	r.announce() // routers must learn of the merge before the released requests are retried
	r.endReshape()
	return nil
}
