package command

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// A call that may wait for elements takes them by an internal command that names the call:
//
//	RINGKV.TAKE id program key [key ...]
//
// So all replicas know who got something, and when a leader dies before it could say so, the next
// one does not hand out an element in its place. id has 8 bytes, little endian. The program is the
// command as in a batch, with the protocol version of its reply, a byte, before its name.

// TakeArgs makes the arguments by which a call takes elements.
func TakeArgs(id uint64, c *Call) [][]byte {
	program := binary.AppendUvarint(make([]byte, 0, CommandSize(c.Args)+2), uint64(len(c.Args)+1))
	program = appendArgs(append(program, 1, c.Out.Proto), c.Args)
	args := [][]byte{[]byte(takeSpec.Name), binary.LittleEndian.AppendUint64(nil, id), program}
	for _, k := range c.Spec.KeyArgs(c.Args) {
		args = append(args, c.Args[k.Index])
	}
	return args
}

// Taking has the commands behind TakeArgs, LookArgs and AppendNames.
var Taking = []*Spec{takeSpec, lookForList, lookForSortedSet, namesSpec}

var takeSpec = &Spec{
	Name: "ringkv.take", Arity: -4, Format: formats.Collections, Flags: Write | Internal, Scope: Key, KeySpecs: AllKeys(3, KeyRW),
	Run: take, Program: taken,
}

// taken returns the command of RINGKV.TAKE.
func taken(args [][]byte) (Batch, bool) {
	n, err := countCommands(args[2])
	return Batch{rest: args[2]}, err == nil && n == 1 && len(args[1]) == 8
}

func take(c *Context, args [][]byte, r *Reply) {
	program, ok := taken(args)
	if !ok {
		r.Error("ERR malformed request for elements")
		return
	}
	inner, _ := program.Next(nil)
	r.Proto = inner[0][0] // all replicas make the reply that the client is to have
	c.Execute(c.Table.Executable(inner[1:]), inner[1:], r)
	if !r.IsError() && !r.IsNull() {
		c.Served = append(c.Served, binary.LittleEndian.Uint64(args[1]))
	}
}

// IsNull tells whether the reply is the absence of a value or of an array.
func (r *Reply) IsNull() bool {
	return string(r.Buf) == "*-1\r\n" || string(r.Buf) == "$-1\r\n" || string(r.Buf) == "_\r\n"
}

// LookArgs makes a call that waits until a key is a list or a sorted set, and takes nothing. Who
// waits for keys in several partitions learns from it where to ask.
func LookArgs(kind store.Kind, key []byte) (*Spec, [][]byte) {
	spec := lookForList
	if kind == store.SortedSet {
		spec = lookForSortedSet
	}
	return spec, [][]byte{[]byte(spec.Name), key}
}

var (
	lookForList      = lookSpec("ringkv.look.list", store.List)
	lookForSortedSet = lookSpec("ringkv.look.sortedset", store.SortedSet)
)

// lookSpec makes a command that looks at a key, as a write because it waits among those.
func lookSpec(name string, kind store.Kind) *Spec {
	return &Spec{
		Name: name, Arity: 2, Format: formats.Collections, Flags: Write | Internal, Scope: Key, KeySpecs: OneKey(KeyRO),
		Awaits: kind, Wait: func([][]byte) time.Duration { return math.MaxInt64 },
		Run: func(c *Context, args [][]byte, r *Reply) {
			if it := c.Item(args[1]); it.Exists() && it.Kind == kind {
				r.Int(1)
			} else {
				r.Null()
			}
		},
	}
}
