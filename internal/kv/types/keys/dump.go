package keys

import (
	"fmt"
	"math"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/keyspace"
	"github.com/ringkv/ringkv/internal/kv/rdb"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// DUMP key
func dump(c *command.Context, args [][]byte, r *command.Reply) {
	it := c.Item(args[1])
	if !it.Exists() {
		r.Null()
		return
	}
	if it.Kind != store.String && c.ShouldOffload(int(it.Collection().Trees[0].Count)) {
		return
	}
	payload := appendDump(c, args[1], it, c.Scratch())
	if len(payload) > command.MaxReplyBytes {
		r.Error(errDumpTooLarge)
		return
	}
	r.Bulk(payload)
	c.KeepScratch(payload)
}

var errDumpTooLarge = fmt.Sprintf("ERR the payload would have more than %d MiB: read the elements in parts instead, with HSCAN, LRANGE, SSCAN, XRANGE or ZSCAN",
	command.MaxReplyBytes>>20)

// appendDump appends the DUMP payload of an item. It stops early once the payload exceeds the reply size limit.
func appendDump(c *command.Context, key []byte, it store.Item, dst []byte) []byte {
	from := len(dst)
	fits := func() bool { return len(dst)-from <= command.MaxReplyBytes }
	switch it.Kind {
	case store.String:
		dst = rdb.AppendString(rdb.Begin(dst, it.Kind, 1), it.Value)
	case store.Hash:
		h := keyspace.OpenHash(c.Store, key, it, c.Now)
		return rdb.End(appendHash(dst, &h), from)
	case store.List:
		l := keyspace.OpenList(c.Store, key, it)
		dst = rdb.Begin(dst, it.Kind, l.Len())
		l.Each(0, func(element []byte) bool {
			dst = rdb.AppendString(dst, element)
			return fits()
		})
	case store.Set:
		s := keyspace.OpenSet(c.Store, key, it)
		dst = rdb.Begin(dst, it.Kind, s.Len())
		s.Each(0, func(member []byte) bool {
			dst = rdb.AppendString(dst, member)
			return fits()
		})
	case store.Stream:
		s := keyspace.OpenStream(c.Store, key, it)
		dst = appendStream(dst, &s)
	case store.SortedSet:
		s := keyspace.OpenSortedSet(c.Store, key, it)
		dst = rdb.Begin(dst, it.Kind, s.Len())
		s.Each(0, func(member []byte, score float64) bool {
			dst = rdb.AppendScore(rdb.AppendString(dst, member), score)
			return fits()
		})
	}
	return rdb.End(dst, from)
}

func appendStream(dst []byte, s *keyspace.Stream) []byte {
	from := len(dst)
	dst, entries := rdb.BeginStream(rdb.Begin(dst, store.Stream, 0), s.Len())
	s.Each(keyspace.ID{}, func(e *keyspace.StreamEntry) bool {
		dst = entries.Add(dst, e)
		return len(dst)-from <= command.MaxReplyBytes
	})
	return entries.End(dst, s)
}

// appendHash appends the fields of a hash, with expiration times if any field has one.
func appendHash(dst []byte, h *keyspace.Hash) []byte {
	from := len(dst)
	n, first := 0, int64(math.MaxInt64)
	h.Each(func(f keyspace.Field) bool {
		n++
		if f.ExpireAt != 0 {
			first = min(first, f.ExpireAt)
		}
		return true
	})
	times := first != math.MaxInt64
	if times {
		dst = rdb.BeginHashWithTTLs(dst, first, n)
	} else {
		dst = rdb.Begin(dst, store.Hash, n)
	}
	h.Each(func(f keyspace.Field) bool {
		if times {
			dst = rdb.AppendFieldTTL(dst, f.ExpireAt, first)
		}
		dst = rdb.AppendString(rdb.AppendString(dst, f.Name), f.Value)
		return len(dst)-from <= command.MaxReplyBytes
	})
	return dst
}
