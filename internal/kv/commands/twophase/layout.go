package twophase

import (
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A change of layout is a streamed SWAPDB of database 0 with itself (see swap.go), with commands of its own:
//
//	RINGKV.LAYOUT.SIZE partition-key request   measures the next keys of database 0
//	RINGKV.LAYOUT partition-key request        replaces database 0 with the staged steps, and records the new layout
//	RINGKV.REGROUP partition-key request       does the same, but keeps the keys that no step removes
var (
	layoutSizeSpec = fetchingSpec("ringkv.layout.size", 3, command.KeySpec{Begin: 1}, runLayoutSize)
	layoutSpec     = layoutCommitSpec("ringkv.layout", formats.LayoutChanges)
	regroupSpec    = layoutCommitSpec(regroupName, formats.KeyGroups)
)

const regroupName = "ringkv.regroup"

func layoutCommitSpec(name string, format int) *command.Spec {
	return &command.Spec{
		Name: name, Arity: 3, Format: format, Flags: command.Write | command.Internal | command.Nestable,
		Scope: command.Key, KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate), Run: runLayout,
	}
}

// LayoutSize describes the keys in one page of a partition that have other names in a new layout.
type LayoutSize struct {
	// Next is the cursor of the next page, or 0 after the last.
	Next        uint64
	Keys, Bytes int64
	// Revision is the partition's revision.
	Revision uint64
	// Now is its time, in Unix milliseconds, and Changes the number of layout changes that it has applied.
	Now     int64
	Changes int
	// Replies holds its idempotency records, at store.CursorEnd only; see store.Store.ExportReplies.
	Replies []byte

	// The remaining fields are set only for a change with key groups.

	// Layout is the partition's current layout.
	Layout ring.Layout
	// Groups has the part of Keys and Bytes that is in key groups, by new slot.
	Groups []GroupSize
}

// GroupSize is the size of the key groups in a slot.
type GroupSize struct {
	Slot        uint16
	Keys, Bytes int64
}

// FetchLayoutSize returns the request that measures a page of keys for a change, which is empty at store.CursorEnd. Pass its reply to
// ParseLayoutSize.
func FetchLayoutSize(partition uint32, partitionKey []byte, change ring.LayoutChange, cursor uint64) Request {
	encoded := appendNumbers(nil, cursor)
	if change.HasKeyGroups() {
		encoded = appendLayouts(encoded, change.Layout)
	}
	return request(partition, layoutSizeSpec, nil, partitionKey, encoded)
}

func runLayoutSize(c *command.Context, args [][]byte, r *command.Reply) {
	d := decoder{rest: args[2]}
	cursor, hasGroups, to := d.number(), d.more(), ring.Spread
	if hasGroups {
		to = d.layout()
	}
	if d.failed {
		r.Error(command.ErrMalformedTxn)
		return
	}
	var keys, bytes, next uint64
	groups := map[uint16]GroupSize{}
	if cursor < store.CursorEnd && c.Store.Database(0).Keys > 0 {
		if c.ShouldOffload(c.Store.Len()) {
			return
		}
		next = c.Store.Scan(cursor, sizePageKeys, func(key []byte, it store.Item) bool {
			if ring.Database(key) != 0 || hasGroups && !to.IsForeign(key) {
				return true
			}
			own := c.Store.SizeOf(key, it)
			keys, bytes = keys+1, bytes+uint64(own)
			if moved := to.Convert(key); ring.IsGrouped(moved) {
				g := groups[ring.Slot(moved)]
				groups[ring.Slot(moved)] = GroupSize{Keys: g.Keys + 1, Bytes: g.Bytes + own}
			}
			return true
		})
	}
	var replies []byte
	if cursor >= store.CursorEnd {
		replies = c.Store.ExportReplies()
	}
	size := appendNumbers(nil, next, keys, bytes, c.Store.Revision(), uint64(c.Now), uint64(c.LayoutChange.Count), uint64(len(replies)))
	if size = append(size, replies...); hasGroups {
		size = appendLayouts(size, c.Databases)
	}
	for _, slot := range slices.Sorted(maps.Keys(groups)) {
		size = appendNumbers(size, uint64(slot), uint64(groups[slot].Keys), uint64(groups[slot].Bytes))
	}
	replyUncharged(r, size)
}

func appendLayouts(dst []byte, layouts ...ring.Layout) []byte {
	for _, l := range layouts {
		dst = append(appendNumbers(dst, uint64(len(l))), l...)
	}
	return dst
}

func (d *decoder) layout() ring.Layout {
	l := ring.Layout(d.bytes())
	d.failed = d.failed || !l.IsKnown()
	return l
}

// sizePageKeys is about how many keys one RINGKV.LAYOUT.SIZE visits while it holds the store's read lock.
const sizePageKeys = 20_000

// ParseLayoutSize decodes the reply to FetchLayoutSize. It returns false if the reply is an error.
func ParseLayoutSize(reply []byte) (s LayoutSize, ok bool) {
	text, ok := command.Text(reply)
	d := decoder{rest: text, failed: !ok}
	s.Next, s.Keys, s.Bytes, s.Revision = d.number(), int64(d.number()), int64(d.number()), d.number()
	s.Now, s.Changes, s.Replies = int64(d.number()), int(d.number()), d.bytes()
	if d.more() {
		s.Layout = d.layout()
	}
	for d.more() {
		s.Groups = append(s.Groups, GroupSize{uint16(d.number() % ring.Slots), int64(d.number()), int64(d.number())})
	}
	return s, !d.failed
}

// RepliesStep returns the step that adds idempotency records.
func RepliesStep(records []byte) []byte {
	return batch.AppendCommand(nil, [][]byte{[]byte(repliesStep), records})
}

// VersionStep returns what precedes the RINGKV.UNSTAGE in the step of a large value, so that it keeps its version.
func VersionStep(version uint64) []byte {
	return batch.AppendCommand(nil, [][]byte{appendNumbers(nil, version)})
}

// RemoveStep returns the step that deletes the keys that a regrouping has moved away.
func RemoveStep(keys [][]byte) []byte {
	var names []byte
	for _, key := range keys {
		names = append(appendNumbers(names, uint64(len(key))), key...)
	}
	return batch.AppendCommand(nil, [][]byte{[]byte(removeStep), names})
}

const repliesStep, removeStep = "replies", "remove"

// ChangeLayout returns the command that commits a change of layout in a partition that has the given number of staged steps. Unless
// regroups is set, they hold all its keys of database 0. For sourceTime, see store.Store.LayoutTime.
func ChangeLayout(partitionKey []byte, change ring.LayoutChange, regroups bool, sourceTime int64, steps uint32) (*command.Spec, [][]byte) {
	request := appendLayouts(appendNumbers(nil, uint64(change.Count), change.Revision, uint64(sourceTime), uint64(steps)), change.Layout)
	if change.HasKeyGroups() {
		request = appendLayouts(request, change.Previous)
	}
	spec := layoutSpec
	if regroups {
		spec = regroupSpec
	}
	return spec, [][]byte{[]byte(spec.Name), partitionKey, request}
}

// ChangesLayout reports whether a step commits a change of layout.
func ChangesLayout(spec *command.Spec, args [][]byte) bool {
	if spec.Step != command.StepCommit || !ring.IsWholePartitionKey(args[len(args)-1]) {
		return false
	}
	program, _ := spec.Program(args)
	first, _ := program.Next(nil)
	return len(first) > 1 && (string(first[1]) == layoutSpec.Name || string(first[1]) == regroupName)
}

func runLayout(c *command.Context, args [][]byte, r *command.Reply) {
	d := decoder{rest: args[2]}
	change := ring.LayoutChange{Count: int(d.number()), Revision: d.number()}
	sourceTime, steps := int64(d.number()), uint32(d.number())
	if change.Layout = d.layout(); d.more() {
		change.Previous = d.layout()
	}
	if d.failed {
		r.Error(command.ErrMalformedTxn)
		return
	}
	complete, staged := true, []byte(command.LockName(args[1]))
	c.Store.ChangeLayout(change, sourceTime, func() {
		if string(args[0]) != regroupName {
			c.Store.ClearDatabase(0)
		}
		for n := uint32(0); n < steps && complete; n++ {
			complete = runLayoutStep(c.Store, staged, batch.DecodeCommands(c.Store.Staging.TakeText(staged, n)))
		}
	})
	c.Databases, c.LayoutChange = change.Layout, change
	if !complete {
		r.Error(command.ErrMalformedTxn)
		return
	}
	r.OK()
}

func runLayoutStep(st *store.Store, staged []byte, step [][][]byte) (ok bool) {
	switch {
	case len(step) == 2 && len(step[1]) == unstageSpec.Arity:
		d := decoder{rest: step[0][0]}
		st.SetMoved(d.number(), func() { ok = unstage(st, staged, step[1]) })
		return ok
	case len(step) != 1 || len(step[0]) != 2:
		return false
	case string(step[0][0]) == repliesStep:
		return st.ImportReplies(step[0][1])
	case string(step[0][0]) == removeStep:
		d := decoder{rest: step[0][1]}
		for d.more() {
			st.Delete(d.bytes())
		}
		return !d.failed
	}
	return st.ImportMoved(step[0][1]) == nil
}
