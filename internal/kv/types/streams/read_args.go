package streams

import (
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/keyspace"
)

// readArgs holds the parsed arguments of XREAD or XREADGROUP.
type readArgs struct {
	group, consumer []byte // XREADGROUP only
	noAck           bool
	count           int // 0 means no limit
	// blocks is set by the BLOCK option. A block duration of 0 means no timeout.
	blocks bool
	block  int64 // milliseconds
	// keys and ids are parallel slices.
	keys, ids [][]byte
}

// parseReadArgs parses XREAD or XREADGROUP arguments. On failure it writes an error reply.
func parseReadArgs(args [][]byte, r *command.Reply) (x readArgs, ok bool) {
	name, inGroup := "xread", command.Is(args[0], "XREADGROUP")
	if inGroup {
		name = "xreadgroup"
	}
	fail := func(message string) (readArgs, bool) {
		r.Error(message)
		return x, false
	}
	for i := 1; i < len(args) && x.keys == nil; i++ {
		switch more := len(args) - 1 - i; {
		case more > 0 && command.Is(args[i], "BLOCK"):
			i++
			if x.block, ok = blockArg(args[i], r); !ok {
				return x, false
			}
			x.blocks = true
		case more > 0 && command.Is(args[i], "COUNT"):
			i++
			count, ok := command.IntArg(args[i], r)
			if !ok {
				return x, false
			}
			x.count = int(max(count, 0))
		case more > 0 && command.Is(args[i], "STREAMS"):
			rest := args[i+1:]
			if len(rest)%2 != 0 {
				return fail("ERR Unbalanced '" + name + "' list of streams: for each stream key an ID or '" +
					map[bool]string{false: "$", true: ">"}[inGroup] + "' must be specified.")
			}
			x.keys, x.ids = rest[:len(rest)/2], rest[len(rest)/2:]
		case more > 1 && command.Is(args[i], "GROUP"):
			if !inGroup {
				return fail("ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.")
			}
			x.group, x.consumer = args[i+1], args[i+2]
			i += 2
		case command.Is(args[i], "NOACK"):
			if !inGroup {
				return fail("ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.")
			}
			x.noAck = true
		default:
			return fail(command.ErrSyntax)
		}
	}
	switch {
	case x.keys == nil:
		return fail(command.ErrSyntax)
	case inGroup && x.group == nil:
		return fail("ERR Missing GROUP option for XREADGROUP")
	}
	return x, true
}

func blockArg(arg []byte, r *command.Reply) (ms int64, ok bool) {
	ms, ok = command.ParseInt(arg)
	switch {
	case !ok:
		r.Error("ERR timeout is not an integer or out of range")
	case ms < 0:
		r.Error("ERR timeout is negative")
	default:
		return ms, true
	}
	return 0, false
}

// BlockTimeout returns how long an XREAD or XREADGROUP call may block, or 0 if it does not block.
func BlockTimeout(args [][]byte) time.Duration {
	x, ok := parseReadArgs(args, new(command.Reply))
	if !ok || !x.blocks {
		return 0
	}
	for _, id := range x.ids {
		if x.group != nil && !isUndeliveredID(id) {
			return 0 // reading a consumer's pending entries never blocks
		}
	}
	if x.block == 0 || x.block > math.MaxInt64/int64(time.Millisecond) {
		return math.MaxInt64
	}
	return time.Duration(x.block) * time.Millisecond
}

// isUndeliveredID reports whether an ID argument selects the entries not yet delivered to the group.
func isUndeliveredID(arg []byte) bool {
	id, ok := parseID(arg, 0, true)
	return string(arg) == ">" || ok && id == keyspace.MaxID
}

// maxReadBytes is the approximate size limit of a stream read's reply. The remaining entries are left for the next
// read.
const maxReadBytes = 32 << 20

// readReply builds the reply to a read, with one element per stream that has entries.
type readReply struct {
	command.Reply
	found int
}

func (a *readReply) isFull() bool { return a.Len() > maxReadBytes }

// begin appends a stream's key. The caller must follow it with an array of entries.
func (a *readReply) begin(key []byte) {
	a.found++
	if a.Proto < 3 {
		a.Array(2)
	}
	a.Key(key)
}

func (a *readReply) end(r *command.Reply) {
	switch {
	case a.found == 0:
		r.NullArray()
	case r.Proto >= 3:
		r.Map(a.found)
	default:
		r.Array(a.found)
	}
	r.Join(&a.Reply)
}

// addAfter appends the n entries after id, which must exist, stopping early at maxReadBytes. If each is not nil, it is
// called for every entry appended.
func (a *readReply) addAfter(s *keyspace.Stream, id keyspace.ID, n int, each func(*keyspace.StreamEntry)) {
	from, _ := id.Next()
	entries, added := a.Nested(nil), 0
	s.Each(from, func(e *keyspace.StreamEntry) bool {
		addEntry(&entries, e)
		if each != nil {
			each(e)
		}
		added++
		return added < n && a.Len()+entries.Len() <= maxReadBytes
	})
	a.Array(added)
	a.Join(&entries)
}
