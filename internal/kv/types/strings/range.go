package strings

import (
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// STRLEN key
func strLen(c *command.Context, args [][]byte, r *command.Reply) {
	if it := c.Head(args[1]); it.Kind == store.String {
		r.Int(int64(it.Len()))
	} else {
		r.Error(command.ErrWrongType)
	}
}

// APPEND key value
func appendValue(c *command.Context, args [][]byte, r *command.Reply) {
	it, ok := c.String(args[1], r)
	if !ok || it.Exists() && !checkLength(int64(len(it.Value)), len(args[2]), r) {
		return
	}
	length := len(it.Value) + len(args[2])
	patch(c, args[1], it, length, store.Patch{Offset: len(it.Value), Bytes: args[2]})
	r.Int(int64(length))
}

// patch pads a string, which may be missing, with zeros to at least length bytes and applies the patches.
func patch(c *command.Context, key []byte, it store.Item, length int, patches ...store.Patch) {
	if it.Exists() {
		c.Store.PatchString(key, length, patches...)
		return
	}
	value := zeroExtend(c, nil, int64(length))
	for _, p := range patches {
		copy(value[p.Offset:], p.Bytes)
	}
	c.Store.Set(key, value, 0)
}

// GETRANGE key start end
func getRange(c *command.Context, args [][]byte, r *command.Reply) {
	start, ok := command.IntArg(args[2], r)
	if !ok {
		return
	}
	end, ok := command.IntArg(args[3], r)
	if !ok {
		return
	}
	it, ok := c.String(args[1], r)
	if !ok {
		return
	}
	n := int64(len(it.Value))
	if start < 0 && end < 0 && start > end {
		r.Bulk(nil)
		return
	}
	if start < 0 {
		start = max(n+start, 0)
	}
	if end < 0 {
		end = max(n+end, 0)
	}
	end = min(end, n-1)
	if start > end {
		r.Bulk(nil)
		return
	}
	r.Bulk(it.Value[start : end+1])
}

// SETRANGE key offset value
func setRange(c *command.Context, args [][]byte, r *command.Reply) {
	offset, ok := command.IntArg(args[2], r)
	if !ok {
		return
	}
	if offset < 0 {
		r.Error(command.ErrOffset)
		return
	}
	it, ok := c.String(args[1], r)
	if !ok {
		return
	}
	if len(args[3]) == 0 {
		r.Int(int64(len(it.Value)))
		return
	}
	if !checkLength(offset, len(args[3]), r) {
		return
	}
	length := max(len(it.Value), int(offset)+len(args[3]))
	patch(c, args[1], it, length, store.Patch{Offset: int(offset), Bytes: args[3]})
	r.Int(int64(length))
}

// checkLength reports whether a value of before+more bytes is within the size limit. If not, it writes an error reply.
func checkLength(before int64, more int, r *command.Reply) bool {
	if before > command.MaxValueBytes-int64(more) {
		r.Error(command.ErrTooLong)
		return false
	}
	return true
}

// zeroExtend returns a copy of value, padded with zeros to at least length bytes. The copy is valid until the context's
// buffer is reused.
func zeroExtend(c *command.Context, value []byte, length int64) []byte {
	b := c.Buffer(max(len(value), int(length)))
	clear(b[copy(b, value):])
	return b
}

// setRangeLength returns the key and the length to which SETRANGE extends it, or 0 for invalid arguments.

func setRangeLength(_ *store.Store, args [][]byte) (key []byte, length int64) {
	offset, ok := command.ParseInt(args[2])
	if !ok || offset < 0 || offset > command.MaxValueBytes || len(args[3]) == 0 {
		return args[1], 0
	}
	return args[1], offset + int64(len(args[3]))
}
