package operations

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// maxResultBytes limits the total size of the values in a command's results. They must fit in a reply to another node,
// and many such replies must fit in memory.
const maxResultBytes = 64 << 20

// ErrResultTooLong is the error for results that exceed maxResultBytes.
const ErrResultTooLong = "TOOLONG the requested values exceed 64 MiB in total: request fewer values"

// read implements RINGKV.READ key [key ...]. The reply has an OpResult for each key.
func read(c *command.Context, args [][]byte, r *command.Reply) {
	r.Array(len(args) - 1)
	for _, key := range args[1:] {
		it := c.Item(key)
		if len(args) > 2 && r.Len()+len(it.Value) > maxResultBytes {
			r.Reset()
			r.Error(ErrResultTooLong)
			return
		}
		result := resultOf(it)
		result.append(r)
	}
}

// resultOf returns the result of a Get.
func resultOf(it store.Item) OpResult {
	if it.Kind != store.String {
		return wrongType(it.Kind, it.Version)
	}
	return OpResult{Found: it.Exists(), Version: it.Version, Value: it.Value, ItemVersion: it.Version, ExpireAt: it.ExpireAt}
}

// wrongType returns the result of an operation on a key of the wrong type.
func wrongType(kind store.Kind, version uint64) OpResult {
	return OpResult{Status: OpWrongType, Found: true, Type: kind, Version: version}
}

// write implements RINGKV.WRITE mode (key operation value).... The reply has an OpResult for each operation.
func write(c *command.Context, args [][]byte, r *command.Reply) {
	atomic, ops, ok := decodeWrite(args[1], args[2:])
	if !ok {
		r.Error(command.ErrSyntax)
		return
	}
	if len(ops) > 1 && wantsValues(ops) && resultBytes(c, ops) > maxResultBytes {
		r.Error(ErrResultTooLong)
		return
	}
	if args[1][0] == modeDryRun {
		dryRun(c, ops, r)
		return
	}
	execute(c, ops, atomic, r)
}

// execute executes ops and writes an array of their results to r.
func execute(c *command.Context, ops []Op, atomic bool, r *command.Reply) {
	r.Array(len(ops))
	if atomic {
		if failed, result := firstFailure(c, ops); failed >= 0 {
			skipped := OpResult{Status: OpSkipped}
			for i := range ops {
				if i == failed {
					result.append(r)
				} else {
					skipped.append(r)
				}
			}
			return
		}
	}
	for i := range ops {
		executeOne(c, &ops[i], r)
	}
}

// wantsValues reports whether any result of ops includes a key's value.
func wantsValues(ops []Op) bool {
	return slices.ContainsFunc(ops, func(o Op) bool { return o.wantsValue() })
}

// resultBytes returns the total size of the values in the results of ops. It overestimates if an earlier operation
// shortens a value.
func resultBytes(c *command.Context, ops []Op) (sum int) {
	written := map[string]int{} // the longest value put by an earlier operation, by key
	for i := range ops {
		o := &ops[i]
		if o.wantsValue() {
			sum += max(len(c.Item(o.Key).Value), written[string(o.Key)])
		}
		if o.Kind == OpPut {
			written[string(o.Key)] = max(len(o.Value), written[string(o.Key)])
		}
	}
	return sum
}

// firstFailure simulates ops in order without modifying the store. It returns the index and result of the first that
// would fail, or -1.
func firstFailure(c *command.Context, ops []Op) (int, OpResult) {
	var pending map[string]keyState
	if len(ops) > 1 {
		pending = make(map[string]keyState, len(ops))
	}
	for i := range ops {
		o := &ops[i]
		s, changed := pending[string(o.Key)]
		if !changed {
			it := c.Item(o.Key)
			s = stateOf(it)
		}
		next, result := s.after(o)
		if result.Status != OpDone {
			return i, result
		}
		if pending != nil && o.Kind != OpGet {
			pending[string(o.Key)] = next
		}
	}
	return -1, OpResult{}
}

// keyState is the part of a key's state that conditions and increments depend on.
type keyState struct {
	found bool
	// written is set if an earlier operation of the batch set the key, giving it a version that the caller cannot know.
	written bool
	version uint64
	kind    store.Kind
	value   []byte // the value, if it is a string
}

func stateOf(it store.Item) keyState {
	return keyState{found: it.Exists(), version: it.Version, kind: it.Kind, value: it.Value}
}

// after returns the state of the key after o, or a result that explains why o fails.
func (s keyState) after(o *Op) (keyState, OpResult) {
	if o.HasVersion && (!s.found || s.written || s.version != o.IfVersion) || o.IfAbsent && s.found {
		return s, OpResult{Status: OpConditionNotMet, Found: s.found, Version: s.version}
	}
	if s.kind != store.String && (o.wantsValue() || o.Kind == OpIncrement) {
		return s, wrongType(s.kind, s.version)
	}
	switch o.Kind {
	case OpPut:
		return keyState{found: true, written: true, value: o.Value}, OpResult{}
	case OpDelete:
		return keyState{}, OpResult{}
	case OpIncrement:
		sum, status := s.increment(o.Delta)
		if status != OpDone {
			return s, OpResult{Status: status, Found: s.found, Version: s.version}
		}
		return keyState{found: true, written: true, value: strconv.AppendInt(nil, sum, 10)}, OpResult{}
	default:
		return s, OpResult{}
	}
}

// increment returns the sum of the value and delta.
func (s keyState) increment(delta int64) (int64, OpStatus) {
	n := int64(0)
	if s.found {
		var ok bool
		if n, ok = command.ParseInt(s.value); !ok {
			return 0, OpNotInteger
		}
	}
	if delta > 0 && n > math.MaxInt64-delta || delta < 0 && n < math.MinInt64-delta {
		return 0, OpOverflow
	}
	return n + delta, OpDone
}

// executeOne executes one operation and adds its result.
func executeOne(c *command.Context, o *Op, r *command.Reply) {
	it := c.Item(o.Key)
	if o.Kind == OpGet {
		result := resultOf(it)
		result.append(r)
		return
	}
	before := stateOf(it)
	if _, failure := before.after(o); failure.Status != OpDone {
		failure.append(r)
		return
	}
	result := OpResult{Found: it.Exists()}
	if o.Previous && it.Exists() {
		result.Value, result.ItemVersion, result.ExpireAt = bytes.Clone(it.Value), it.Version, it.ExpireAt
	}
	switch o.Kind {
	case OpPut:
		c.Store.Set(o.Key, o.Value, expiryOf(c, o, it))
		result.Version = c.Store.Revision()
	case OpDelete:
		c.Store.Delete(o.Key)
	case OpIncrement:
		sum, _ := before.increment(o.Delta) // already checked by after
		var digits [20]byte
		result.Value, result.ExpireAt = strconv.AppendInt(digits[:0], sum, 10), it.ExpireAt
		c.Store.Set(o.Key, result.Value, it.ExpireAt)
		result.Version = c.Store.Revision()
	}
	result.append(r)
}

// expiryOf returns the expiry time for a Put. A TTL that overflows is clamped to the maximum time, which unlike no
// expiry is visible to clients.
func expiryOf(c *command.Context, o *Op, before store.Item) int64 {
	switch {
	case o.KeepTTL:
		return before.ExpireAt
	case o.TTL == 0:
		return 0
	case o.TTL > math.MaxInt64-c.Now:
		return math.MaxInt64
	default:
		return c.Now + o.TTL
	}
}
