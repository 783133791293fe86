package strings

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// STRLEN key
func strLen(c *command.Context, args [][]byte, r *command.Reply) {
	switch it := c.Head(args[1]); {
	case !it.Exists():
		r.Int(0)
	case it.Kind == store.String:
		r.Int(int64(it.Len() + c.OmittedBytes(args[1])))
	default:
		r.Error(command.ErrWrongType)
	}
}

// APPEND key value
func appendValue(c *command.Context, args [][]byte, r *command.Reply) {
	s, ok := c.StringView(args[1], r)
	if !ok || s.Exists() && !checkLength(int64(s.Len()), len(args[2]), r) {
		return
	}
	length := s.Len() + len(args[2])
	c.PatchString(args[1], &s, length, store.Patch{Offset: s.Len(), Bytes: args[2]})
	r.Int(int64(length))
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
	s, ok := c.StringView(args[1], r)
	if !ok {
		return
	}
	n := int64(s.Len())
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
	r.Bulk(s.Bytes(int(start), int(end)+1))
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
	s, ok := c.StringView(args[1], r)
	if !ok {
		return
	}
	if len(args[3]) == 0 {
		r.Int(int64(s.Len()))
		return
	}
	if !checkLength(offset, len(args[3]), r) {
		return
	}
	length := max(s.Len(), int(offset)+len(args[3]))
	c.PatchString(args[1], &s, length, store.Patch{Offset: int(offset), Bytes: args[3]})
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
