package lists

import (
	"bytes"
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// resolveIndex converts an index, which counts from the tail if negative, to an offset from the head, and reports
// whether it is in range.
func resolveIndex(l *keyspace.List, index int64) (i int, found bool) {
	n := int64(l.Len())
	if index < 0 {
		index += n
	}
	return int(index), index >= 0 && index < n
}

// rangeArgs parses the start and stop indexes. On failure it writes an error reply.
func rangeArgs(args [][]byte, r *command.Reply) (start, stop int64, ok bool) {
	if start, ok = command.IntArg(args[0], r); !ok {
		return 0, 0, false
	}
	stop, ok = command.IntArg(args[1], r)
	return start, stop, ok
}

// resolveRange converts inclusive start and stop indexes to the offset of the first element and the number of elements.
func resolveRange(l *keyspace.List, start, stop int64) (first, n int) {
	length := int64(l.Len())
	if start < 0 {
		start = max(0, start+length)
	}
	if stop < 0 {
		stop += length
	}
	stop = min(stop, length-1)
	if start > stop {
		return 0, 0
	}
	return int(start), int(stop - start + 1)
}

// searchRange is the part of a list to search: up to limit elements, starting at index from.
type searchRange struct {
	from    int
	reverse bool // search toward the head
	limit   int
}

// fullRange returns the range that covers l, starting at the tail if reverse is set.
func fullRange(l *keyspace.List, reverse bool) searchRange {
	s := searchRange{reverse: reverse, limit: math.MaxInt}
	if reverse {
		s.from = l.Len() - 1
	}
	return s
}

// search calls f with the index of each occurrence of element, until f returns false.
func search(c *command.Context, l *keyspace.List, element []byte, where searchRange, f func(i int) bool) {
	i, step, each := where.from, 1, l.Each
	if where.reverse {
		step, each = -1, l.EachBack
	}
	if i < 0 || i >= l.Len() {
		return
	}
	left := where.limit
	each(i, func(e []byte) bool {
		if bytes.Equal(e, element) && !f(i) {
			return false
		}
		i += step
		left--
		return left > 0
	})
	const elementsPerStep = 8
	c.CountWork(int64(where.limit-left) / elementsPerStep)
}

// LLEN key
func lLen(c *command.Context, args [][]byte, r *command.Reply) {
	if l, ok := c.List(args[1], r); ok {
		r.Int(int64(l.Len()))
	}
}

// LINDEX key index
func lIndex(c *command.Context, args [][]byte, r *command.Reply) {
	l, ok := c.List(args[1], r)
	switch {
	case !ok:
		return
	case !l.Exists():
		r.Null()
		return
	}
	index, ok := command.IntArg(args[2], r)
	if !ok {
		return
	}
	if i, found := resolveIndex(&l, index); found {
		r.Bulk(l.At(i))
	} else {
		r.Null()
	}
}

// LRANGE key start stop
func lRange(c *command.Context, args [][]byte, r *command.Reply) {
	start, stop, ok := rangeArgs(args[2:], r)
	if !ok {
		return
	}
	l, ok := c.List(args[1], r)
	if !ok {
		return
	}
	first, n := resolveRange(&l, start, stop)
	if c.ShouldOffload(n) {
		return
	}
	begin := len(r.Buf)
	r.Array(n)
	if n == 0 {
		return
	}
	l.Each(first, func(element []byte) bool {
		r.Bulk(element)
		n--
		return n > 0 && r.Len()-begin <= command.MaxReplyBytes
	})
	r.Fits(begin, "read the list in several ranges")
}

// posOptions are the options of LPOS.
type posOptions struct {
	reverse bool // search from the tail
	skip    int64
	// count is the number of matches to return, or 0 for all. array is set if COUNT was given.
	count int64
	array bool
	limit int // maximum number of elements to compare
}

func parsePosOptions(args [][]byte, r *command.Reply) (m posOptions, ok bool) {
	m = posOptions{count: 1, limit: math.MaxInt}
	for ; len(args) > 1; args = args[2:] {
		switch {
		case command.Is(args[0], "RANK"):
			rank, ok := command.IntBetween(args[1], -math.MaxInt64, math.MaxInt64, "", r)
			if !ok {
				return m, false
			}
			if rank == 0 {
				r.Error("ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the " +
					"end of the list")
				return m, false
			}
			m.reverse, m.skip = rank < 0, max(rank, -rank)-1
		case command.Is(args[0], "COUNT"):
			if m.count, ok = command.IntBetween(args[1], 0, math.MaxInt64, "ERR COUNT can't be negative", r); !ok {
				return m, false
			}
			m.array = true
		case command.Is(args[0], "MAXLEN"):
			limit, ok := command.IntBetween(args[1], 0, math.MaxInt64, "ERR MAXLEN can't be negative", r)
			if !ok {
				return m, false
			}
			if m.limit = int(limit); limit == 0 {
				m.limit = math.MaxInt
			}
		default:
			r.Error(command.ErrSyntax)
			return m, false
		}
	}
	if len(args) > 0 {
		r.Error(command.ErrSyntax)
		return m, false
	}
	return m, true
}

// LPOS key element [RANK rank] [COUNT num-matches] [MAXLEN len]
func lPos(c *command.Context, args [][]byte, r *command.Reply) {
	m, ok := parsePosOptions(args[3:], r)
	if !ok {
		return
	}
	l, ok := c.List(args[1], r)
	if !ok || c.ShouldOffload(min(m.limit, l.Len())) {
		return
	}
	var found []int
	where := fullRange(&l, m.reverse)
	where.limit = m.limit
	search(c, &l, args[2], where, func(i int) bool {
		if m.skip > 0 {
			m.skip--
			return true
		}
		found = append(found, i)
		return int64(len(found)) != m.count
	})
	switch {
	case m.array:
		r.Array(len(found))
		for _, i := range found {
			r.Int(int64(i))
		}
	case len(found) == 0:
		r.Null()
	default:
		r.Int(int64(found[0]))
	}
}
