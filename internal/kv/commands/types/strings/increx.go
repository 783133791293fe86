package strings

import (
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// incrExOptions are the options of INCREX.
type incrExOptions struct {
	byInt   int64
	byFloat command.LongDouble
	isFloat bool
	// lower and upper are nil if they were not given. Their type depends on that of the increment.
	lower, upper []byte
	saturate     bool

	unit             command.ExpireUnit
	expire           []byte
	persist, onlyNew bool // PERSIST and ENX
}

// INCREX key [BYFLOAT increment | BYINT increment] [SATURATE] [LBOUND lowerbound] [UBOUND upperbound]
// [EX s | PX ms | EXAT s | PXAT ms | PERSIST] [ENX]
func incrEx(c *command.Context, args [][]byte, r *command.Reply) {
	o := incrExOptions{byInt: 1}
	if !o.parse(args[2:], r) {
		return
	}
	var n counter = &intCounter{lower: math.MinInt64, upper: math.MaxInt64}
	if o.isFloat {
		n = &floatCounter{lower: command.MaxLongDouble().Negated(), upper: command.MaxLongDouble()}
	}
	if !n.parseBounds(&o, r) {
		return
	}
	if o.onlyNew && o.unit == command.NoUnit {
		r.Error("ERR ENX flag requires an expiration")
		return
	}
	var expireAt int64
	if o.unit != command.NoUnit {
		var ok bool
		if expireAt, ok = c.ExpireMillis(o.expire, o.unit, "increx", r); !ok {
			return
		}
	}
	it, ok := c.String(args[1], r)
	if !ok {
		return
	}
	if o.unit == command.NoUnit && !o.persist || o.onlyNew && it.ExpireAt != 0 {
		expireAt = it.ExpireAt
	}
	switch value := n.increment(&o, it, r); {
	case value == nil:
	case expireAt == it.ExpireAt: // the key is live in the millisecond of its expiry
		c.Store.Set(args[1], value, expireAt)
	default:
		c.SetString(args[1], value, expireAt)
	}
}

// parse parses the options. On failure it writes an error reply.
func (o *incrExOptions) parse(options [][]byte, r *command.Reply) bool {
	hasIncrement := false
	for i := 0; i < len(options); i++ {
		opt, more := options[i], i+1 < len(options)
		switch unit := command.ExpireUnitOf(opt); {
		case more && !hasIncrement && (command.Is(opt, "BYINT") || command.Is(opt, "BYFLOAT")):
			i++
			if hasIncrement, o.isFloat = true, command.Is(opt, "BYFLOAT"); !o.parseIncrement(options[i], r) {
				return false
			}
		case more && o.lower == nil && command.Is(opt, "LBOUND"):
			i++
			o.lower = append([]byte{}, options[i]...)
		case more && o.upper == nil && command.Is(opt, "UBOUND"):
			i++
			o.upper = append([]byte{}, options[i]...)
		case more && unit != command.NoUnit && o.unit == command.NoUnit && !o.persist:
			i++
			o.unit, o.expire = unit, options[i]
		case !o.saturate && command.Is(opt, "SATURATE"):
			o.saturate = true
		case !o.persist && !o.onlyNew && o.unit == command.NoUnit && command.Is(opt, "PERSIST"):
			o.persist = true
		case !o.persist && !o.onlyNew && command.Is(opt, "ENX"):
			o.onlyNew = true
		default:
			r.Error(command.ErrSyntax)
			return false
		}
	}
	return true
}

func (o *incrExOptions) parseIncrement(arg []byte, r *command.Reply) (ok bool) {
	if !o.isFloat {
		return parseInt(&o.byInt, arg, "Increment", r)
	}
	if ok = parseFloat(&o.byFloat, arg, "Increment", r); ok && o.byFloat.IsInf() {
		r.Error("ERR BYFLOAT increment cannot be Infinity")
		return false
	}
	return ok
}

func parseInt(n *int64, arg []byte, name string, r *command.Reply) (ok bool) {
	if *n, ok = command.ParseInt(arg); !ok {
		r.Error("ERR " + name + " is not an integer or out of range")
	}
	return ok
}

func parseFloat(n *command.LongDouble, arg []byte, name string, r *command.Reply) (ok bool) {
	if *n, ok = command.ParseLongDouble(arg); !ok {
		r.Error("ERR " + name + " is not a valid float")
	}
	return ok
}

// counter is the arithmetic of INCREX. Its methods write an error reply on failure.
type counter interface {
	parseBounds(o *incrExOptions, r *command.Reply) bool
	// increment writes the reply and returns the value to store, or nil if the key must not change.
	increment(o *incrExOptions, it store.Item, r *command.Reply) []byte
}

const errBounds = "ERR LBOUND can't be greater than UBOUND"

type intCounter struct{ lower, upper int64 }

func (c *intCounter) parseBounds(o *incrExOptions, r *command.Reply) bool {
	if o.lower != nil && !parseInt(&c.lower, o.lower, "LBOUND", r) || o.upper != nil && !parseInt(&c.upper, o.upper, "UBOUND", r) {
		return false
	}
	if c.lower > c.upper {
		r.Error(errBounds)
	}
	return c.lower <= c.upper
}

func (c *intCounter) increment(o *incrExOptions, it store.Item, r *command.Reply) (value []byte) {
	var before int64
	if it.Exists() {
		var ok bool
		if before, ok = command.IntArg(it.Value, r); !ok {
			return nil
		}
	}
	sum := before + o.byInt
	overflows := (sum > before) != (o.byInt > 0)
	after := min(max(sum, c.lower), c.upper)
	if overflows && o.byInt > 0 {
		after = c.upper
	} else if overflows {
		after = c.lower
	}
	switch {
	case (overflows || after != sum) && !o.saturate:
		after = before
	case (after-before > 0) != (after > before):
		r.Error("ERR applied increment would overflow")
		return nil
	default:
		value = strconv.AppendInt(nil, after, 10)
	}
	r.Array(2)
	r.Int(after)
	r.Int(after - before)
	return value
}

type floatCounter struct{ lower, upper command.LongDouble }

func (c *floatCounter) parseBounds(o *incrExOptions, r *command.Reply) bool {
	if o.lower != nil && !parseFloat(&c.lower, o.lower, "LBOUND", r) || o.upper != nil && !parseFloat(&c.upper, o.upper, "UBOUND", r) {
		return false
	}
	ordered := c.lower.Compare(c.upper) <= 0
	if !ordered {
		r.Error(errBounds)
	}
	return ordered
}

func (c *floatCounter) increment(o *incrExOptions, it store.Item, r *command.Reply) (value []byte) {
	var before command.LongDouble
	if it.Exists() {
		var ok bool
		if before, ok = command.ParseLongDouble(it.Value); !ok {
			r.Error(command.ErrNotFloat)
			return nil
		}
	}
	if before.IsInf() {
		r.Error("ERR value cannot be Infinity")
		return nil
	}
	after, finite := before.Plus(o.byFloat)
	inBounds := false
	switch {
	case !finite && o.byFloat.Sign() > 0, finite && after.Compare(c.upper) > 0:
		after = c.upper
	case !finite, after.Compare(c.lower) < 0:
		after = c.lower
	default:
		inBounds = true
	}
	applied, finite := after.Plus(before.Negated())
	switch {
	case !inBounds && !o.saturate:
		after, applied = before, command.LongDouble{}
	case !finite:
		r.Error("ERR applied increment would be Infinity")
		return nil
	default:
		value = after.Text()
	}
	r.Array(2)
	addLongDouble(r, after)
	addLongDouble(r, applied)
	return value
}

// addLongDouble adds a double with more digits than a float64 has.
func addLongDouble(r *command.Reply, d command.LongDouble) {
	if r.Proto < 3 {
		r.Bulk(d.Text())
	} else {
		r.Raw(append(append([]byte{','}, d.Text()...), "\r\n"...))
	}
}
