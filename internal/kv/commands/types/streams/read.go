package streams

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// XREAD [COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]
//
// The handler replies null instead of blocking. Package node implements the blocking.
func xRead(c *command.Context, args [][]byte, r *command.Reply) {
	x, ok := parseReadArgs(c, args, r)
	if !ok {
		return
	}
	after := make([]keyspace.ID, len(x.keys))
	for i, key := range x.keys {
		s, ok := c.Stream(key, r)
		if !ok {
			return
		}
		switch id := x.ids[i]; {
		case string(id) == "$":
			after[i] = s.State().Last
		case string(id) == "+" && s.Len() == 0: // empty stream: wait for the next entry
			after[i] = s.State().Last
		case string(id) == "+":
			after[i], _ = s.LastEntryID().Previous()
		case string(id) == ">":
			r.Error("ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.")
			return
		default:
			if after[i], ok = idArg(id, r); !ok {
				return
			}
		}
	}
	readAfter(c, x.keys, after, x.count, r)
}

// readAfter replies with the entries of each stream after the corresponding ID. Keys of other types are skipped.
func readAfter(c *command.Context, keys [][]byte, after []keyspace.ID, count int, r *command.Reply) {
	a := readReply{Reply: r.Nested(c.Scratch())}
	for i, key := range keys {
		s, ok := c.Stream(key, new(command.Reply))
		if !ok || s.LastEntryID().Compare(after[i]) <= 0 || a.isFull() {
			continue
		}
		n := s.Len() - s.CountBefore(after[i], true)
		if count > 0 {
			n = min(n, count)
		}
		if c.ShouldOffload(n) {
			return
		}
		a.begin(key)
		a.addAfter(&s, after[i], n, nil)
	}
	a.end(r)
	c.KeepScratch(a.Buf)
}

// selectsEntries reports whether an ID argument of XREAD selects the first entry of an encoded array. An ID that has no entries after it
// selects none of its stream's arrays.
func selectsEntries(arg, entries []byte) bool {
	after, ok := parseID(arg, 0, true)
	if !ok {
		return string(arg) == "+"
	}
	_, entry, _ := command.ReplyHeader(entries, '*')
	_, id, _ := command.ReplyHeader(entry, '*')
	_, id, _ = command.ReplyHeader(id, '$')
	id, _, _ = bytes.Cut(id, []byte("\r"))
	first, _ := parseID(id, 0, true)
	return first.Compare(after) > 0
}
