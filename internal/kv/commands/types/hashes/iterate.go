package hashes

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// replyTooLargeHint is the advice in the error for an oversized reply.
const replyTooLargeHint = "read the hash with HSCAN, or ask for fewer fields"

// HGETALL key
func getAll(c *command.Context, args [][]byte, r *command.Reply) {
	h, ok := c.Hash(args[1], r)
	if !ok || c.ShouldOffload(h.StoredLen()) {
		return
	}
	from := len(r.Buf)
	r.Map(h.Len())
	h.Each(func(f keyspace.Field) bool {
		r.Bulk(f.Name)
		r.Bulk(f.Value)
		return r.Fits(from, replyTooLargeHint)
	})
}

// HKEYS key
func names(c *command.Context, args [][]byte, r *command.Reply) {
	listAll(c, args[1], func(f keyspace.Field) []byte { return f.Name }, r)
}

// HVALS key
func values(c *command.Context, args [][]byte, r *command.Reply) {
	listAll(c, args[1], func(f keyspace.Field) []byte { return f.Value }, r)
}

func listAll(c *command.Context, key []byte, part func(keyspace.Field) []byte, r *command.Reply) {
	h, ok := c.Hash(key, r)
	if !ok || c.ShouldOffload(h.StoredLen()) {
		return
	}
	from := len(r.Buf)
	r.Array(h.Len())
	h.Each(func(f keyspace.Field) bool {
		r.Bulk(part(f))
		return r.Fits(from, replyTooLargeHint)
	})
}

// HSCAN key cursor [MATCH pattern] [COUNT count] [NOVALUES]
func scan(c *command.Context, args [][]byte, r *command.Reply) {
	opts, ok := command.ScanCursor(args[2], r)
	if !ok {
		return
	}
	h, ok := c.Hash(args[1], r)
	if !ok {
		return
	}
	options, noValues := command.CutOption(args[3:], "NOVALUES")
	if h.Exists() && !opts.Options(options, r) {
		return
	}
	opts.TakeAllIfCompact(c, h.EncodingBySettings())
	if c.ShouldOffload(min(opts.Count, h.LenUpperBound())) {
		return
	}
	found := c.NewScanResult(&opts)
	next := h.Scan(opts.Cursor, opts.Count, func(f keyspace.Field) bool {
		if !found.Matches(f.Name) {
			return true
		}
		found.Add(f.Name)
		if !noValues {
			found.Add(f.Value)
		}
		return !found.IsFull()
	})
	c.ReplyScan(next, &found, r)
}
