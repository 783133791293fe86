package strings

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// bitOffset parses a bit offset, counted from the most significant bit of the first byte. If width is positive, "#n"
// means n*width. On failure it writes an error reply.
func bitOffset(arg []byte, width int64, r *command.Reply) (int64, bool) {
	unit := int64(1)
	if width > 0 && len(arg) > 0 && arg[0] == '#' {
		arg, unit = arg[1:], width
	}
	n, ok := command.ParseInt(arg)
	n *= unit
	if !ok || n < 0 || n>>3 >= command.MaxValueBytes {
		r.Error(command.ErrBitOffset)
		return 0, false
	}
	return n, true
}

// SETBIT key offset value
func setBit(c *command.Context, args [][]byte, r *command.Reply) {
	offset, ok := bitOffset(args[2], 0, r)
	if !ok {
		return
	}
	bit, ok := command.ParseInt(args[3])
	if !ok || bit != 0 && bit != 1 {
		r.Error(command.ErrBit)
		return
	}
	s, ok := c.StringView(args[1], r)
	if !ok {
		return
	}
	at, shift := int(offset>>3), 7-offset&7
	old := byteAt(s.Bytes(at, at+1), 0)
	before := int64(old >> shift & 1)
	if before == bit && at < s.Len() {
		c.MarkUnchanged()
	}
	c.PatchString(args[1], &s, at+1, store.Patch{Offset: at, Bytes: []byte{old&^(1<<shift) | byte(bit)<<shift}})
	r.Int(before)
}

// GETBIT key offset
func getBit(c *command.Context, args [][]byte, r *command.Reply) {
	offset, ok := bitOffset(args[2], 0, r)
	if !ok {
		return
	}
	s, ok := c.StringView(args[1], r)
	if !ok {
		return
	}
	at := int(offset >> 3)
	r.Int(int64(byteAt(s.Bytes(at, at+1), 0) >> (7 - offset&7) & 1))
}

// byteAt returns value[i], or 0 if i is past the end.
func byteAt(value []byte, i int) byte {
	if i < len(value) {
		return value[i]
	}
	return 0
}

// bitRange is an inclusive range of bit offsets.
type bitRange struct{ first, last int64 }

// clip converts a command's indexes to bit offsets within a value of the given length. Negative indexes count from the
// end. The result is empty if last < first.
func (b bitRange) clip(bytes int, byBit bool) bitRange {
	n := int64(bytes)
	if byBit {
		n <<= 3
	}
	if b.first < 0 {
		b.first = max(n+b.first, 0)
	}
	if b.last < 0 {
		b.last = max(n+b.last, 0)
	}
	b.last = min(b.last, n-1)
	if b.first > b.last {
		return bitRange{0, -1}
	}
	if !byBit {
		b.first, b.last = b.first<<3, b.last<<3+7
	}
	return b
}

// window returns the bytes of s that the range covers, and the range relative to them.
func (b bitRange) window(s *command.StringView) ([]byte, bitRange) {
	skipped := b.first &^ 7
	return s.Bytes(int(b.first>>3), int(b.last>>3)+1), bitRange{b.first - skipped, b.last - skipped}
}

// takesLong reports whether reading the range is slow enough that the command must be deferred. One kilobyte counts as
// one collection element.
func (b bitRange) takesLong(c *command.Context) bool {
	return c.ShouldOffload(int((b.last - b.first) >> 13))
}

// bitUnit parses BYTE or BIT. On failure it writes an error reply.
func bitUnit(arg []byte, r *command.Reply) (byBit, ok bool) {
	byBit = command.Is(arg, "BIT")
	if !byBit && !command.Is(arg, "BYTE") {
		r.Error(command.ErrSyntax)
		return false, false
	}
	return byBit, true
}

// BITCOUNT key [start end [BYTE | BIT]]
func bitCount(c *command.Context, args [][]byte, r *command.Reply) {
	span, byBit := bitRange{0, -1}, false
	switch len(args) {
	case 2:
	case 4, 5:
		var ok bool
		if span.first, ok = command.IntArg(args[2], r); !ok {
			return
		}
		if span.last, ok = command.IntArg(args[3], r); !ok {
			return
		}
		if len(args) == 5 {
			if byBit, ok = bitUnit(args[4], r); !ok {
				return
			}
		}
	default:
		r.Error(command.ErrSyntax)
		return
	}
	s, ok := c.StringView(args[1], r)
	if !ok {
		return
	}
	if span.first < 0 && span.last < 0 && span.first > span.last {
		r.Int(0)
		return
	}
	if span = span.clip(s.Len(), byBit); span.takesLong(c) {
		return
	}
	c.CountScan(max(span.last-span.first, 0) >> 3)
	r.Int(countBits(span.window(&s)))
}

// countBits returns how many bits of a range are set.
func countBits(value []byte, span bitRange) int64 {
	if span.last < span.first {
		return 0
	}
	from, to := span.first>>3, span.last>>3
	n, rest := 0, value[from:to+1]
	for ; len(rest) >= 32; rest = rest[32:] {
		n += bits.OnesCount64(binary.LittleEndian.Uint64(rest)) + bits.OnesCount64(binary.LittleEndian.Uint64(rest[8:])) +
			bits.OnesCount64(binary.LittleEndian.Uint64(rest[16:])) + bits.OnesCount64(binary.LittleEndian.Uint64(rest[24:]))
	}
	for _, b := range rest {
		n += bits.OnesCount8(b)
	}
	n -= bits.OnesCount8(value[from] &^ (0xff >> (span.first & 7)))
	n -= bits.OnesCount8(value[to] &^ (0xff << (7 - span.last&7)))
	return int64(n)
}

// BITPOS key bit [start [end [BYTE | BIT]]]
func bitPos(c *command.Context, args [][]byte, r *command.Reply) {
	bit, ok := command.IntArg(args[2], r)
	if !ok {
		return
	}
	if bit != 0 && bit != 1 {
		r.Error("ERR The bit argument must be 1 or 0.")
		return
	}
	if len(args) > 6 {
		r.Error(command.ErrSyntax)
		return
	}
	span, byBit := bitRange{0, -1}, false
	if len(args) > 3 {
		if span.first, ok = command.IntArg(args[3], r); !ok {
			return
		}
	}
	if len(args) > 5 {
		if byBit, ok = bitUnit(args[5], r); !ok {
			return
		}
	}
	if len(args) > 4 {
		if span.last, ok = command.IntArg(args[4], r); !ok {
			return
		}
	}
	s, ok := c.StringView(args[1], r)
	if !ok {
		return
	}
	if !s.Exists() { // a missing key is an infinite run of zeros
		r.Int(-bit)
		return
	}
	if span = span.clip(s.Len(), byBit); span.takesLong(c) {
		return
	}
	window, within := span.window(&s)
	at := findBit(window, bit == 1, within)
	end := span.last
	if at >= 0 {
		at += span.first - within.first
		end = at
	} else if bit == 0 && len(args) < 5 && span.last >= span.first {
		at = int64(s.Len()) << 3 // the first implicit zero past the end
	}
	c.CountScan(max(end-span.first, 0) >> 3)
	r.Int(at)
}

// findBit returns the offset of the first bit in span with the given state, or -1.
func findBit(value []byte, set bool, span bitRange) int64 {
	skip := uint64(math.MaxUint64) // a word that contains no matching bit
	if set {
		skip = 0
	}
	for at := span.first; at <= span.last; {
		b := value[at>>3]
		if at&7 == 0 && b == byte(skip) {
			at += 8
			for at+64 <= span.last && binary.LittleEndian.Uint64(value[at>>3:]) == skip {
				at += 64
			}
			continue
		}
		if (b&(0x80>>(at&7)) != 0) == set {
			return at
		}
		at++
	}
	return -1
}

// bitOperation computes a result from the first source and from the others, which are combined with fold.
type bitOperation struct {
	name   string
	format int
	fold   func(a, b uint64) uint64
	// finish, if set, combines the first source with the fold of the others. Otherwise fold covers all sources.
	finish func(first, others uint64) uint64
}

func or(a, b uint64) uint64     { return a | b }
func and(a, b uint64) uint64    { return a & b }
func andNot(a, b uint64) uint64 { return a &^ b }

var bitOperations = []bitOperation{
	{name: "AND", fold: and}, {name: "OR", fold: or}, {name: "XOR", fold: func(a, b uint64) uint64 { return a ^ b }}, {name: "NOT"},
	{name: "DIFF", format: formats.Redis8, fold: or, finish: andNot},
	{name: "DIFF1", format: formats.Redis8, fold: or, finish: func(first, others uint64) uint64 { return others &^ first }},
	{name: "ANDOR", format: formats.Redis8, fold: or, finish: and},
	{name: "ONE", format: formats.Redis8},
}

// bitOperationOf returns the named operation, or the zero value.
func bitOperationOf(name []byte) bitOperation {
	for _, o := range bitOperations {
		if command.Is(name, o.name) {
			return o
		}
	}
	return bitOperation{}
}

func bitOpFormat(args [][]byte) int { return bitOperationOf(args[1]).format }

// BITOP AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE destkey key [key ...]
func bitOp(c *command.Context, args [][]byte, r *command.Reply) {
	o := bitOperationOf(args[1])
	switch {
	case o.name == "" || !c.Allows(o.format):
		r.Error(command.ErrSyntax)
		return
	case o.name == "NOT" && len(args) != 4:
		r.Error("ERR BITOP NOT must be called with a single source key.")
		return
	case o.finish != nil && len(args) < 5:
		r.Error("ERR BITOP " + o.name + " must be called with at least two source keys.")
		return
	}
	longest := 0
	for _, key := range args[3:] {
		it, ok := c.String(key, r)
		if !ok {
			return
		}
		longest = max(longest, len(it.Value))
	}
	if longest == 0 {
		c.Store.Delete(args[2])
		r.Int(0)
		return
	}
	c.Store.Set(args[2], o.apply(c, args[3:], longest), 0)
	r.Int(int64(longest))
}

// apply returns the result for the strings at keys, none of which is longer than length.
func (o *bitOperation) apply(c *command.Context, keys [][]byte, length int) []byte {
	first := c.Item(keys[0]).Value
	if o.finish != nil {
		keys = keys[1:]
	}
	value := zeroExtend(c, c.Item(keys[0]).Value, int64(length))
	switch o.name {
	case "NOT":
		combineBits(value, value, func(a, _ uint64) uint64 { return ^a })
	case "ONE":
		repeated := make([]byte, length)
		for _, key := range keys[1:] {
			for i, b := range c.Item(key).Value {
				repeated[i] |= value[i] & b
				value[i] |= b
			}
		}
		combineBits(value, repeated, andNot)
	default:
		for _, key := range keys[1:] {
			combineBits(value, c.Item(key).Value, o.fold)
		}
	}
	if o.finish != nil {
		combineBits(value, first, func(others, first uint64) uint64 { return o.finish(first, others) })
	}
	return value
}

// combineBits combines other into value in place. other is treated as zero-padded.
func combineBits(value, other []byte, combine func(a, b uint64) uint64) {
	// A call for each word would take most of the time. Any bitwise function is the XOR of some of the terms 1, a, b and a&b.
	const ones = math.MaxUint64
	constant := combine(0, 0)
	ofA, ofB := combine(ones, 0)^constant, combine(0, ones)^constant
	ofBoth := combine(ones, ones) ^ ofA ^ ofB ^ constant
	common := min(len(value), len(other)) &^ 7
	for i := 0; i < common; i += 8 {
		word := value[i : i+8 : i+8]
		a, b := binary.LittleEndian.Uint64(word), binary.LittleEndian.Uint64(other[i:i+8:i+8])
		binary.LittleEndian.PutUint64(word, constant^(a&ofA)^(b&ofB)^(a&b&ofBoth))
	}
	for i := common; i < len(value); i++ {
		value[i] = byte(combine(uint64(value[i]), uint64(byteAt(other, i))))
	}
}

func setBitLength(_ *store.Store, args [][]byte) (key []byte, length int64) {
	offset, ok := bitOffset(args[2], 0, new(command.Reply))
	if !ok {
		return args[1], 0
	}
	return args[1], offset>>3 + 1
}

func bitOpLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	for _, source := range args[3:] {
		length = max(length, command.ValueLength(st, source))
	}
	return args[2], length
}

func bitOpCost(st *store.Store, args [][]byte) command.Cost {
	const bytesPerVisit = 32
	size := func(key []byte) int64 {
		it, _ := st.Head(key)
		if it.Kind == store.String {
			return int64(it.Len()) / bytesPerVisit
		}
		return 0
	}
	var sum, longest int64
	for _, key := range args[3:] {
		n := size(key)
		sum, longest = sum+n, max(longest, n)
	}
	if command.Is(args[1], "AND") { // which clears the rest of the result for each shorter key
		sum = max(sum, longest*int64(len(args)-3)/8)
	}
	cost := command.CostOfVisits(sum, args[3:], size)
	const visitsPerStep = 8 // in the limit of a script, where bitmaps are usually in the CPU's cache
	cost.Visits /= visitsPerStep
	cost.Memory = longest * bytesPerVisit // the result is built before it is stored, and may replace one as long
	return cost
}
