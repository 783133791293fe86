package streams

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/keyspace"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// What nodes ask each other for clients that wait for entries.

const lookName = "ringkv.look.stream"

// lookSpec waits as XREADGROUP does, and takes nothing: RINGKV.LOOK.STREAM key group.
var lookSpec = &command.Spec{
	Name: lookName, Arity: 3, Format: format, Flags: command.Write | command.Internal, Scope: command.Key,
	KeySpecs: command.OneKey(command.KeyRO),
	Awaits:   store.Stream, Wait: func([][]byte) time.Duration { return math.MaxInt64 },
	Run: func(c *command.Context, args [][]byte, r *command.Reply) {
		if Supply(c, args) > 0 {
			r.Int(1)
		} else {
			r.Null()
		}
	},
}

// LookArgs makes a call that waits until XREADGROUP with these arguments would get something from a key.
// Who waits for keys in several partitions learns from it where to ask.
func LookArgs(args [][]byte, key []byte) (*command.Spec, [][]byte) {
	return lookSpec, [][]byte{[]byte(lookName), key, GroupOf(args)}
}

// Read is a call of XREAD that waits for entries. Other than XREADGROUP it takes nothing from anybody, so
// it is no write, and all who wait for an entry get it. The client's node asks one thing after the other:
//
//	the last IDs           for $ and +, so that nothing is missed, whoever leads meanwhile
//	what is there          as an XREAD without BLOCK
//	what comes             of the leader, who holds the question until there is something
type Read struct {
	reading
	after [][]byte // of each key: what comes behind it is new
}

// NewRead copies the arguments of a call, which make sense.
func NewRead(args [][]byte) *Read {
	copied := make([][]byte, len(args))
	for i, a := range args {
		copied[i] = bytes.Clone(a)
	}
	x, _ := parse(copied, new(command.Reply))
	return &Read{x, slices.Clone(x.ids)}
}

// Keys returns the keys of the call.
func (x *Read) Keys() [][]byte { return x.keys }

// Last makes the question what the last IDs are. There is none if all IDs are told.
func (x *Read) Last() (spec *command.Spec, args [][]byte) {
	if !slices.ContainsFunc(x.ids, isLast) {
		return nil, nil
	}
	return lastSpec, append([][]byte{[]byte(lastSpec.Name)}, x.keys...)
}

func isLast(id []byte) bool { return string(id) == "$" || string(id) == "+" }

// Learn takes the reply to that, and tells whether it is one.
func (x *Read) Learn(reply []byte) bool {
	ids, ok := command.Elements(reply)
	if !ok || len(ids) != len(x.ids) {
		return false
	}
	for i, id := range x.ids {
		if isLast(id) {
			_, text, _ := command.ReplyHeader(ids[i], '$')
			x.after[i] = bytes.TrimSpace(bytes.Clone(text))
		}
		if string(id) == "$" { // + remains: Now finds that entry
			x.ids[i] = x.after[i]
		}
	}
	return true
}

// Now returns the arguments of an XREAD that does not wait.
func (x *Read) Now() [][]byte {
	args := [][]byte{[]byte("XREAD"), []byte("COUNT"), strconv.AppendInt(nil, int64(x.count), 10), []byte("STREAMS")}
	return append(append(args, x.keys...), x.ids...)
}

// Tail makes the question for what comes in some of the keys. The leader answers it after some time, even
// if it has nothing to tell.
func (x *Read) Tail(wait time.Duration, keys []int) (spec *command.Spec, args [][]byte) {
	args = [][]byte{[]byte(tailSpec.Name), strconv.AppendInt(nil, wait.Milliseconds()+1, 10), strconv.AppendInt(nil, int64(x.count), 10)}
	for _, i := range keys {
		args = append(args, x.keys[i], x.after[i])
	}
	return tailSpec, args
}

// IsNothing tells whether the reply to a Tail says that nothing came.
func IsNothing(reply []byte) bool { return len(reply) > 0 && reply[0] == ':' }

// RINGKV.STREAM.LAST key [key ...]: the last ID of each stream.
var lastSpec = &command.Spec{
	Name: "ringkv.stream.last", Arity: -2, Format: format,
	Flags: command.ReadOnly | command.Internal, Scope: command.Keys, Merge: command.MergeByKey,
	KeySpecs: command.AllKeys(1, command.KeyRO),
	Run: func(c *command.Context, args [][]byte, r *command.Reply) {
		ids := command.Reply{}
		for _, key := range args[1:] {
			s, ok := c.Stream(key, r)
			if !ok {
				return
			}
			addID(&ids, s.State().Last)
		}
		r.Array(len(args) - 1)
		r.Buf = append(r.Buf, ids.Buf...)
	},
}

// longestHold is for how long a leader holds a question: clients leave without its knowledge.
const longestHold = time.Minute

// RINGKV.STREAM.TAIL milliseconds count key id [key id ...]: the entries after each ID, or the store's
// revision if there are none.
var tailSpec = &command.Spec{
	Name: "ringkv.stream.tail", Arity: -5, Format: format,
	Flags: command.ReadOnly | command.Internal, Scope: command.Key,
	KeySpecs: []command.KeySpec{{Flags: command.KeyRO | command.KeyAccess, Begin: 3, Last: -1, Step: 2}},
	Run:      tail,
	Wait: func(args [][]byte) time.Duration {
		ms, _ := command.ParseInt(args[1])
		return min(time.Duration(min(max(ms, 0), longestHold.Milliseconds()))*time.Millisecond, longestHold)
	},
	Held: &command.Held{
		GoOn: func(c *command.Call) (revision uint64, ok bool) {
			n, _, ok := command.ReplyHeader(c.Out.Buf, ':')
			if ok {
				c.Out.Reset()
			}
			return uint64(n), ok
		},
		Interest: func(c *command.Call) (keys [][]byte, areKeys bool) {
			for i := 3; i < len(c.Args); i += 2 {
				keys = append(keys, c.Args[i])
			}
			return keys, true
		},
		SkipTo: func(*command.Call, uint64) {}, // the IDs say where it goes on
	},
}

func tail(c *command.Context, args [][]byte, r *command.Reply) {
	count, _ := command.ParseInt(args[2])
	var keys [][]byte
	var after []keyspace.ID
	for i := 3; i+1 < len(args); i += 2 {
		id, ok := idArg(args[i+1], r)
		if !ok {
			return
		}
		keys, after = append(keys, args[i]), append(after, id)
	}
	if readAfter(c, keys, after, int(count), r); r.IsNull() {
		r.Reset()
		r.Int(int64(c.Store.Revision()))
	}
}
