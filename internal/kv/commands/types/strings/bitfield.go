package strings

import (
	"encoding/binary"
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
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
	s, ok := c.StringView(args[1], r)
	if !ok {
		return
	}
	if end == 0 {
		c.CountLookup(s.Exists())
		readBitfields(s, ops, r)
		return
	}
	length, value := int((end-1)>>3+1), bitView{stored: s, words: map[int64]uint64{}}
	changed := length > s.Len()
	r.Array(len(ops))
	for _, op := range ops {
		pair := value.pair(op)
		before := op.load(pair)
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
		value.store(op, pair, after)
		changed = changed || after != before
	}
	if changed {
		length = max(length, s.Len())
		c.PatchString(args[1], &s, length, value.patches(length)...)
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
	s, ok := c.StringView(args[1], r)
	if !ok {
		return
	}
	readBitfields(s, ops, r)
}

func readBitfields(value command.StringView, ops []bitfieldOp, r *command.Reply) {
	view := bitView{stored: value}
	r.Array(len(ops))
	for _, op := range ops {
		r.Int(op.load(view.pair(op)))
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

// bitView is a string with the changes of a BITFIELD call, which are kept apart so that the string need not be copied.
type bitView struct {
	stored command.StringView
	words  map[int64]uint64 // the changed 64-bit words, big endian, by index
}

// pair returns the two adjacent words within which the field that o addresses lies. Bits past the end of the string are zero.
func (v *bitView) pair(o bitfieldOp) (pair [2]uint64) {
	var b [16]byte
	index := o.offset >> 6
	copy(b[:], v.stored.Bytes(int(index*8), int(index*8)+len(b)))
	for i := range pair {
		var changed bool
		if pair[i], changed = v.words[index+int64(i)]; !changed {
			pair[i] = binary.BigEndian.Uint64(b[8*i:])
		}
	}
	return pair
}

// load reads the field from its pair of words.
func (o *bitfieldOp) load(pair [2]uint64) int64 {
	skipped := o.offset & 63
	n := pair[0]<<skipped | pair[1]>>(64-skipped)
	if o.signed {
		return int64(n) >> (64 - o.width)
	}
	return int64(n >> (64 - o.width))
}

// store writes the low bits of n to the field that o addresses.
func (v *bitView) store(o bitfieldOp, pair [2]uint64, n int64) {
	index, skipped := o.offset>>6, o.offset&63
	mask, field := uint64(math.MaxUint64)<<(64-o.width), uint64(n)<<(64-o.width)
	v.words[index] = pair[0]&^(mask>>skipped) | field>>skipped
	if skipped+o.width > 64 {
		v.words[index+1] = pair[1]&^(mask<<(64-skipped)) | field<<(64-skipped)
	}
}

// patches returns the changes for a string of the given length. They do not overlap, so their order does not matter.
func (v *bitView) patches(length int) []store.Patch {
	patches, b := make([]store.Patch, 0, len(v.words)), make([]byte, 0, 8*len(v.words))
	for index, word := range v.words {
		b = binary.BigEndian.AppendUint64(b, word)
		offset := int(index * 8)
		patches = append(patches, store.Patch{Offset: offset, Bytes: b[len(b)-8:][:min(8, length-offset)]})
	}
	return patches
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
