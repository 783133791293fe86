package strings

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// setOptions are the options of SET, GETEX and MSETEX.
type setOptions struct {
	nx, xx, get, keepTTL, persist bool
	condition                     condition
	operand                       []byte // the argument of the condition
	expire                        []byte // the argument of EX, PX, EXAT or PXAT
	unit                          command.ExpireUnit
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
func parseSetOptions(c *command.Context, options [][]byte, kind setCommandKind, r *command.Reply) (o setOptions, ok bool) {
	for i := 0; i < len(options); i++ {
		opt := options[i]
		more := i+1 < len(options)
		switch unit := command.ExpireUnitOf(opt); {
		case kind != forGetEx && command.Is(opt, "NX") && !o.xx && o.mayExtend(c):
			o.nx = true
		case kind != forGetEx && command.Is(opt, "XX") && !o.nx && o.mayExtend(c):
			o.xx = true
		case kind == forSet && more && o.accepts(c, conditionOf(opt)):
			i++
			o.condition, o.operand = conditionOf(opt), options[i]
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

// accepts reports whether a condition may follow the options so far. Before format 6 the only condition is IFEQ.
func (o *setOptions) accepts(c *command.Context, k condition) bool {
	return k != 0 && (o.condition == 0 || o.condition == k) && o.mayExtend(c) && !o.nx && !o.xx &&
		(k == ifEqual || c.Allows(formats.Redis8))
}

// mayExtend reports whether NX, XX or a repeated condition may follow. Before format 6 they may not follow a condition.
func (o *setOptions) mayExtend(c *command.Context) bool {
	return o.condition == 0 || c.Allows(formats.Redis8)
}

// setFormat returns the batch format that the condition of a SET requires.
func setFormat(args [][]byte) int {
	afterCondition := false
	for i := 3; i < len(args); i++ {
		switch k := conditionOf(args[i]); {
		case k == ifEqual && !afterCondition:
			afterCondition = true
			i++ // skip the operand
		case k != 0, afterCondition && (command.Is(args[i], "NX") || command.Is(args[i], "XX")):
			return formats.Redis8
		}
	}
	return 0
}

// SET key value [NX | XX | condition operand] [GET] [EX s | PX ms | EXAT s | PXAT ms | KEEPTTL]
func set(c *command.Context, args [][]byte, r *command.Reply) {
	if len(args) == 3 {
		c.Store.Set(args[1], args[2], 0)
		r.OK()
		return
	}
	o, ok := parseSetOptions(c, args[3:], forSet, r)
	if !ok {
		return
	}
	expireAt := int64(0)
	if o.unit != command.NoUnit {
		if expireAt, ok = c.ExpireMillis(o.expire, o.unit, "set", r); !ok {
			return
		}
	}
	old := c.Head(args[1])
	if o.get || o.condition != 0 {
		if o.get || old.Exists() {
			c.CountLookup(old.Exists())
		}
		if old, ok = c.String(args[1], r); !ok {
			return
		}
	}
	found := old.Exists()
	holds := (!o.nx || !found) && (!o.xx || found)
	if holds && o.condition != 0 {
		if holds, ok = o.condition.holds(c, old, o.operand, r); !ok {
			return
		}
	}
	if o.get {
		replyValue(old.Value, old.Exists(), r)
	}
	if !holds {
		if !o.get {
			r.Null()
		}
		return
	}
	if o.keepTTL {
		setKeepingTTL(c, args[1], args[2], old.ExpireAt)
	} else {
		c.SetString(args[1], args[2], expireAt)
	}
	if !o.get {
		r.OK()
	}
}

// setKeepingTTL overwrites a key that expires at expireAt. It is still live in that millisecond, when SetString would delete it.
func setKeepingTTL(c *command.Context, key, value []byte, expireAt int64) {
	if c.Allows(formats.ExactKeepTTL) {
		c.Store.Set(key, value, expireAt)
	} else {
		c.SetString(key, value, expireAt)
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
	if c.Head(args[1]).Exists() {
		r.Int(0)
		return
	}
	c.Store.Set(args[1], args[2], 0)
	r.Int(1)
}
