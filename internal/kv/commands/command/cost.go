package command

import (
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Cost is what a call takes while it runs. A leader checks it before it logs a write, because no replica can refuse a log entry. A read
// reserves its memory. Scripts check it too, so the result of Spec.Cost must be the same on all replicas, and is part of the log format.
type Cost struct {
	// Memory is the bytes that the call needs only while it runs, besides its arguments and its Growth.
	Memory int64
	// Lasting is the data that a call adds although it works on a full node, such as the pending entries of a consumer group.
	Lasting int64
	// Visits is the number of elements that the call visits, if its arguments and its reply do not show that.
	Visits int64
	// Refusal, if it is set, is the error for a call that would take too long.
	Refusal string
}

const (
	// maxRepeatedVisits limits the elements that a call visits beyond a few passes over its keys. A visit takes about 50 ns.
	maxRepeatedVisits = 20_000_000
	freePasses        = 4
	// fewElements is the number of elements up to which a call is not worth an estimate.
	fewElements = 1000
	// unchargedWork is the memory up to which a read reserves nothing.
	unchargedWork = 64 << 10
	// replyGrowth is how many times its size a reply takes while it grows without being measured first.
	replyGrowth = 3
)

// ErrTooMuchWork is the error for a call that would visit the same elements again and again.
const ErrTooMuchWork = "ERR the command would take too long: name each key only once, or use fewer keys, fewer patterns or a lower count"

// CostOfVisits returns the Cost of a call that visits that many elements of some keys. size returns the visits for one pass over a key.
func CostOfVisits(visits int64, keys [][]byte, size func(key []byte) int64) Cost {
	cost := Cost{Visits: visits}
	if visits <= maxRepeatedVisits {
		return cost
	}
	seen := map[string]bool{}
	for _, key := range keys {
		n := size(key)
		if n > 0 && !seen[string(key)] {
			seen[string(key)] = true
			visits -= freePasses * n
		}
	}
	if visits > maxRepeatedVisits {
		cost.Refusal = ErrTooMuchWork
	}
	return cost
}

// ElementCount returns the number of elements in a collection of one of the kinds, or 0 for any other key. It may overestimate a small one.
func ElementCount(st *store.Store, key []byte, kinds ...store.Kind) int64 {
	const bytesPerElement = 4
	it, _ := st.Get(key)
	switch {
	case !it.Exists() || it.Kind == store.String || (len(kinds) > 0 && !slices.Contains(kinds, it.Kind)):
		return 0
	case it.HasTrees():
		return int64(it.Collection().Trees[0].Count)
	}
	return 1 + int64(len(it.Collection().Packed))/bytesPerElement
}

// ElementBytes estimates the size of a reply with up to count elements of a collection.
func ElementBytes(st *store.Store, key []byte, count int64) int64 {
	const framing = 16
	it, _ := st.Get(key)
	n := ElementCount(st, key)
	if n == 0 {
		return 0
	}
	return min(count, n) * (framing + st.LogicalSizeOf(key, it)/n)
}

// CostPerArgument returns the Spec.Cost of a command that holds that many bytes for each of its arguments.
func CostPerArgument(bytes int64) func(*store.Store, [][]byte) Cost {
	return func(_ *store.Store, args [][]byte) Cost { return Cost{Memory: bytes * int64(len(args))} }
}

// RandomElementsCost is the Spec.Cost of a command with the arguments key count that returns random elements.
func RandomElementsCost(st *store.Store, args [][]byte) Cost {
	const indexBytes, visitsPerSeek = 16, 10
	if len(args) < 3 {
		return Cost{}
	}
	count, _ := ParseInt(args[2])
	if count >= -fewElements && count <= fewElements {
		return Cost{}
	}
	it, _ := st.Get(args[1])
	n := ElementCount(st, args[1])
	switch {
	case n == 0 || !it.HasTrees() || count >= n:
		return Cost{}
	case count > 0:
		return Cost{Memory: count * indexBytes}
	case count < -MaxReplyBytes/int64(len("$0\r\n\r\n")): // the command has a better error
		return Cost{}
	case -count*visitsPerSeek > maxRepeatedVisits:
		most := strconv.Itoa(maxRepeatedVisits / visitsPerSeek)
		return Cost{Refusal: "ERR the command would take too long: ask for at most " + most + " elements"}
	}
	return Cost{}
}

// ElementScanCost is the Spec.Cost of a command such as HSCAN, which collects its elements before it replies.
func ElementScanCost(st *store.Store, args [][]byte) Cost {
	count := int64(0)
	for i := 3; i+1 < len(args); i++ {
		if Is(args[i], "COUNT") {
			n, _ := ParseInt(args[i+1])
			count = max(count, n)
		}
	}
	if count <= fewElements {
		return Cost{}
	}
	return Cost{Memory: replyGrowth * min(ElementBytes(st, args[1], count), maxScanReply)}
}

// CostOfReply returns the Cost of a write that replies with count elements of a collection, but at most limit bytes.
func CostOfReply(st *store.Store, key []byte, count, limit int64) Cost {
	if count <= fewElements {
		return Cost{}
	}
	return CostOfReplyBytes(min(ElementBytes(st, key, count), limit))
}

// CostOfReplyBytes returns the Cost of a write whose reply has that size.
func CostOfReplyBytes(bytes int64) Cost { return Cost{Memory: replyGrowth * bytes} }

// withCost returns the Run function of a read that first checks and reserves its cost.
func (s *Spec) withCost() func(*Context, [][]byte, *Reply) {
	run := s.Run
	return func(c *Context, args [][]byte, r *Reply) {
		if c.ShouldOffload(len(args)) {
			return
		}
		var cost Cost
		if c.Allows(formats.BoundedWork) {
			cost = s.Cost(c.Store, args)
		}
		switch {
		case cost.Refusal != "":
			r.Error(cost.Refusal)
		case cost.Memory <= unchargedWork || c.Workspace != nil: // which has reserved its own
			run(c, args, r)
		case c.ShouldOffload(maxInlineElements + 1):
		case r.ReserveWork(cost.Memory, cost.Memory):
			defer r.ReleaseWork()
			run(c, args, r)
		default:
			r.Error(ErrNoWorkingMemory)
		}
	}
}

// ErrNoWorkingMemory is the error for a read that could neither reserve its working memory nor wait for it.
const ErrNoWorkingMemory = "OOM not enough memory to run the command: try again later, or let it work on less data"

const (
	// payloadCopies is how often the arguments of a write are in the memory of a replica: in a message, the log entry, the messages to
	// two followers, the write to the log, and the store.
	payloadCopies = 6
	// argumentBytes is the memory for an argument besides its text: while it is decoded, and as a key or an element.
	argumentBytes = 150
)

// RequestMemory returns the bytes that the arguments of a write take on a replica.
func (c *Call) RequestMemory() int64 {
	bytes := int64(payloadCopies*batch.CommandSize(c.Args) + argumentBytes*len(c.Args))
	if c.Spec.Program != nil && bytes > unchargedWork {
		c.Spec.forEachCommand(c.Args, func(_ *Spec, args [][]byte) { bytes += int64(argumentBytes * len(args)) })
	}
	return bytes
}

// HasCost reports whether Cost can be other than zero for a write, apart from copies of values.
func (c *Call) HasCost() bool {
	return c.Spec.Cost != nil || c.Spec.Program != nil || c.Spec.popCount(c.Args) > fewElements
}

// MayCopyValues reports whether Cost may find a large value that a write copies.
func (c *Call) MayCopyValues() bool { return c.Spec.WhenFull == nil && !c.Spec.replacesValues(c.Args) }

// Cost estimates the cost of a write. With countsValues, that includes the copies of large values. The caller must hold the store's
// read lock.
func (c *Call) Cost(st *store.Store, countsValues bool) (most Cost) {
	add := func(s *Spec, args [][]byte) {
		if most.Refusal != "" {
			return
		}
		cost := s.CostOf(st, args)
		if countsValues && s.IsWrite() && s.WhenFull == nil && !s.replacesValues(args) { // a script checks its own commands
			cost.Memory += s.copiedBytes(st, args)
		}
		most = Cost{Memory: max(most.Memory, cost.Memory), Lasting: most.Lasting + cost.Lasting, Refusal: cost.Refusal}
	}
	if c.Spec.Program == nil {
		add(c.Spec, c.Args)
	} else {
		c.Spec.forEachCommand(c.Args, add)
		most.Memory = max(most.Memory, c.Spec.undoBytes(st, c.Args))
	}
	return most
}

// CostOf returns the cost of a single command, without the copies of large values.
func (s *Spec) CostOf(st *store.Store, args [][]byte) (cost Cost) {
	if s.Cost != nil {
		return s.Cost(st, args)
	}
	count := s.popCount(args)
	if count > fewElements {
		s.AnyKey(args, func(key []byte) bool {
			cost = CostOfReply(st, key, count, MaxReplyBytes)
			return cost.Memory > 0
		})
	}
	return cost
}

// replacesValues reports whether a write deletes or overwrites its keys without a copy of their values.
func (s *Spec) replacesValues(args [][]byte) bool {
	switch s.Name {
	case "set", "setex", "psetex", "setnx", "mset", "del", "unlink":
		return s.IgnoresValues(args)
	case "msetnx", "msetex":
		return true
	}
	return false
}

// StringBytes returns the length of the longest string that a write changes, replaces or deletes. A script keeps a copy for its rollback.
func (s *Spec) StringBytes(st *store.Store, args [][]byte) (most int64) {
	for _, spec := range s.KeySpecs {
		first, last, step := spec.Find(args)
		for i := first; i <= last && spec.Flags&KeyRO == 0; i += step {
			it, _ := st.Head(args[i])
			if it.Kind == store.String {
				most = max(most, int64(it.Len()))
			}
		}
	}
	return most
}

// minCopiedBytes is the size from which a value or an element is worth counting.
const minCopiedBytes = 1 << 20

// copiedBytes returns the memory for a copy of the largest string or element that a write changes. Even a new expiry time or name copies
// a string, and whether a change can be made in place depends on each replica's snapshots. It finds large elements only in a collection
// that has few.
func (s *Spec) copiedBytes(st *store.Store, args [][]byte) (most int64) {
	for _, spec := range s.KeySpecs {
		first, last, step := spec.Find(args)
		for i := first; i <= last && spec.Flags&KeyRW != 0; i += step {
			it, _ := st.Head(args[i])
			switch {
			case !it.Exists():
			case it.Kind == store.String:
				most = max(most, int64(it.Len()))
			case s.Group != "generic" && it.Kind != store.Document && it.HasTrees():
				count := int64(it.Collection().Trees[0].Count)
				if count > 0 && count <= fewLargeElements && st.Bytes() >= count*minCopiedBytes {
					most = max(most, int64(len(s.KeySpecs))*st.SizeOf(args[i], it)/count)
				}
			}
		}
	}
	if s.Length != nil && (s.Group == "string" || s.Group == "bitmap") { // it builds the new value first
		_, length := s.Length(st, args)
		most = max(most, min(length, MaxValueBytes))
	}
	return most
}

// fewLargeElements is the number of elements up to which copiedBytes measures a collection.
const fewLargeElements = 64
