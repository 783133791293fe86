package streams

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// probeName is the internal command that nodes send on behalf of blocked XREADGROUP clients.

const probeName = "ringkv.look.stream"

// probeSpec is RINGKV.LOOK.STREAM key group [min-idle-time], which blocks like XREADGROUP but consumes nothing.
var probeSpec = &command.Spec{
	Name: probeName, Arity: -3, Format: format, Flags: command.Write | command.Internal, Scope: command.Key,
	KeySpecs:           command.OneKey(command.KeyRO),
	NodeChoosesOptions: true,
	OptionFormat: func(args [][]byte) int {
		if len(args) > 3 {
			return formats.Redis8
		}
		return 0
	},
	Run: func(c *command.Context, args [][]byte, r *command.Reply) {
		if Available(c, args) > 0 {
			r.Int(1)
		} else {
			r.Null()
		}
	},
	BlockingHooks: command.BlockingHooks{Wait: func([][]byte) time.Duration { return math.MaxInt64 }, Awaits: store.Stream},
}

// ProbeArgs returns a call that blocks until XREADGROUP with these arguments could complete on key. A client blocked on
// keys in several partitions uses it to find the partition to read from.
func ProbeArgs(args [][]byte, key []byte) (*command.Spec, [][]byte) {
	x := blockedArgs(args)
	probe := [][]byte{[]byte(probeName), key, x.group}
	if x.claims {
		probe = append(probe, strconv.AppendInt(nil, x.minIdle, 10))
	}
	return probeSpec, probe
}

// BlockingRead is the state of a blocking XREAD. Unlike XREADGROUP, XREAD consumes nothing, so it is not a write and
// every blocked client receives each entry. The client's node proceeds in three steps:
//
//  1. Resolve $ and + to the streams' last IDs, so that no entry is missed across leader changes.
//  2. Read existing entries with a nonblocking XREAD.
//  3. Long-poll the leader for new entries.
type BlockingRead struct {
	readArgs
	after [][]byte // per key, the ID after which entries are new
}

// NewBlockingRead returns a BlockingRead with a copy of args, which must be valid.
func NewBlockingRead(args [][]byte) *BlockingRead {
	copied := make([][]byte, len(args))
	for i, a := range args {
		copied[i] = bytes.Clone(a)
	}
	x, _ := parseReadArgs(nil, copied, new(command.Reply))
	return &BlockingRead{x, slices.Clone(x.ids)}
}

// Keys returns the keys of the call.
func (r *BlockingRead) Keys() [][]byte { return r.keys }

// LastIDsCommand returns the command that fetches the streams' last IDs, or nil if all IDs are explicit.
func (r *BlockingRead) LastIDsCommand() (spec *command.Spec, args [][]byte) {
	if !slices.ContainsFunc(r.ids, isLast) {
		return nil, nil
	}
	return lastSpec, append([][]byte{[]byte(lastSpec.Name)}, r.keys...)
}

func isLast(id []byte) bool { return string(id) == "$" || string(id) == "+" }

// SetLastIDs records the reply to LastIDsCommand and reports whether it was valid.
func (r *BlockingRead) SetLastIDs(reply []byte) bool {
	ids, ok := command.Elements(reply)
	if !ok || len(ids) != len(r.ids) {
		return false
	}
	for i, id := range r.ids {
		if isLast(id) {
			_, text, _ := command.ReplyHeader(ids[i], '$')
			r.after[i] = bytes.TrimSpace(bytes.Clone(text))
		}
		if string(id) == "$" { // keep + so that the nonblocking read returns the last entry
			r.ids[i] = r.after[i]
		}
	}
	return true
}

// NonblockingArgs returns the arguments of the equivalent XREAD without BLOCK.
func (r *BlockingRead) NonblockingArgs() [][]byte { return r.argsAfter(r.ids) }

// NewEntriesArgs returns the arguments of an XREAD without BLOCK for the entries that were added while the call was blocked.
func (r *BlockingRead) NewEntriesArgs() [][]byte { return r.argsAfter(r.after) }

func (r *BlockingRead) argsAfter(ids [][]byte) [][]byte {
	args := [][]byte{[]byte("XREAD"), []byte("COUNT"), strconv.AppendInt(nil, int64(r.count), 10), []byte("STREAMS")}
	return append(append(args, r.keys...), ids...)
}

// TailCommand returns the long poll for new entries in the keys with the given indexes. The leader replies after wait
// even if there are none.
func (r *BlockingRead) TailCommand(wait time.Duration, keys []int) (spec *command.Spec, args [][]byte) {
	args = [][]byte{[]byte(tailSpec.Name), strconv.AppendInt(nil, wait.Milliseconds()+1, 10), strconv.AppendInt(nil, int64(r.count), 10)}
	for _, i := range keys {
		args = append(args, r.keys[i], r.after[i])
	}
	return tailSpec, args
}

// IsTail reports whether a command is the result of TailCommand.
func IsTail(spec *command.Spec) bool { return spec == tailSpec }

// Includes reports whether a reply to XREAD has the entries of a reply to TailCommand for one key.
func Includes(reply, tail []byte) bool {
	key := tail[max(0, bytes.IndexByte(tail, '$')):]
	size, _ := command.ReplySize(key)
	_, entries, _ := command.ReplyHeader(key[size:], '*')
	return bytes.Contains(reply, entries)
}

// IsEmptyTail reports whether a reply to TailCommand contains no entries.
func IsEmptyTail(reply []byte) bool { return len(reply) > 0 && reply[0] == ':' }

// lastSpec is RINGKV.STREAM.LAST key [key ...], which returns the last ID of each stream.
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

// maxLongPoll limits how long a leader holds a long poll, because it is not notified when the client disconnects.
const maxLongPoll = time.Minute

// tailSpec is RINGKV.STREAM.TAIL milliseconds count key id [key id ...], which returns the entries after each ID, or
// the store's revision if there are none.
var tailSpec = &command.Spec{
	Name: "ringkv.stream.tail", Arity: -5, Format: format,
	Flags: command.ReadOnly | command.Internal, Scope: command.Key,
	KeySpecs: []command.KeySpec{{Flags: command.KeyRO | command.KeyAccess, Begin: 3, Last: -1, Step: 2}},
	Run:      tail,
	BlockingHooks: command.BlockingHooks{
		Wait: func(args [][]byte) time.Duration {
			ms, _ := command.ParseInt(args[1])
			return min(time.Duration(min(max(ms, 0), maxLongPoll.Milliseconds()))*time.Millisecond, maxLongPoll)
		},
		LongPoll: &command.LongPoll{
			WaitArg: 1,
			Continue: func(c *command.Call) (revision uint64, ok bool) {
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
			SkipTo: func(*command.Call, uint64) {}, // the IDs determine where to resume
		},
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
