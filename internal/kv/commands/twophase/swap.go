package twophase

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A SWAPDB locks the two databases in their partitions, and stages their new contents under that lock:
//
//	RINGKV.SWAPDB.PAGE partition-key request      reads the next keys of the databases
//	RINGKV.SWAPDB.UNSTAGE partition-key request   clears the databases, and executes the staged steps
//
// The steps are staged strings with consecutive numbers, from 0. Each holds a RINGKV.PUT of several keys, or the RINGKV.UNSTAGE of
// a value whose number is at least FirstSwappedValue.
var (
	swapPageSpec    = fetchingSpec("ringkv.swapdb.page", 3, command.KeySpec{Begin: 1}, runSwapPage)
	swapUnstageSpec = &command.Spec{
		Name: "ringkv.swapdb.unstage", Arity: 3, Format: formats.Workspaces, Flags: command.Write | command.Internal | command.Nestable,
		Scope: command.Key, KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate), Run: runSwapUnstage,
	}
)

const (
	// FirstSwappedValue keeps the numbers of staged values apart from the step numbers.
	FirstSwappedValue = 1 << 31
	// maxPageScans bounds the index segments that a page visits, which may hold only keys of other databases.
	maxPageScans = 64
)

// SwapPage holds some of a partition's keys in two databases.
type SwapPage struct {
	// Next is the cursor of the next page, or 0 after the last.
	Next uint64
	// Exported holds the small keys; see store.Store.Export. Large names the others.
	Exported []byte
	Large    [][]byte
}

// SwapKeys selects the keys of two databases, which may be the same.
type SwapKeys struct {
	First, Second int
	// Regrouping, unless it is zero, selects only the keys that it moves.
	Regrouping ring.Regrouping
}

func (k *SwapKeys) has(key []byte) bool {
	if !k.Regrouping.IsZero() {
		return k.Regrouping.To.IsForeign(key)
	}
	in := ring.Database(key)
	return in == k.First || in == k.Second
}

// FetchSwapPage returns the request for a page of about limit bytes. Pass its reply to ParseSwapPage.
func FetchSwapPage(partition uint32, partitionKey []byte, keys SwapKeys, cursor uint64, limit int) Request {
	encoded := appendNumbers(nil, uint64(keys.First), uint64(keys.Second), cursor, uint64(limit))
	if r := keys.Regrouping; !r.IsZero() {
		encoded = appendLayouts(encoded, r.From, r.To)
	}
	return request(partition, swapPageSpec, nil, partitionKey, encoded)
}

func runSwapPage(c *command.Context, args [][]byte, r *command.Reply) {
	d := decoder{rest: args[2]}
	first, second, cursor, limit := int(d.number()), int(d.number()), d.number(), int64(min(d.number(), maxFetchReply))
	keys := SwapKeys{First: first, Second: second}
	if d.more() {
		keys.Regrouping = ring.Regrouping{From: d.layout(), To: d.layout()}
	}
	if d.failed || cursor >= store.CursorEnd || !isDatabase(first) || !isDatabase(second) {
		r.Error(command.ErrMalformedTxn)
		return
	}
	if c.ShouldOffload(maxFetchReply / bytesPerElement) {
		return
	}
	var small [][]byte // a change of layout takes expired keys too, whose expiry is still to be reported
	var large []byte
	size := int64(0)
	more := c.Store.Database(first).Keys+c.Store.Database(second).Keys > 0
	for scans := 0; more && size < limit && scans < maxPageScans; scans++ {
		cursor = c.Store.Scan(cursor, 1, func(key []byte, it store.Item) bool {
			if !keys.has(key) || it.Expired(c.Now) && first != second {
				return true
			}
			// A page cannot end within a segment, so it takes only small values once it is full.
			if own := c.Store.SizeOf(key, it); own <= max(limit/16, limit-size) {
				small, size = append(small, key), size+own
			} else {
				large = append(appendNumbers(large, uint64(len(key))), key...)
			}
			return true
		})
		more = cursor != 0
	}
	if !more {
		cursor = 0
	}
	exported := c.Store.Export(small)
	replyUncharged(r, append(append(appendNumbers(nil, cursor, uint64(len(exported))), exported...), large...))
}

func isDatabase(n int) bool { return n >= 0 && n < ring.Databases }

// ParseSwapPage decodes the reply to FetchSwapPage. The page aliases it. It returns false if the reply is an error.
func ParseSwapPage(reply []byte) (p SwapPage, ok bool) {
	text, ok := command.Text(reply)
	d := decoder{rest: text, failed: !ok}
	p.Next = d.number()
	p.Exported = d.bytes()
	for d.more() {
		p.Large = append(p.Large, d.bytes())
	}
	return p, !d.failed
}

// SwapPut returns the step that sets the exported keys.
func SwapPut(exported []byte) []byte {
	return batch.AppendCommand(nil, [][]byte{[]byte(putSpec.Name), exported})
}

// SwapUnstage returns the command that replaces two databases in a partition with the given number of staged steps.
func SwapUnstage(partitionKey []byte, first, second int, steps uint32) [][]byte {
	return [][]byte{[]byte(swapUnstageSpec.Name), partitionKey, appendNumbers(nil, uint64(first), uint64(second), uint64(steps))}
}

func runSwapUnstage(c *command.Context, args [][]byte, r *command.Reply) {
	d := decoder{rest: args[2]}
	first, second, steps := int(d.number()), int(d.number()), uint32(d.number())
	if d.failed || !isDatabase(first) || !isDatabase(second) {
		r.Error(command.ErrMalformedTxn)
		return
	}
	c.Store.ClearDatabase(first)
	c.Store.ClearDatabase(second)
	before, staged := c.Store.Revision(), []byte(command.LockName(args[1]))
	for n := range steps {
		if !runSwapStep(c.Store, staged, batch.DecodeCommands(c.Store.Staging.TakeText(staged, n))) {
			r.Error(command.ErrMalformedTxn)
			return
		}
	}
	for cursor, more := uint64(0), c.OnKeyReady != nil; more; more = cursor != 0 { // wake blocked clients
		cursor = c.Store.Scan(cursor, 1000, func(key []byte, it store.Item) bool {
			if it.Version > before && it.Kind != store.String {
				c.OnKeyReady(key)
			}
			return true
		})
	}
	r.OK()
}

func runSwapStep(st *store.Store, staged []byte, step [][][]byte) bool {
	switch {
	case len(step) != 1:
		return false
	case len(step[0]) == unstageSpec.Arity:
		return unstage(st, staged, step[0])
	}
	return len(step[0]) == 2 && st.Import(step[0][1]) == nil
}

// SwapCall is a SWAPDB of two different databases, with the keys that its transaction watches.
type SwapCall struct {
	*command.Call
	First, Second int
	Watched       []command.Watched
}

// ParseSwap returns the SWAPDB that a call is or consists of. It returns false for any other call.
func ParseSwap(c *command.Call) (s SwapCall, ok bool) {
	watched, commands, _ := c.Commands()
	if len(commands) != 1 || !commands[0].Spec.IsSwap() {
		return s, false
	}
	first, valid := command.DatabaseArg(commands[0].Args[1], "", new(command.Reply))
	second, alsoValid := command.DatabaseArg(commands[0].Args[2], "", new(command.Reply))
	return SwapCall{commands[0], first, second, watched}, valid && alsoValid && first != second
}
