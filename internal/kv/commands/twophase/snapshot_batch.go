package twophase

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// readBatchSpec runs the RINGKV.SINCE of several calls:
//
//	RINGKV.READS parts [key ...]
//
// For each call, parts has the number of its keys, its stamp and its program. The keys follow in the same order. The reply is an array with
// the reply to each call, or 0 for one that must be sent alone, because it would delay the others.
var readBatchSpec = &command.Spec{
	Name: "ringkv.reads", Arity: -2, Format: formats.StampedReads, Flags: command.ReadOnly | command.Internal | command.Nestable,
	Scope: command.Key, KeySpecs: []command.KeySpec{{Flags: command.KeyRO, Begin: 2, Last: -1, Step: 1}}, Run: runReadBatch,
	CrossPartitionHooks: command.CrossPartitionHooks{Step: command.StepFetch, AwaitsReservations: true},
}

// The limits of a ReadBatch. They keep it short enough to run inline, and its reply small enough not to be charged to the memory budget.
const (
	maxBatchKeys, maxCallKeys   = 1000, 250
	maxBatchBytes, maxCallBytes = 256 << 10, 64 << 10 // of the request, and of the reply
)

// expectedBytesPerKey sizes the buffer of a reply.
const expectedBytesPerKey = 64

// ReadBatch collects requests from Plan.ReadSince and Plan.Confirm for one partition. The zero value is empty.
type ReadBatch struct {
	calls int
	parts []byte
	args  [][]byte // with room for the name and parts
}

// FitsReadBatch reports whether a request can be part of a ReadBatch.
func FitsReadBatch(spec *command.Spec, args [][]byte) bool {
	return spec == sinceSpec && len(args) <= maxCallKeys && batch.CommandSize(args) <= maxCallBytes
}

// Add appends a request, whose keys must stay valid.
func (b *ReadBatch) Add(args [][]byte) {
	if b.calls++; b.args == nil {
		b.parts, b.args = make([]byte, 0, 1<<10), make([][]byte, 2, 32)
	}
	b.parts = appendNumbers(b.parts, uint64(len(args)-3))
	for _, field := range args[1:3] {
		b.parts = appendString(b.parts, field)
	}
	b.args = append(b.args, args[3:]...)
}

// IsFull reports whether the batch must be sent before another request is added.
func (b *ReadBatch) IsFull() bool {
	return len(b.args) > maxBatchKeys-maxCallKeys || len(b.parts) > maxBatchBytes-maxCallBytes
}

// Request returns the request for a batch that is not empty.
func (b *ReadBatch) Request(partition uint32) Request {
	b.args[0], b.args[1] = []byte(readBatchSpec.Name), b.parts
	return Request{partition, readBatchSpec, b.args}
}

// Ping returns a request that does nothing but wait for the leader of a partition.
func Ping(partition uint32) Request { return request(partition, readBatchSpec, nil, nil) }

// Split returns the reply to each request, or nil for one that must be sent alone. If the batch has failed, that holds for all.
func (b *ReadBatch) Split(reply []byte) [][]byte {
	replies, ok := command.Elements(reply)
	if !ok || len(replies) != b.calls {
		return make([][]byte, b.calls)
	}
	for i, r := range replies {
		if r[0] == ':' {
			replies[i] = nil
		}
	}
	return replies
}

func runReadBatch(c *command.Context, args [][]byte, r *command.Reply) {
	calls, ok := countBatchCalls(args)
	if !ok {
		r.Error(command.ErrMalformedTxn)
		return
	}
	for keys := range slices.Chunk(args[2:], store.MaxPrefetch) {
		c.Store.Prefetch(keys)
	}
	r.Buf = slices.Grow(r.Buf, expectedBytesPerKey*len(args))
	r.Array(calls)
	one := append(make([][]byte, 0, 16), []byte(sinceSpec.Name))
	for d, keys := (decoder{rest: args[1]}), args[2:]; d.more(); {
		n := d.number()
		one, keys = append(append(one[:1], d.bytes(), d.bytes()), keys[:n]...), keys[n:]
		limit := min(len(r.Buf)+maxCallBytes, maxBatchBytes)
		if c.Table.Executable(one) == nil || !c.RunIfReady(one[3:], r, limit, func() { runSince(c, one, r) }) {
			r.Int(0)
		}
	}
}

// countBatchCalls returns the number of calls in a RINGKV.READS, or false if it is malformed.
func countBatchCalls(args [][]byte) (calls int, ok bool) {
	d, keys := decoder{rest: args[1]}, uint64(len(args)-2)
	for ; d.more(); calls++ {
		n := d.number()
		if d.bytes(); n > keys {
			return 0, false
		}
		d.bytes()
		keys -= n
	}
	return calls, !d.failed && keys == 0
}
