package strings

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// GET key
func get(c *command.Context, args [][]byte, r *command.Reply) {
	if it, ok := c.String(args[1], r); ok {
		replyValue(it.Value, it.Exists(), r)
	}
}

// replyValue appends b, or null if found is false.
func replyValue(b []byte, found bool, r *command.Reply) {
	if found {
		r.Bulk(b)
		return
	}
	r.Null()
}

// GETDEL key
func getDel(c *command.Context, args [][]byte, r *command.Reply) {
	it, ok := c.String(args[1], r)
	if !ok {
		return
	}
	replyValue(it.Value, it.Exists(), r)
	if it.Exists() {
		c.Store.Delete(args[1])
	}
}

// GETSET key value
func getSet(c *command.Context, args [][]byte, r *command.Reply) {
	if it, ok := c.String(args[1], r); ok {
		replyValue(it.Value, it.Exists(), r)
		c.Store.Set(args[1], args[2], 0)
	}
}

// GETEX key [EX s | PX ms | EXAT s | PXAT ms | PERSIST]
func getEx(c *command.Context, args [][]byte, r *command.Reply) {
	o, ok := parseSetOptions(c, args[2:], forGetEx, r)
	if !ok {
		return
	}
	it, ok := c.String(args[1], r)
	if !ok {
		return
	}
	expireAt := it.ExpireAt
	switch {
	case !it.Exists():
	case o.unit != command.NoUnit:
		if expireAt, ok = c.ExpireMillis(o.expire, o.unit, "getex", r); !ok {
			return
		}
	case o.persist:
		expireAt = 0
	}
	replyValue(it.Value, it.Exists(), r)
	if expireAt != it.ExpireAt || it.Exists() && o.unit != command.NoUnit && c.Allows(formats.NoOpWrites) {
		c.SetString(args[1], it.Value, expireAt)
	}
}
