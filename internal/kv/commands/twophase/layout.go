package twophase

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A change of layout is a streamed SWAPDB of database 0 with itself (see swap.go), with two commands of its own:
//
//	RINGKV.LAYOUT.SIZE partition-key request   measures the next keys of database 0
//	RINGKV.LAYOUT partition-key request        replaces database 0 with the staged steps, and records the new layout
var (
	layoutSizeSpec = fetchingSpec("ringkv.layout.size", 3, command.KeySpec{Begin: 1}, runLayoutSize)
	layoutSpec     = &command.Spec{
		Name: "ringkv.layout", Arity: 3, Format: formats.LayoutChanges, Flags: command.Write | command.Internal | command.Nestable,
		Scope: command.Key, KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate), Run: runLayout,
	}
)

// LayoutSize describes some of a partition's keys in database 0.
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
}

// FetchLayoutSize returns the request that measures a page of keys, which is empty at store.CursorEnd. Pass its reply to
// ParseLayoutSize.
func FetchLayoutSize(partition uint32, partitionKey []byte, cursor uint64) Request {
	return request(partition, layoutSizeSpec, nil, partitionKey, appendNumbers(nil, cursor))
}

func runLayoutSize(c *command.Context, args [][]byte, r *command.Reply) {
	d := decoder{rest: args[2]}
	cursor := d.number()
	if d.failed {
		r.Error(command.ErrMalformedTxn)
		return
	}
	var keys, bytes, next uint64
	if cursor < store.CursorEnd && c.Store.Database(0).Keys > 0 {
		if c.ShouldOffload(c.Store.Len()) {
			return
		}
		next = c.Store.Scan(cursor, sizePageKeys, func(key []byte, it store.Item) bool {
			if ring.Database(key) == 0 {
				keys, bytes = keys+1, bytes+uint64(c.Store.SizeOf(key, it))
			}
			return true
		})
	}
	var replies []byte
	if cursor >= store.CursorEnd {
		replies = c.Store.ExportReplies()
	}
	size := appendNumbers(nil, next, keys, bytes, c.Store.Revision(), uint64(c.Now), uint64(c.LayoutChange.Count), uint64(len(replies)))
	replyUncharged(r, append(size, replies...))
}

// sizePageKeys is about how many keys one RINGKV.LAYOUT.SIZE visits while it holds the store's read lock.
const sizePageKeys = 20_000

// ParseLayoutSize decodes the reply to FetchLayoutSize. It returns false if the reply is an error.
func ParseLayoutSize(reply []byte) (s LayoutSize, ok bool) {
	text, ok := command.Text(reply)
	d := decoder{rest: text, failed: !ok}
	s.Next, s.Keys, s.Bytes, s.Revision = d.number(), int64(d.number()), int64(d.number()), d.number()
	s.Now, s.Changes, s.Replies = int64(d.number()), int(d.number()), d.bytes()
	return s, !d.failed
}

// RepliesStep returns the step that adds idempotency records.
func RepliesStep(records []byte) []byte {
	return command.AppendCommand(nil, [][]byte{[]byte(repliesStep), records})
}

// VersionStep returns what precedes the RINGKV.UNSTAGE in the step of a large value, so that it keeps its version.
func VersionStep(version uint64) []byte {
	return command.AppendCommand(nil, [][]byte{appendNumbers(nil, version)})
}

const repliesStep = "replies"

// ChangeLayout returns the command that commits a change of layout in a partition that has the given number of staged steps.
// For sourceTime, see store.Store.LayoutTime.
func ChangeLayout(partitionKey []byte, change ring.LayoutChange, sourceTime int64, steps uint32) (*command.Spec, [][]byte) {
	request := appendNumbers(nil, uint64(change.Count), change.Revision, uint64(sourceTime), uint64(steps), uint64(len(change.Layout)))
	return layoutSpec, [][]byte{[]byte(layoutSpec.Name), partitionKey, append(request, change.Layout...)}
}

// ChangesLayout reports whether a step commits a change of layout.
func ChangesLayout(spec *command.Spec, args [][]byte) bool {
	if spec.Step != command.StepCommit || !ring.IsWholePartitionKey(args[len(args)-1]) {
		return false
	}
	program, _ := spec.Program(args)
	first, _ := program.Next(nil)
	return len(first) > 1 && string(first[1]) == layoutSpec.Name
}

func runLayout(c *command.Context, args [][]byte, r *command.Reply) {
	d := decoder{rest: args[2]}
	change := ring.LayoutChange{Count: int(d.number()), Revision: d.number()}
	sourceTime, steps := int64(d.number()), uint32(d.number())
	if change.Layout = ring.Layout(d.bytes()); d.failed || !change.Layout.IsKnown() {
		r.Error(command.ErrMalformedTxn)
		return
	}
	complete, staged := true, []byte(command.LockName(args[1]))
	c.Store.ChangeLayout(change, sourceTime, func() {
		for n := uint32(0); n < steps && complete; n++ {
			complete = runLayoutStep(c.Store, staged, command.DecodeCommands(c.Store.Staging.TakeText(staged, n)))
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
	}
	return st.ImportMoved(step[0][1]) == nil
}
