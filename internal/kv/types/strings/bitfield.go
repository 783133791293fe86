package strings

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// bitfieldOp is one operation of BITFIELD.
type bitfieldOp struct {
	kind     bitfieldKind
	overflow bitfieldOverflow
	signed   bool
	width    int64 // bits
	offset   int64 // of the first bit
	operand  int64
}

type bitfieldKind uint8

const (
	bitfieldGet bitfieldKind = iota
	bitfieldSet
	bitfieldIncrBy
)

// bitfieldOverflow specifies how a write handles a number that does not fit.
type bitfieldOverflow uint8

const (
	overflowWrap bitfieldOverflow = iota
	overflowSaturate
	overflowFail
)

// BITFIELD key [GET encoding offset | [OVERFLOW WRAP | SAT | FAIL] <SET encoding
// offset value | INCRBY encoding offset increment> [...]]
func bitfield(c *command.Context, args [][]byte, r *command.Reply) {
	ops, end, ok := parseBitfield(args[2:], r)
	if !ok {
		return
	}
	it, ok := c.String(args[1], r)
	if !ok {
		return
	}
	if end == 0 {
		readBitfields(it.Value, ops, r)
		return
	}
	value := zeroExtend(c, it.Value, (end-1)>>3+1)
	changed := len(value) > len(it.Value)
	r.Array(len(ops))
	for _, op := range ops {
		before := loadBits(value, op)
		if op.kind == bitfieldGet {
			r.Int(before)
			continue
		}
		after, result, fits := op.apply(before)
		if !fits {
			r.Null()
			continue
		}
		r.Int(result)
		storeBits(value, op, after)
		changed = changed || after != before
	}
	if changed {
		c.Store.Set(args[1], value, it.ExpireAt)
	}
}

// BITFIELD_RO key [GET encoding offset [GET encoding offset ...]]
func bitfieldRO(c *command.Context, args [][]byte, r *command.Reply) {
	ops, end, ok := parseBitfield(args[2:], r)
	if !ok {
		return
	}
	if end != 0 {
		r.Error("ERR BITFIELD_RO only supports the GET subcommand")
		return
	}
	it, ok := c.String(args[1], r)
	if !ok {
		return
	}
	readBitfields(it.Value, ops, r)
}

func readBitfields(value []byte, ops []bitfieldOp, r *command.Reply) {
	r.Array(len(ops))
	for _, op := range ops {
		r.Int(loadBits(value, op))
	}
}

// parseBitfield parses the operations of BITFIELD. end is the offset just past the last bit written, or 0 if there are
// no writes. On failure it writes an error reply.
func parseBitfield(args [][]byte, r *command.Reply) (ops []bitfieldOp, end int64, ok bool) {
	overflow := overflowWrap
	for len(args) > 0 {
		var op bitfieldOp
		size := 4
		switch {
		case command.Is(args[0], "GET") && len(args) >= 3:
			op.kind, size = bitfieldGet, 3
		case command.Is(args[0], "SET") && len(args) >= 4:
			op.kind = bitfieldSet
		case command.Is(args[0], "INCRBY") && len(args) >= 4:
			op.kind = bitfieldIncrBy
		case command.Is(args[0], "OVERFLOW") && len(args) >= 2:
			switch {
			case command.Is(args[1], "WRAP"):
				overflow = overflowWrap
			case command.Is(args[1], "SAT"):
				overflow = overflowSaturate
			case command.Is(args[1], "FAIL"):
				overflow = overflowFail
			default:
				r.Error("ERR Invalid OVERFLOW type specified")
				return nil, 0, false
			}
			args = args[2:]
			continue
		default:
			r.Error(command.ErrSyntax)
			return nil, 0, false
		}
		if !op.parseEncoding(args[1], r) {
			return nil, 0, false
		}
		if op.offset, ok = bitOffset(args[2], op.width, r); !ok {
			return nil, 0, false
		}
		if op.kind != bitfieldGet {
			if op.operand, ok = command.IntArg(args[3], r); !ok {
				return nil, 0, false
			}
			end = max(end, op.offset+op.width)
		}
		op.overflow = overflow
		ops = append(ops, op)
		args = args[size:]
	}
	return ops, end, true
}

// parseEncoding parses an encoding from i1 to i64 or u1 to u63. On failure it writes an error reply.
func (o *bitfieldOp) parseEncoding(arg []byte, r *command.Reply) bool {
	arg = command.CString(arg)
	kind := byteAt(arg, 0)
	widest := int64(63)
	if kind == 'i' {
		widest = 64
	}
	if kind == 'i' || kind == 'u' {
		if width, ok := command.ParseInt(arg[1:]); ok && width >= 1 && width <= widest {
			o.signed, o.width = kind == 'i', width
			return true
		}
	}
	r.Error("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.")
	return false
}

// loadBits reads the field that o addresses. Bits past the end of value are zero.
func loadBits(value []byte, o bitfieldOp) int64 {
	n := uint64(0)
	for i := o.offset; i < o.offset+o.width; i++ {
		n = n<<1 | uint64(byteAt(value, int(i>>3))>>(7-i&7)&1)
	}
	if o.signed {
		n <<= 64 - o.width
		return int64(n) >> (64 - o.width)
	}
	return int64(n)
}

// storeBits writes the low bits of n to the field that o addresses. value must be long enough.
func storeBits(value []byte, o bitfieldOp, n int64) {
	for i := o.offset + o.width - 1; i >= o.offset; i-- {
		mask := byte(0x80 >> (i & 7))
		value[i>>3] &^= mask
		if n&1 != 0 {
			value[i>>3] |= mask
		}
		n >>= 1
	}
}

// apply returns the number to store and the reply. fits is false if the number overflows under OVERFLOW FAIL, in which
// case nothing is stored.
func (o *bitfieldOp) apply(before int64) (after, reply int64, fits bool) {
	var direction int
	if o.kind == bitfieldSet {
		after, direction = o.operand, o.exceeds(o.operand, 0)
	} else {
		after, direction = before+o.operand, o.exceeds(before, o.operand)
	}
	if direction != 0 {
		switch o.overflow {
		case overflowFail:
			return 0, 0, false
		case overflowSaturate:
			after = o.smallest()
			if direction > 0 {
				after = o.largest()
			}
		case overflowWrap:
			after = o.wrap(after)
		}
	}
	if o.kind == bitfieldSet {
		return after, before, true
	}
	return after, after, true
}

func (o *bitfieldOp) largest() int64 {
	if o.signed {
		return math.MaxInt64 >> (64 - o.width)
	}
	return 1<<o.width - 1
}

func (o *bitfieldOp) smallest() int64 {
	if o.signed {
		return math.MinInt64 >> (64 - o.width)
	}
	return 0
}

// exceeds returns 1 if n+by is too large for the encoding, -1 if it is too small, and 0 otherwise. It reproduces two
// quirks of Redis. An unsigned number is taken modulo 2^64, so a negative one is too large. The headroom above n is
// also computed modulo 2^64, so a signed number far below the minimum is too large as well.
func (o *bitfieldOp) exceeds(n, by int64) int {
	largest, smallest := o.largest(), o.smallest()
	above, below := largest-n, smallest-n
	if o.width == 64 {
		switch {
		case n >= 0 && by > above:
			return 1
		case n < 0 && by < below:
			return -1
		}
		return 0
	}
	switch {
	case !o.signed && n < 0, n > largest, (o.signed || by > 0) && by > above:
		return 1
	case n < smallest, by < below:
		return -1
	}
	return 0
}

// wrap truncates n to the field's width.
func (o *bitfieldOp) wrap(n int64) int64 {
	unused := 64 - o.width
	if o.signed {
		return n << unused >> unused
	}
	return int64(uint64(n) << unused >> unused)
}

func bitfieldLength(_ *store.Store, args [][]byte) (key []byte, length int64) {
	_, end, ok := parseBitfield(args[2:], new(command.Reply))
	if !ok {
		return args[1], 0
	}
	return args[1], (end + 7) >> 3
}
