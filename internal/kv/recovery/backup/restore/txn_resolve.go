package restore

import (
	"cmp"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Point-in-time recovery ends each partition's log at the same timestamp. That alone can tear a cross-partition
// transaction, whose LOCK, DECIDE and FINISH entries are in different logs and are stamped by different clocks:
//
//	in the replayed logs            cause        remedy
//	LOCK only                       in flight    the locks are dropped
//	LOCKs and DECIDE, no FINISH     in flight    the FINISH that DECIDE carries is executed; the keys were still locked
//	DECIDE without one of the LOCKs clock skew   the primary's log ends before DECIDE
//	FINISH without DECIDE           clock skew   the participant's log ends before FINISH
//
// Ending a log earlier can tear other transactions, so the rules are applied until nothing changes. The state at any
// real instant satisfies them, so no log is shortened by more than the clock skew. The result depends only on the
// archive, so every node computes the same one.

// lookAhead is how much log after the recovery point is read, if the archive has it, to learn how transactions ended.
const lookAhead cluster.Millis = 60_000

// resolution turns the logs up to a timestamp into a consistent state.
type resolution struct {
	// ends has the first entry that is not replayed, for the partitions whose logs end early.
	ends map[uint32]uint64
	// finishes are batches that are applied after a partition's log.
	finishes map[uint32][][]byte
}

// transaction holds the archived steps of one cross-partition transaction.
type transaction struct {
	decide       *step
	participants []participant
}

// participant holds a partition's last lock step and the step that released the lock, which is nil if it is not in the
// archive.
type participant struct{ lock, end *step }

func newTransaction(steps []step) *transaction {
	slices.SortFunc(steps, func(a, b step) int {
		return cmp.Or(cmp.Compare(a.partition, b.partition), cmp.Compare(a.index, b.index), cmp.Compare(a.position, b.position))
	})
	t := &transaction{}
	for i := range steps {
		s := &steps[i]
		switch own := t.participant(s.partition); {
		case s.kind == stepDecide:
			t.decide = cmp.Or(t.decide, s)
		case s.kind == stepLock:
			if own == nil {
				t.participants = append(t.participants, participant{lock: s})
			} else if own.end == nil {
				own.lock = s // the transaction locked more keys, and needs them all
			}
		case own != nil && own.end == nil: // any other FINISH finds no lock and does nothing
			own.end = s
		}
	}
	return t
}

func (t *transaction) participant(partition uint32) *participant {
	for i := range t.participants {
		if t.participants[i].lock.partition == partition {
			return &t.participants[i]
		}
	}
	return nil
}

// outcome reports whether the DECIDE takes effect in other partitions, if their logs show it. A DECIDE can be in the log and
// fail, because a watched key had changed or the transaction had timed out.
func (t *transaction) outcome() (committed, known bool) {
	released := uint32(0)
	for _, s := range t.participants {
		switch {
		case s.end == nil || s.lock.partition == t.decide.partition:
		case s.end.kind == stepFinish:
			return true, true
		default:
			released++
		}
	}
	return false, released >= t.decide.detail
}

// resolver applies the rules above.
type resolver struct {
	until   cluster.Millis
	splits  map[uint32]step // by the partition that they create
	freezes map[uint32]step // by partition
	absorbs []step
	// through returns the time up to which a partition's log was read.
	through func(partition uint32) cluster.Millis
	// executed holds the outcomes found by replaying the primary partition.
	executed map[uint64]bool

	ends    map[uint32]uint64
	changed bool
	// The results of the last pass.
	unfinished []unfinished
	inDoubt    []step // DECIDEs that have to be executed
}

// unfinished is a participant of a committed transaction whose FINISH is not replayed.
type unfinished struct{ decide, lock step }

// replayed reports whether a step is before the end of its partition's log.
func (r *resolver) replayed(s *step) bool {
	if s == nil || s.time > r.until {
		return false
	}
	if end, early := r.ends[s.partition]; early && s.index >= end {
		return false
	}
	split, isNew := r.splits[s.partition]
	return !isNew || r.replayed(&split)
}

func (r *resolver) endBefore(s *step) { r.ends[s.partition], r.changed = s.index, true }

// pass checks all transactions once.
func (r *resolver) pass(each func(visit func([]step)) error) error {
	r.changed, r.unfinished, r.inDoubt = false, nil, nil
	r.cutMerges()
	return each(func(steps []step) {
		if t := newTransaction(steps); r.replayed(t.decide) {
			r.checkDecided(t)
		} else {
			r.checkUndecided(t)
		}
	})
}

func (r *resolver) checkDecided(t *transaction) {
	var open []unfinished
	locked := uint32(0)
	for _, s := range t.participants {
		if s.lock.partition == t.decide.partition || !r.replayed(s.lock) {
			continue
		}
		if locked++; !r.replayed(s.end) {
			open = append(open, unfinished{*t.decide, *s.lock})
		}
	}
	if locked >= t.decide.detail && len(open) == 0 {
		return
	}
	committed, known := t.outcome()
	if !known {
		committed, known = r.executed[t.decide.txn]
	}
	switch {
	case !known:
		r.inDoubt = append(r.inDoubt, *t.decide)
	case !committed:
	case locked < t.decide.detail:
		r.endBefore(t.decide)
	default:
		r.unfinished = append(r.unfinished, open...)
	}
}

func (r *resolver) checkUndecided(t *transaction) {
	for _, s := range t.participants {
		if r.replayed(s.end) && s.end.kind == stepFinish && !r.isOnlyWriter(t, s) {
			r.endBefore(s.end)
		}
	}
}

// isOnlyWriter reports whether a FINISH needs no DECIDE, because the transaction only read its other partitions. In
// that case the primary partition was also locked, and was released without a COMMIT.
func (r *resolver) isOnlyWriter(t *transaction, s participant) bool {
	primary := t.participant(s.lock.detail)
	if t.decide != nil || primary == nil {
		return false
	}
	return primary.end != nil || r.through(primary.lock.partition) >= max(primary.lock.time, s.end.time)+lookAhead
}

// root returns the partition of the backup that a partition descends from.
func (r *resolver) root(partition uint32) uint32 {
	for {
		split, isNew := r.splits[partition]
		if !isNew {
			return partition
		}
		partition = split.partition
	}
}
