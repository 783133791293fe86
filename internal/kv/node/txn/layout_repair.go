package txn

import (
	"bytes"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// LayoutRepairer completes a change of layout in the partitions that have missed it. Such a partition would reject all calls for
// database 0 forever.
//
// A partition holds its lock from before the commit until it has applied the change, so it can only miss one by losing
// acknowledged entries, as when its volumes are restored from older snapshots than the others. A partition that merely lags does not
// grant the repair its lock. Keys that belong in a partition that has applied the change are there already, and are dropped.
type LayoutRepairer struct {
	svc     *Service
	running atomic.Bool
	retryAt atomic.Int64 // monotonic
}

// NewLayoutRepairer returns a LayoutRepairer that runs its transactions in s.
func NewLayoutRepairer(s *Service) *LayoutRepairer { return &LayoutRepairer{svc: s} }

// Check starts a repair if this node leads a partition that seems to have missed the given change, which must be committed.
func (r *LayoutRepairer) Check(latest ring.LayoutChange) {
	s := r.svc
	if latest.Count == 0 || s.rt.Clock.Monotonic() < r.retryAt.Load() || !r.leadsOutdated(latest) || r.running.Swap(true) {
		return
	}
	var outdated []uint32
	s.runLayoutTxn(latest, func(x *layoutTxn) {
		var oldest twophase.LayoutSize
		if outdated, oldest = x.findOutdated(); len(outdated) > 0 {
			x.move(outdated, x.layoutOf(oldest), oldest.Changes)
		}
	}, func(result twophase.Result) {
		switch {
		case len(outdated) == 0:
		case result.HasFailed():
			s.rt.Logger.Info("could not complete a change of layout yet", "partitions", outdated,
				"error", string(bytes.TrimSpace(result.Reply[1:])))
		default:
			s.rt.Logger.Warn("completed a change of layout that partitions had missed: keys that had been moved to them may be lost",
				"partitions", outdated, "databases", latest.Layout)
		}
		r.retryAt.Store(s.rt.Clock.Monotonic() + minLayoutBackoff.Nanoseconds())
		r.running.Store(false)
	})
}

func (r *LayoutRepairer) leadsOutdated(latest ring.LayoutChange) (found bool) {
	for _, replica := range r.svc.replicas.All() {
		if _, leading := replica.Leadership(); leading && !replica.IsFrozen() {
			replica.State().TryView(func(st *store.Store) {
				found = found || st.LayoutChange().Count < latest.Count && st.MetadataCount(store.Transactions) == 0
			})
		}
	}
	return found
}

// layoutOf returns the layout of an outdated partition. Only a change with key groups asks for it, and may leave keys in place.
func (x *layoutTxn) layoutOf(outdated twophase.LayoutSize) ring.Layout {
	if x.change.HasKeyGroups() {
		return outdated.Layout
	}
	return x.change.From()
}

// findOutdated returns the partitions that have had the fewest changes, and the state of one, if they lack the transaction's change.
// Otherwise the transaction is answered or starts over.
func (x *layoutTxn) findOutdated() (partitions []uint32, oldest twophase.LayoutSize) {
	oldest.Changes = x.change.Count
	for _, p := range x.router.AllPartitions() {
		switch size, ok := x.measure(p, store.CursorEnd); {
		case !ok:
			return nil, size
		case size.Changes < oldest.Changes:
			partitions, oldest = []uint32{p}, size
		case size.Changes == oldest.Changes && len(partitions) > 0:
			partitions = append(partitions, p)
		}
	}
	if len(partitions) == 0 {
		x.remove(0).txn.answer([]byte("+OK\r\n"))
	}
	return partitions, oldest
}
