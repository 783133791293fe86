package hashes

import (
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// HINCRBY key field increment
func incrBy(c *command.Context, args [][]byte, r *command.Reply) {
	by, ok := command.IntArg(args[3], r)
	if !ok {
		return
	}
	h, ok := c.Hash(args[1], r)
	if !ok {
		return
	}
	n := int64(0)
	f, found := h.Get(args[2])
	if found {
		if n, ok = command.ParseInt(f.Value); !ok {
			r.Error("ERR hash value is not an integer")
			return
		}
	}
	if by < 0 && n < math.MinInt64-by || by > 0 && n > math.MaxInt64-by {
		r.Error(command.ErrOverflow)
		return
	}
	var digits [20]byte
	value := strconv.AppendInt(digits[:0], n+by, 10)
	if putOne(&h, keyspace.Field{Name: args[2], Value: value, ExpireAt: f.ExpireAt}, r) {
		r.Int(n + by)
	}
}

// HINCRBYFLOAT key field increment
func incrByFloat(c *command.Context, args [][]byte, r *command.Reply) {
	by, ok := command.ParseLongDouble(args[3])
	if !ok {
		r.Error(command.ErrNotFloat)
		return
	}
	if _, finite := by.Plus(command.LongDouble{}); !finite {
		r.Error("ERR value is NaN or Infinity")
		return
	}
	h, ok := c.Hash(args[1], r)
	if !ok {
		return
	}
	value := command.LongDouble{}
	f, found := h.Get(args[2])
	if found {
		if value, ok = command.ParseLongDouble(f.Value); !ok {
			r.Error("ERR hash value is not a float")
			return
		}
	}
	sum, ok := value.Plus(by)
	if !ok {
		r.Error(command.ErrNaNOrInfinity)
		return
	}
	text := sum.Text()
	if putOne(&h, keyspace.Field{Name: args[2], Value: text, ExpireAt: f.ExpireAt}, r) {
		r.Bulk(text)
	}
}
