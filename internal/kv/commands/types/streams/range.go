package streams

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// addEntry appends an entry as its ID followed by an array of alternating field names and values.
func addEntry(r *command.Reply, e *keyspace.StreamEntry) {
	r.Array(2)
	addEntryParts(r, e)
}

// addEntryParts appends the ID and the fields of an entry.
func addEntryParts(r *command.Reply, e *keyspace.StreamEntry) {
	addID(r, e.ID)
	r.Array(2 * e.Fields)
	e.Each(func(name, value []byte) {
		r.Bulk(name)
		r.Bulk(value)
	})
}

// XLEN key
func xLen(c *command.Context, args [][]byte, r *command.Reply) {
	if s, ok := c.Stream(args[1], r); ok {
		r.Int(int64(s.Len()))
	}
}

// XRANGE key start end [COUNT count]
func xRange(c *command.Context, args [][]byte, r *command.Reply) {
	entriesBetween(c, args, args[2], args[3], false, r)
}

// XREVRANGE key end start [COUNT count]
func xRevRange(c *command.Context, args [][]byte, r *command.Reply) {
	entriesBetween(c, args, args[3], args[2], true, r)
}

func entriesBetween(c *command.Context, args [][]byte, from, to []byte, reverse bool, r *command.Reply) {
	first, ok := startArg(from, r)
	if !ok {
		return
	}
	last, ok := endArg(to, r)
	if !ok {
		return
	}
	count := int64(-1)
	for options := args[4:]; len(options) > 0; options = options[2:] {
		if len(options) == 1 || !command.Is(options[0], "COUNT") {
			r.Error(command.ErrSyntax)
			return
		}
		if count, ok = command.IntArg(options[1], r); !ok {
			return
		}
		count = max(count, 0)
	}
	s, ok := c.Stream(args[1], r)
	switch {
	case !ok:
		return
	case !s.Exists():
		r.Array(0)
		return
	case count == 0:
		r.NullArray()
		return
	}
	n := max(0, s.CountBefore(last, true)-s.CountBefore(first, false))
	if count > 0 {
		n = int(min(int64(n), count))
	}
	if c.ShouldOffload(n) {
		return
	}
	begin := len(r.Buf)
	r.Array(n)
	if n == 0 {
		return
	}
	add := func(e *keyspace.StreamEntry) bool {
		addEntry(r, e)
		n--
		return r.Fits(begin, "read fewer entries at once, with COUNT") && n > 0
	}
	if reverse {
		s.EachBack(last, add)
	} else {
		s.Each(first, add)
	}
}
