package lua

import (
	"encoding/binary"
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// maxPackDepth is the nesting limit for encoding. Deeper tables are encoded as nil.
const maxPackDepth = 16

func (m *Machine) msgpackLibrary() []libraryFunc {
	return []libraryFunc{
		{"pack", m.pack},
		{"unpack", func(L *vm.Stack) int { return m.unpackValues(L, 0, 0) }},
		{"unpack_one", func(L *vm.Stack) int { return m.unpackValues(L, 1, optionalInteger(L, 2, 0)) }},
		{"unpack_limit", func(L *vm.Stack) int {
			return m.unpackValues(L, argInteger(L, 2), optionalInteger(L, 3, 0))
		}},
	}
}

func (m *Machine) pack(L *vm.Stack) int {
	if L.Top() == 0 {
		argumentError(L, 0, "MessagePack pack needs input.")
	}
	p := packer{m: m, L: L}
	for i := 1; i <= L.Top(); i++ {
		p.value(L.Get(i), 0)
	}
	m.meter.buffers -= int64(p.counted)
	m.pushBytes(L, p.out)
	return 1
}

// packer encodes MessagePack (github.com/msgpack/msgpack/blob/master/spec.md) as cmsgpack does.
type packer struct {
	m       *Machine
	L       *vm.Stack
	out     []byte
	counted int
}

func (p *packer) value(v vm.Value, depth int) {
	p.m.chargeSteps(p.L, 2)
	if len(p.out)-p.counted > 1<<16 { // charge for the output in batches
		p.m.chargeBuffer(p.L, len(p.out)-p.counted)
		p.counted = len(p.out)
	}
	switch v.Type() {
	case vm.TypeString:
		text, _ := v.Text()
		p.text(text)
	case vm.TypeNumber:
		f, _ := v.Number()
		p.number(f)
	case vm.TypeBoolean:
		if v.IsTrue() {
			p.out = append(p.out, 0xc3)
		} else {
			p.out = append(p.out, 0xc2)
		}
	case vm.TypeTable:
		if depth < maxPackDepth {
			t, _ := v.Table()
			p.table(p.m.unwrapFrozen(t), depth+1)
			return
		}
		p.out = append(p.out, 0xc0)
	default:
		p.out = append(p.out, 0xc0)
	}
}

func (p *packer) text(s string) {
	switch n := len(s); {
	case n < 32:
		p.out = append(p.out, 0xa0|byte(n))
	case n <= math.MaxUint8:
		p.out = append(p.out, 0xd9, byte(n))
	case n <= math.MaxUint16:
		p.out = binary.BigEndian.AppendUint16(append(p.out, 0xda), uint16(n))
	default:
		p.out = binary.BigEndian.AppendUint32(append(p.out, 0xdb), uint32(n))
	}
	p.out = append(p.out, s...)
}

func (p *packer) number(f float64) {
	if f == math.Trunc(f) && f >= -(1<<63) && f < 1<<63 {
		p.integer(int64(f))
		return
	}
	if short := float32(f); float64(short) == f {
		p.out = binary.BigEndian.AppendUint32(append(p.out, 0xca), math.Float32bits(short))
		return
	}
	p.out = binary.BigEndian.AppendUint64(append(p.out, 0xcb), floatBits(f))
}

func (p *packer) integer(n int64) {
	switch {
	case n >= -32 && n <= 127:
		p.out = append(p.out, byte(n))
	case n >= 0 && n <= math.MaxUint8:
		p.out = append(p.out, 0xcc, byte(n))
	case n >= 0 && n <= math.MaxUint16:
		p.out = binary.BigEndian.AppendUint16(append(p.out, 0xcd), uint16(n))
	case n >= 0 && n <= math.MaxUint32:
		p.out = binary.BigEndian.AppendUint32(append(p.out, 0xce), uint32(n))
	case n >= 0:
		p.out = binary.BigEndian.AppendUint64(append(p.out, 0xcf), uint64(n))
	case n >= math.MinInt8:
		p.out = append(p.out, 0xd0, byte(n))
	case n >= math.MinInt16:
		p.out = binary.BigEndian.AppendUint16(append(p.out, 0xd1), uint16(n))
	case n >= math.MinInt32:
		p.out = binary.BigEndian.AppendUint32(append(p.out, 0xd2), uint32(n))
	default:
		p.out = binary.BigEndian.AppendUint64(append(p.out, 0xd3), uint64(n))
	}
}

// head appends the header of an array or map of n elements, in the shortest of the fixed, 16-bit and 32-bit forms.
func (p *packer) head(few, bits16, bits32 byte, n int) {
	switch {
	case n <= 15:
		p.out = append(p.out, few|byte(n))
	case n <= math.MaxUint16:
		p.out = binary.BigEndian.AppendUint16(append(p.out, bits16), uint16(n))
	default:
		p.out = binary.BigEndian.AppendUint32(append(p.out, bits32), uint32(n))
	}
}

func (p *packer) table(t *vm.Table, depth int) {
	count, largest, isList := 0, 0.0, true
	p.m.each(p.L, t, func(key, _ vm.Value) {
		count++
		k, ok := key.Number()
		isList = isList && ok && k > 0 && k == math.Trunc(k)
		largest = math.Max(largest, k)
	})
	if isList && largest == float64(count) {
		p.head(0x90, 0xdc, 0xdd, count)
		for i := 1; i <= count; i++ {
			p.value(t.Get(vm.Number(i)), depth)
		}
		return
	}
	p.head(0x80, 0xde, 0xdf, count)
	p.m.each(p.L, t, func(key, value vm.Value) {
		p.value(key, depth)
		p.value(value, depth)
	})
}
