package lua

import (
	"encoding/binary"
	"math"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

func (m *Machine) structLibrary() []libraryFunc {
	return []libraryFunc{{"pack", m.structPack}, {"unpack", m.structUnpack}, {"size", m.structSize}}
}

// maxStructInteger is the maximum size of an integer in bytes.
const maxStructInteger = 32

// structFormat reads a format such as ">I2i4c0", option by option.
type structFormat struct {
	m         *Machine
	L         *vm.Stack
	rest      string
	big       bool
	alignment int
}

func (m *Machine) newStructFormat(L *vm.Stack) *structFormat {
	return &structFormat{m: m, L: L, rest: cutAtNUL(argString(L, 1)), alignment: 1}
}

// next returns the next option, its size, and the padding that aligns it at position. It applies options that change
// the byte order or alignment.
func (f *structFormat) next(position int) (option byte, size, skipped int) {
	f.m.chargeSteps(f.L, 1)
	option, f.rest = f.rest[0], f.rest[1:]
	switch option {
	case 'b', 'B', 'x':
		size = 1
	case 'h', 'H':
		size = 2
	case 'f':
		size = 4
	case 'l', 'L', 'T', 'd':
		size = 8
	case 'c':
		return option, f.number(1), 0
	case 'i', 'I':
		if size = f.number(4); size > maxStructInteger {
			fail(f.L, "integral size %d is larger than limit of %d", size, maxStructInteger)
		}
	case 's', ' ':
	case '>', '<':
		f.big = option == '>'
	case '!':
		if f.alignment = f.number(8); f.alignment <= 0 || f.alignment&(f.alignment-1) != 0 {
			fail(f.L, "alignment %d is not a power of 2", f.alignment)
		}
	default:
		argumentError(f.L, 1, "invalid format option '%c'", option)
	}
	if size > 0 {
		aligned := min(size, f.alignment)
		skipped = (aligned - position&(aligned-1)) & (aligned - 1)
	}
	return option, size, skipped
}

func (f *structFormat) number(fallback int) int {
	if f.rest == "" || !isDigit(f.rest[0]) {
		return fallback
	}
	n := 0
	for ; f.rest != "" && isDigit(f.rest[0]); f.rest = f.rest[1:] {
		if n = n*10 + int(f.rest[0]-'0'); n > math.MaxInt32 {
			fail(f.L, "integral size overflow")
		}
	}
	return n
}

type byteOrder interface {
	binary.ByteOrder
	binary.AppendByteOrder
}

func (f *structFormat) order() byteOrder {
	if f.big {
		return binary.BigEndian
	}
	return binary.LittleEndian
}

func (m *Machine) structPack(L *vm.Stack) int {
	f := m.newStructFormat(L)
	var out []byte
	argument, buffers := 2, m.meter.buffers
	for f.rest != "" {
		option, size, skipped := f.next(len(out))
		m.chargeBytes(L, skipped+maxStructInteger)
		out = append(out, make([]byte, skipped)...)
		switch option {
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			out = f.appendInteger(out, argNumber(L, argument), size)
		case 'x':
			out = append(out, 0)
			continue
		case 'f':
			n := argNumber(L, argument)
			b := math.Float32bits(float32(n))
			if math.IsNaN(n) {
				b = 0xffc00000
			}
			out = f.order().AppendUint32(out, b)
		case 'd':
			out = f.order().AppendUint64(out, floatBits(argNumber(L, argument)))
		case 'c', 's':
			s := argString(L, argument)
			if size == 0 {
				size = len(s)
			}
			if len(s) < size {
				argumentError(L, argument+1, "string too short")
			}
			m.chargeOutput(L, size)
			if out = append(out, s[:size]...); option == 's' {
				out = append(out, 0)
			}
		default:
			continue
		}
		argument++
	}
	m.meter.buffers = buffers
	L.Push(vm.String(string(out)))
	return 1
}

func (f *structFormat) appendInteger(out []byte, n float64, size int) []byte {
	value := toUnsigned(n)
	from := len(out)
	for range size {
		out = append(out, byte(value))
		value >>= 8
	}
	if f.big {
		reverse(out[from:])
	}
	return out
}

func reverse(b []byte) {
	for i, j := 0, len(b)-1; i < j; i, j = i+1, j-1 {
		b[i], b[j] = b[j], b[i]
	}
}

func (f *structFormat) integer(data string, isSigned bool) vm.Value {
	b := []byte(data)
	if !f.big {
		reverse(b)
	}
	value := uint64(0)
	for _, c := range b {
		value = value<<8 | uint64(c)
	}
	if !isSigned {
		return vm.Number(value)
	}
	if unused := 64 - 8*len(b); unused > 0 && len(b) > 0 {
		return vm.Number(int64(value<<unused) >> unused)
	}
	return vm.Number(int64(value))
}

func (m *Machine) structUnpack(L *vm.Stack) int {
	f := m.newStructFormat(L)
	data := argSubject(L, 2)
	start := optionalInteger(L, 3, 1)
	if start <= 0 {
		argumentError(L, 3, "offset must be 1 or greater")
	}
	position := int(min(start-1, math.MaxInt32))
	results := 0
	need := func(size int) {
		if size > len(data) || position > len(data)-size {
			argumentError(L, 2, "data string too short")
		}
	}
	for f.rest != "" {
		option, size, skipped := f.next(position)
		position += skipped
		need(size)
		if results == maxUnpack {
			fail(L, "too many results")
		}
		switch option {
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			L.Push(f.integer(data[position:position+size], isLower(option)))
		case 'f':
			L.Push(vm.Number(fromBits32(f.order().Uint32([]byte(data[position : position+4])))))
		case 'd':
			L.Push(vm.Number(fromBits(f.order().Uint64([]byte(data[position : position+8])))))
		case 'c':
			if size == 0 { // the previous value is the length
				length, ok := asNumber(L, L.Last())
				if results == 0 || !ok {
					fail(L, "format 'c0' needs a previous size")
				}
				L.Pop()
				results--
				if length < 0 || length > float64(len(data)) {
					length = float64(len(data)) + 1
				}
				size = int(length)
				need(size)
			}
			m.pushSubstring(L, data[position:position+size])
		case 's':
			end := strings.IndexByte(data[position:], 0)
			if end < 0 {
				L.Meter.ChargeString(L.Get(2))
				fail(L, "unfinished string in data")
			}
			m.pushSubstring(L, data[position:position+end])
			size = end + 1
		default:
			position += size
			continue
		}
		results++
		position += size
	}
	L.Push(vm.Number(position + 1))
	return results + 1
}

func (m *Machine) structSize(L *vm.Stack) int {
	f := m.newStructFormat(L)
	position := 0
	for f.rest != "" {
		option, size, skipped := f.next(position)
		if option == 's' {
			argumentError(L, 1, "option 's' has no fixed size")
		}
		if option == 'c' && size == 0 {
			argumentError(L, 1, "option 'c0' has no fixed size")
		}
		position += skipped + size
	}
	L.Push(vm.Number(position))
	return 1
}
