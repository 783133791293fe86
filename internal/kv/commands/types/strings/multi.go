package strings

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// MGET key [key ...]. Keys of other types yield null.
func mGet(c *command.Context, args [][]byte, r *command.Reply) {
	r.Array(len(args) - 1)
	for _, key := range args[1:] {
		it := c.Item(key)
		replyValue(it.Value, it.Exists() && it.Kind == store.String, r)
	}
}

// MSET key value [key value ...]
func mSet(c *command.Context, args [][]byte, r *command.Reply) {
	if len(args)%2 == 0 {
		r.Error(command.ArityError("mset"))
		return
	}
	for i := 1; i < len(args); i += 2 {
		c.Store.Set(args[i], args[i+1], 0)
	}
	r.OK()
}

// MSETNX key value [key value ...]
func mSetNX(c *command.Context, args [][]byte, r *command.Reply) {
	if len(args)%2 == 0 {
		r.Error(command.ArityError("msetnx"))
		return
	}
	for i := 1; i < len(args); i += 2 {
		if c.Head(args[i]).Exists() {
			r.Int(0)
			return
		}
	}
	for i := 1; i < len(args); i += 2 {
		c.Store.Set(args[i], args[i+1], 0)
	}
	r.Int(1)
}

// MSETEX numkeys key value [key value ...] [NX | XX] [EX s | PX ms | EXAT s |
// PXAT ms | KEEPTTL], as in Redis 8.4.
func mSetEx(c *command.Context, args [][]byte, r *command.Reply) {
	pairs, options, ok := msetexArgs(args, r)
	if !ok {
		return
	}
	o, ok := parseSetOptions(c, options, forMSetEx, r)
	if !ok {
		return
	}
	expireAt := int64(0)
	if o.unit != command.NoUnit {
		if expireAt, ok = c.ExpireMillis(o.expire, o.unit, "msetex", r); !ok {
			return
		}
	}
	for i := 0; i < len(pairs); i += 2 {
		if found := c.Head(pairs[i]).Exists(); o.nx && found || o.xx && !found {
			r.Int(0)
			return
		}
	}
	for i := 0; i < len(pairs); i += 2 {
		if o.keepTTL {
			setKeepingTTL(c, pairs[i], pairs[i+1], c.Head(pairs[i]).ExpireAt)
		} else {
			c.SetString(pairs[i], pairs[i+1], expireAt)
		}
	}
	r.Int(1)
}

// msetexArgs splits the arguments of MSETEX into key-value pairs and options. On failure it writes an error reply.
func msetexArgs(args [][]byte, r *command.Reply) (pairs, options [][]byte, ok bool) {
	n, ok := command.ParseInt(args[1])
	switch {
	case !ok || n < 1 || n > math.MaxInt32:
		r.Error("ERR invalid numkeys value")
	case n > int64(len(args)-2)/2:
		r.Error("ERR wrong number of key-value pairs")
	default:
		return args[2 : 2+2*n], args[2+2*n:], true
	}
	return nil, nil, false
}

// msetexIsConditional reports whether an MSETEX call has NX or XX, which makes each write depend on all keys. It also
// returns true for invalid arguments.
func msetexIsConditional(args [][]byte) bool {
	_, options, ok := msetexArgs(args, new(command.Reply))
	if !ok {
		return true
	}
	for _, o := range options {
		if command.Is(o, "NX") || command.Is(o, "XX") {
			return true
		}
	}
	return false
}
