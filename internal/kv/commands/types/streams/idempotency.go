package streams

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/zeebo/xxh3"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// producerArgs returns the number of arguments of IDMPAUTO or IDMP, and 0 for any other option.
func producerArgs(option []byte) int {
	switch {
	case command.Is(option, "IDMPAUTO"):
		return 1
	case command.Is(option, "IDMP"):
		return 2
	}
	return 0
}

// parseProducer parses the arguments of IDMPAUTO or IDMP. On failure it writes an error reply.
func (a *addOptions) parseProducer(args [][]byte, r *command.Reply) bool {
	switch {
	case a.producer != nil:
		r.Error("ERR syntax error, IDMP/IDMPAUTO specified multiple times")
	case len(args) == 1 && len(args[0]) == 0:
		r.Error("ERR syntax error, IDMPAUTO requires a non-empty producer ID")
	case len(args[0]) == 0:
		r.Error("ERR syntax error, IDMP requires a non-empty producer ID")
	case len(args) == 2 && len(args[1]) == 0:
		r.Error("ERR syntax error, IDMP requires a non-empty idempotent ID")
	default:
		if a.producer = args[0]; len(args) == 2 {
			a.message = args[1]
		}
		return true
	}
	return false
}

// contentID returns the message ID for IDMPAUTO, which does not depend on the order of the fields. It is stored, so it must never
// change.
func contentID(fields [][]byte) []byte {
	var lo, hi uint64
	for i := 0; i+1 < len(fields); i += 2 {
		pair := xxh3.Hash128Seed(fields[i+1], xxh3.Hash(fields[i]))
		lo, hi = lo+pair.Lo, hi+pair.Hi
	}
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, lo), hi)
}

// findDuplicate returns the entry that the producer has already added for this message, if any, and counts the duplicate.
func (a *addOptions) findDuplicate(c *command.Context, s *keyspace.Stream, fields [][]byte) (entry keyspace.ID, found bool) {
	if a.message == nil {
		a.message = contentID(fields)
	}
	x, _ := s.Idempotency()
	m, exists := s.Message(a.producer, a.message)
	if !exists || x.HasExpired(m.Entry, c.Now) {
		return entry, false
	}
	x.Duplicates++
	s.SetIdempotency(x)
	return m.Entry, true
}

// recordMessage remembers a message. It removes more expired messages than it adds, so they do not accumulate.
func recordMessage(c *command.Context, s *keyspace.Stream, m keyspace.Message) {
	const expiredPerMessage = 8
	s.ForgetExpiredMessages(c.Now, expiredPerMessage)
	s.RecordMessage(m)
}

// XIDMPRECORD key pid iid stream-id
func xIdmpRecord(c *command.Context, args [][]byte, r *command.Reply) {
	id, ok := idArg(args[4], r)
	switch {
	case !ok:
		return
	case len(args[2]) == 0:
		r.Error("ERR producer ID must be non-empty")
		return
	case len(args[3]) == 0:
		r.Error("ERR idempotent ID must be non-empty")
		return
	}
	s, ok := openExisting(c, args[1], r)
	if !ok {
		return
	}
	x, _ := s.Idempotency()
	_, hasEntry := s.Get(id)
	m, exists := s.Message(args[2], args[3])
	switch {
	case !hasEntry:
		r.Error("ERR No such message in stream")
	case exists && m.Entry == id:
		r.OK()
	case exists && !x.HasExpired(m.Entry, c.Now):
		r.Error("ERR IID already exists for this producer with a different stream ID")
	default:
		recordMessage(c, &s, keyspace.Message{Producer: args[2], ID: args[3], Entry: id})
		s.Save()
		r.OK()
	}
}

// XCFGSET key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]
func xCfgSet(c *command.Context, args [][]byte, r *command.Reply) {
	s, ok := openExisting(c, args[1], r)
	if !ok {
		return
	}
	if len(args) == 2 {
		r.Error("ERR At least one parameter must be specified")
		return
	}
	var seconds, messages uint64
	for options := args[2:]; len(options) > 0 && ok; options = options[2:] {
		switch {
		case len(options) > 1 && command.Is(options[0], "IDMP-DURATION"):
			ok = parseLimit(&seconds, options[1], "IDMP-DURATION", keyspace.MaxIdempotencySeconds, "seconds", r)
		case len(options) > 1 && command.Is(options[0], "IDMP-MAXSIZE"):
			ok = parseLimit(&messages, options[1], "IDMP-MAXSIZE", keyspace.MaxIdempotencyMessages, "entries", r)
		default:
			r.Error(command.ErrSyntax)
			return
		}
	}
	if !ok {
		return
	}
	before, _ := s.Idempotency()
	x := before
	if x.Seconds, x.MaxMessages = cmp.Or(seconds, x.Seconds), cmp.Or(messages, x.MaxMessages); x != before {
		s.ForgetMessages()
		s.SetIdempotency(x)
		s.Save()
	}
	r.OK()
}

// parseLimit parses a parameter of XCFGSET into limit, which must still be 0. On failure it writes an error reply.
func parseLimit(limit *uint64, arg []byte, name string, most int64, unit string, r *command.Reply) bool {
	if *limit != 0 {
		r.Error("ERR " + name + " specified multiple times")
		return false
	}
	n, ok := command.IntArg(arg, r)
	if ok && (n < 1 || n > most) {
		r.Error("ERR " + name + " must be between 1 and " + strconv.FormatInt(most, 10) + " " + unit)
		return false
	}
	*limit = uint64(n)
	return ok
}

// addIdempotencyInfo appends the fields of XINFO STREAM for a stream that has used IDMP.
func addIdempotencyInfo(c *command.Context, s *keyspace.Stream, x keyspace.Idempotency, r *command.Reply) {
	producers, messages := s.Messages(c.Now), 0
	for _, p := range producers {
		messages += len(p)
	}
	addNumber(r, "idmp-duration", int64(x.Seconds))
	addNumber(r, "idmp-maxsize", int64(x.MaxMessages))
	addNumber(r, "pids-tracked", int64(len(producers)))
	addNumber(r, "iids-tracked", int64(messages))
	addNumber(r, "iids-added", int64(x.Added))
	addNumber(r, "iids-duplicates", int64(x.Duplicates))
}

const idempotencyFields = 6

// messagesSpec is RINGKV.STREAM.MESSAGES key, which returns the producer ID, message ID and entry ID of each remembered message
// in one flat array.
var messagesSpec = &command.Spec{
	Name: "ringkv.stream.messages", Arity: 2, Format: formats.Redis8, Flags: command.ReadOnly | command.Internal, Scope: command.Key,
	KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
	Run: func(c *command.Context, args [][]byte, r *command.Reply) {
		s, ok := c.Stream(args[1], r)
		if !ok || c.ShouldOffload(s.NumMessages()) {
			return
		}
		all, begin := slices.Concat(s.Messages(c.Now)...), len(r.Buf)
		r.Array(3 * len(all))
		for _, m := range all {
			r.Bulk(m.Producer)
			r.Bulk(m.ID)
			addID(r, m.Entry)
		}
		r.Fits(begin, "use kvctl export for a stream with this many producer IDs")
	},
}

// ReplayLoggedAdd executes an XADD with IDMP or IDMPAUTO from an append-only file, and reports whether args is such a command.
// Redis logs the ID of the entry that it added, which clients may not combine with these options, and * for a duplicate.
func ReplayLoggedAdd(c *command.Context, args [][]byte, r *command.Reply) bool {
	a := addOptions{isLogged: true}
	t, fields, ok := parseOptions(c, args[2:], &a, new(command.Reply))
	if !ok || a.producer == nil {
		return false
	}
	if a.hasMs {
		if a.message == nil {
			a.message = contentID(fields)
		}
		a.add(c, args[1], &t, fields, r)
	}
	return true
}
