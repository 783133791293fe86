package strings

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// setOptions are the options of SET, GETEX and MSETEX.
type setOptions struct {
	nx, xx, ifEq, get, keepTTL, persist bool
	equal                               []byte // the argument of IFEQ
	expire                              []byte // the argument of EX, PX, EXAT or PXAT
	unit                                command.ExpireUnit
}

// setCommandKind identifies the command whose options are parsed.
type setCommandKind uint8

const (
	forSet setCommandKind = iota
	forGetEx
	forMSetEx
)

// parseSetOptions parses the options of SET, GETEX or MSETEX. If an option is repeated, the last one wins. Mutually
// exclusive options are an error.
func parseSetOptions(options [][]byte, kind setCommandKind, r *command.Reply) (o setOptions, ok bool) {
	for i := 0; i < len(options); i++ {
		opt := options[i]
		more := i+1 < len(options)
		switch unit := command.ExpireUnitOf(opt); {
		case kind != forGetEx && command.Is(opt, "NX") && !o.xx && !o.ifEq:
			o.nx = true
		case kind != forGetEx && command.Is(opt, "XX") && !o.nx && !o.ifEq:
			o.xx = true
		case kind == forSet && command.Is(opt, "IFEQ") && !o.nx && !o.xx && !o.ifEq && more:
			i++
			o.ifEq, o.equal = true, options[i]
		case kind == forSet && command.Is(opt, "GET"):
			o.get = true
		case kind != forGetEx && command.Is(opt, "KEEPTTL") && o.unit == command.NoUnit:
			o.keepTTL = true
		case kind == forGetEx && command.Is(opt, "PERSIST") && o.unit == command.NoUnit:
			o.persist = true
		case unit != command.NoUnit && !o.keepTTL && !o.persist && (o.unit == command.NoUnit || o.unit == unit) && more:
			i++
			o.unit, o.expire = unit, options[i]
		default:
			r.Error(command.ErrSyntax)
			return o, false
		}
	}
	return o, true
}

// SET key value [NX | XX | IFEQ comparison-value] [GET] [EX s | PX ms | EXAT s | PXAT ms | KEEPTTL]
func set(c *command.Context, args [][]byte, r *command.Reply) {
	if len(args) == 3 {
		c.Store.Set(args[1], args[2], 0)
		r.OK()
		return
	}
	o, ok := parseSetOptions(args[3:], forSet, r)
	if !ok {
		return
	}
	expireAt := int64(0)
	if o.unit != command.NoUnit {
		if expireAt, ok = c.ExpireMillis(o.expire, o.unit, "set", r); !ok {
			return
		}
	}
	old := c.Item(args[1])
	if o.get || o.ifEq {
		if old, ok = c.String(args[1], r); !ok {
			return
		}
	}
	if o.get {
		replyValue(old.Value, old.Exists(), r)
	}
	found := old.Exists()
	if o.nx && found || o.xx && !found || o.ifEq && !(found && bytes.Equal(old.Value, o.equal)) {
		if !o.get {
			r.Null()
		}
		return
	}
	if o.keepTTL {
		expireAt = old.ExpireAt
	}
	c.SetString(args[1], args[2], expireAt)
	if !o.get {
		r.OK()
	}
}

// SETEX key seconds value
func setEx(c *command.Context, args [][]byte, r *command.Reply) {
	setWithExpiry(c, args, command.EX, "setex", r)
}

// PSETEX key milliseconds value
func pSetEx(c *command.Context, args [][]byte, r *command.Reply) {
	setWithExpiry(c, args, command.PX, "psetex", r)
}

func setWithExpiry(c *command.Context, args [][]byte, unit command.ExpireUnit, fullName string, r *command.Reply) {
	expireAt, ok := c.ExpireMillis(args[2], unit, fullName, r)
	if !ok {
		return
	}
	c.SetString(args[1], args[3], expireAt)
	r.OK()
}

// DELIFEQ key value, as in Valkey 9
func delIfEq(c *command.Context, args [][]byte, r *command.Reply) {
	it, ok := c.String(args[1], r)
	if !ok {
		return
	}
	if !it.Exists() || !bytes.Equal(it.Value, args[2]) {
		r.Int(0)
		return
	}
	c.Store.Delete(args[1])
	r.Int(1)
}

// SETNX key value
func setNX(c *command.Context, args [][]byte, r *command.Reply) {
	if c.Item(args[1]).Exists() {
		r.Int(0)
		return
	}
	c.Store.Set(args[1], args[2], 0)
	r.Int(1)
}
