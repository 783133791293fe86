package command

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A blocking call takes elements through an internal command that carries the call's ID:
//
//	RINGKV.TAKE id program key [key ...]
//
// All replicas therefore know which calls were served. If a leader fails before it can reply, its successor does not
// serve the same call a second element. id is 8 bytes, little endian. The program is the command, encoded as in a batch
// and preceded by a one-byte argument with the protocol version of its reply.

// TakeArgs returns the RINGKV.TAKE command for a blocking call.
func TakeArgs(id uint64, c *Call) [][]byte {
	program := binary.AppendUvarint(make([]byte, 0, batch.CommandSize(c.Args)+2), uint64(len(c.Args)+1))
	program = batch.AppendArgs(append(program, 1, c.Out.Proto), c.Args)
	args := [][]byte{[]byte(takeSpec.Name), binary.LittleEndian.AppendUint64(nil, id), program}
	for _, k := range c.Spec.KeyArgs(c.Args) {
		args = append(args, c.Args[k.Index])
	}
	return args
}

// BlockingCommands lists the internal commands behind TakeArgs, AwaitKeyArgs, AwaitServedArgs, batch.AppendRequestIDs and GrowthLimit.
var BlockingCommands = []*Spec{takeSpec, awaitListSpec, awaitSortedSetSpec, awaitServedSpec, requestIDsSpec, growthLimitSpec}

var takeSpec = &Spec{
	Name: "ringkv.take", Arity: -4, Format: formats.Collections, Flags: Write | Internal, Scope: Key,
	KeySpecs: []KeySpec{{Flags: KeyRW, Begin: 3, Last: -1, Step: 1}}, Run: runTake, Program: takeProgram,
}

// takeProgram returns the command nested in a RINGKV.TAKE.
func takeProgram(args [][]byte) (batch.Batch, bool) {
	n, err := batch.Count(args[2])
	return batch.Of(args[2]), err == nil && n == 1 && len(args[1]) == 8
}

func runTake(c *Context, args [][]byte, r *Reply) {
	program, ok := takeProgram(args)
	if !ok {
		r.Error("ERR malformed request for elements")
		return
	}
	inner, _ := program.Next(nil)
	r.Proto = inner[0][0] // every replica builds the reply in the client's protocol version
	spec, stored := c.Table.Executable(inner[1:]), c.Store.Bytes()
	c.Execute(spec, inner[1:], r)
	if !r.IsError() && !r.IsNull() {
		c.Served = append(c.Served, binary.LittleEndian.Uint64(args[1]))
	}
	c.limitWriteReply(spec, inner[1:], r, 0, stored)
}

// IsNull reports whether the reply is a null value or a null array.
func (r *Reply) IsNull() bool {
	return string(r.Buf) == "*-1\r\n" || string(r.Buf) == "$-1\r\n" || string(r.Buf) == "_\r\n"
}

// AwaitKeyArgs returns a command that blocks until key holds a list or sorted set, without taking any elements. A call that
// blocks on keys in several partitions uses it to learn which key is ready.
func AwaitKeyArgs(kind store.Kind, key []byte) (*Spec, [][]byte) {
	spec := awaitListSpec
	if kind == store.SortedSet {
		spec = awaitSortedSetSpec
	}
	return spec, [][]byte{[]byte(spec.Name), key}
}

var (
	awaitListSpec      = awaitKeySpec("ringkv.look.list", store.List)
	awaitSortedSetSpec = awaitKeySpec("ringkv.look.sortedset", store.SortedSet)
)

// awaitKeySpec returns the spec of a command that checks whether a key has the given kind. It is flagged as a write so that
// it waits in the same queue as blocking writes.
func awaitKeySpec(name string, kind store.Kind) *Spec {
	return &Spec{
		Name: name, Arity: 2, Format: formats.Collections, Flags: Write | Internal, Scope: Key, KeySpecs: OneKey(KeyRO),
		Run: func(c *Context, args [][]byte, r *Reply) {
			if it := c.Item(args[1]); it.Exists() && it.Kind == kind {
				r.Int(1)
			} else {
				r.Null()
			}
		},
		BlockingHooks: BlockingHooks{Wait: func([][]byte) time.Duration { return math.MaxInt64 }, Awaits: kind},
	}
}
