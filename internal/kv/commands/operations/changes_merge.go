package operations

import (
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// changeSource is the history of a partition.
type changeSource interface {
	Changes(after uint64, fn func(store.Change) bool) bool
	OldestChange() uint64
}

// handedOver is the history of a child that was merged into parent. It ends with a store.ChangeHandover, which is repeated for
// a caller that already has it. An empty reply would make that caller wait among the parent's polls, with a revision that is not the
// parent's, so that it would be woken again at once.
type handedOver struct {
	*store.Absorbed
	parent uint32
}

func (h handedOver) Changes(after uint64, fn func(store.Change) bool) bool {
	more := true
	kept := h.Absorbed.Changes(after, func(ch store.Change) bool {
		more = fn(ch)
		return more
	})
	if kept && more {
		fn(store.Change{Kind: store.ChangeHandover, Revision: h.Final + 1, Into: h.parent, Value: strconv.AppendUint(nil, h.Resume, 10)})
	}
	return kept
}

// ResumeRevision returns the parent's revision after which the changes continue that end with a store.ChangeHandover.
func ResumeRevision(handover *store.Change) uint64 {
	revision, _ := strconv.ParseUint(string(handover.Value), 10, 64)
	return revision
}

// HasNoHistory reports whether reply says that no partition has the requested changes. For a merged partition, that is
// permanent.
func HasNoHistory(reply []byte) bool { return string(reply) == "-"+errNoHistory+"\r\n" }

// findAbsorbed returns the merged child that a cursor refers to, or nil.
func findAbsorbed(c *command.Context, cursor []byte) *store.Absorbed {
	n, _ := command.ParseCursor(cursor)
	all := c.Store.Feed.Absorbed()
	if i := slices.IndexFunc(all, func(a store.Absorbed) bool { return uint64(a.Partition) == n>>command.CursorBits }); i >= 0 {
		return &all[i]
	}
	return nil
}

// changedInChild returns the first merged child in which key may have changed after a revision, or nil.
func changedInChild(st *store.Store, key []byte, after uint64) *store.Absorbed {
	if it, found := st.Head(key); found && it.Version <= after {
		return nil
	}
	all := st.Feed.Absorbed()
	if i := slices.IndexFunc(all, func(a store.Absorbed) bool { return after < a.Final && a.Slots.Has(ring.Slot(key)) }); i >= 0 {
		return &all[i]
	}
	return nil
}
