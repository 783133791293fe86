package streams

import (
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// readArgs holds the parsed arguments of XREAD or XREADGROUP.
type readArgs struct {
	group, consumer []byte // XREADGROUP only
	noAck           bool
	count           int // 0 means no limit
	// claims is set by the CLAIM option, and minIdle is its argument in milliseconds.
	claims  bool
	minIdle int64
	// blocks is set by the BLOCK option. A block duration of 0 means no timeout.
	blocks bool
	block  int64 // milliseconds
	// keys and ids are parallel slices.
	keys, ids [][]byte
}

// parseReadArgs parses XREAD or XREADGROUP arguments. On failure it writes an error reply.
func parseReadArgs(c *command.Context, args [][]byte, r *command.Reply) (x readArgs, ok bool) {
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
		case more > 0 && command.Is(args[i], "CLAIM") && c.Allows(formats.Redis8):
			if !inGroup {
				return fail("ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.")
			}
			i++
			if x.minIdle, x.claims = command.ParseInt(args[i]); !x.claims {
				return fail("ERR min-idle-time is not an integer or out of range")
			}
			if x.minIdle < 0 {
				return fail("ERR min-idle-time must be a positive integer")
			}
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

// readGroupFormat returns the batch format that the options of XREADGROUP require.
func readGroupFormat(args [][]byte) int {
	for i := 1; i < len(args) && !command.Is(args[i], "STREAMS"); i++ {
		if command.Is(args[i], "CLAIM") {
			return formats.Redis8
		}
		if command.Is(args[i], "GROUP") {
			i += 2
		}
	}
	return 0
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
	x, ok := parseReadArgs(nil, args, new(command.Reply))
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

// isHistoryID reports whether an ID argument of XREADGROUP asks for pending entries. The reply then always includes the stream.
func isHistoryID(arg []byte) bool {
	return !isUndeliveredID(arg)
}

const maxReadBytes = command.MaxStreamReadBytes

// readReply builds the reply to a read, with one element per stream that has entries.
type readReply struct {
	command.Reply
	found int
	// measuresAsRESP2 makes the size limit independent of the protocol version, which the followers of a write may not know. saved is
	// the number of bytes that RESP2 would have needed in addition.
	measuresAsRESP2 bool
	saved           int
}

func (rr *readReply) isFull() bool { return !rr.hasRoomAfter(0) }

// hasRoomAfter reports whether the reply may continue after that many more bytes.
func (rr *readReply) hasRoomAfter(bytes int) bool { return rr.Len()+rr.saved+bytes <= maxReadBytes }

// countSaved records that RESP3 is shorter than RESP2 by that many bytes.
func (rr *readReply) countSaved(bytes int) {
	if rr.Proto >= 3 && rr.measuresAsRESP2 {
		rr.saved += bytes
	}
}

// begin appends a stream's key. The caller must follow it with an array of entries.
func (rr *readReply) begin(key []byte) {
	rr.found++
	if rr.Proto < 3 {
		rr.Array(2)
	}
	rr.countSaved(len("*2\r\n"))
	rr.Key(key)
}

func (rr *readReply) end(r *command.Reply) {
	switch {
	case rr.found == 0:
		r.NullArray()
	case r.Proto >= 3:
		r.Map(rr.found)
	default:
		r.Array(rr.found)
	}
	r.Join(&rr.Reply)
}

// addAfter appends the n entries after id, which must exist, stopping early at maxReadBytes. If each is not nil, it is
// called for every entry appended.
func (rr *readReply) addAfter(s *keyspace.Stream, id keyspace.ID, n int, each func(*keyspace.StreamEntry)) {
	from, _ := id.Next()
	entries, added := rr.Nested(nil), 0
	s.Each(from, func(e *keyspace.StreamEntry) bool {
		addEntry(&entries, e)
		if each != nil {
			each(e)
		}
		added++
		return added < n && rr.hasRoomAfter(entries.Len())
	})
	rr.Array(added)
	rr.Join(&entries)
}
