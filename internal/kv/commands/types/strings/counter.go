package strings

import (
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// INCR key
func incr(c *command.Context, args [][]byte, r *command.Reply) { add(c, args[1], 1, r) }

// DECR key
func decr(c *command.Context, args [][]byte, r *command.Reply) { add(c, args[1], -1, r) }

// INCRBY key increment
func incrBy(c *command.Context, args [][]byte, r *command.Reply) {
	if by, ok := command.IntArg(args[2], r); ok {
		add(c, args[1], by, r)
	}
}

// DECRBY key decrement
func decrBy(c *command.Context, args [][]byte, r *command.Reply) {
	by, ok := command.IntArg(args[2], r)
	if !ok {
		return
	}
	if by == math.MinInt64 {
		r.Error(command.ErrDecrOverflow)
		return
	}
	add(c, args[1], -by, r)
}

func add(c *command.Context, key []byte, by int64, r *command.Reply) {
	n := int64(0)
	it, ok := c.String(key, r)
	if !ok {
		return
	}
	if it.Exists() {
		if n, ok = command.IntArg(it.Value, r); !ok {
			return
		}
	}
	if by < 0 && n < math.MinInt64-by || by > 0 && n > math.MaxInt64-by {
		r.Error(command.ErrOverflow)
		return
	}
	n += by
	var digits [20]byte
	c.Store.Set(key, strconv.AppendInt(digits[:0], n, 10), it.ExpireAt)
	r.Int(n)
}

// INCRBYFLOAT key increment
func incrByFloat(c *command.Context, args [][]byte, r *command.Reply) {
	it, ok := c.String(args[1], r)
	if !ok {
		return
	}
	value := command.LongDouble{}
	if it.Exists() {
		if value, ok = command.ParseLongDouble(it.Value); !ok {
			r.Error(command.ErrNotFloat)
			return
		}
	}
	by, ok := command.ParseLongDouble(args[2])
	if !ok {
		r.Error(command.ErrNotFloat)
		return
	}
	sum, ok := value.Plus(by)
	if !ok {
		r.Error(command.ErrNaNOrInfinity)
		return
	}
	text := sum.Text()
	c.Store.Set(args[1], text, it.ExpireAt)
	r.Bulk(text)
}
