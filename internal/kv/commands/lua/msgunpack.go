package lua

import (
	"encoding/binary"
	"math"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// maxUnpackDepth keeps nested values from exhausting the stack.
const maxUnpackDepth = 4000

// maxReserved limits the room that a table gets for the length that the input claims.
const maxReserved = 16

// unpackValues decodes values from argument 1. If a limit or offset is given, the first result is the offset of the
// next value, or -1 at the end of the input.
func (m *Machine) unpackValues(L *vm.Stack, limit, offset int64) int {
	s := argSubject(L, 1)
	all := limit == 0 && offset == 0
	switch {
	case offset < 0 || limit < 0:
		fail(L, "Invalid request to unpack with offset of %d and limit of %d.", offset, len(s))
	case offset > int64(len(s)):
		fail(L, "Start offset %d greater than input length %d.", offset, len(s))
	case all:
		limit = math.MaxInt32
	}
	u := unpacker{m: m, L: L, s: s[offset:]}
	var values []vm.Value
	for len(u.s) > 0 && int64(len(values)) < limit {
		if len(values) == maxUnpack {
			fail(L, "too many return values at once; use unpack_one or unpack_limit instead.")
		}
		values = append(values, u.value())
	}
	n := len(values)
	if !all {
		next := len(s) - len(u.s)
		if len(u.s) == 0 {
			next = -1
		}
		L.Push(vm.Number(next))
		n++
	}
	for _, v := range values {
		L.Push(v)
	}
	return n
}

type unpacker struct {
	m     *Machine
	L     *vm.Stack
	s     string // remaining input
	depth int
}

// bytes consumes n bytes, raising an error if the input is too short.
func (u *unpacker) bytes(n int) string {
	if n > len(u.s) {
		fail(u.L, "Missing bytes in input.")
	}
	part := u.s[:n]
	u.s = u.s[n:]
	return part
}

// unsigned reads a number of 1, 2, 4 or 8 bytes.
func (u *unpacker) unsigned(size int) uint64 {
	var buf [8]byte
	copy(buf[8-size:], u.bytes(size))
	return binary.BigEndian.Uint64(buf[:])
}

func (u *unpacker) signed(size int) vm.Value {
	unused := 64 - 8*size
	return vm.Number(int64(u.unsigned(size)<<unused) >> unused)
}

func (u *unpacker) value() vm.Value {
	u.m.chargeSteps(u.L, 4)
	switch b := u.bytes(1)[0]; {
	case b < 0x80:
		return vm.Number(b)
	case b < 0x90:
		return u.object(int(b & 15))
	case b < 0xa0:
		return u.list(int(b & 15))
	case b < 0xc0:
		return u.text(int(b & 31))
	case b == 0xc0:
		return vm.Nil
	case b == 0xc2 || b == 0xc3:
		return vm.Bool(b == 0xc3)
	case b == 0xca:
		return vm.Number(fromBits32(uint32(u.unsigned(4))))
	case b == 0xcb:
		return vm.Number(fromBits(u.unsigned(8)))
	case b >= 0xcc && b <= 0xcf:
		return vm.Number(u.unsigned(1 << (b - 0xcc)))
	case b >= 0xd0 && b <= 0xd3:
		return u.signed(1 << (b - 0xd0))
	case b >= 0xd9 && b <= 0xdb:
		return u.text(int(u.unsigned(1 << (b - 0xd9))))
	case b == 0xdc || b == 0xdd:
		return u.list(int(u.unsigned(2 << (b - 0xdc))))
	case b == 0xde || b == 0xdf:
		return u.object(int(u.unsigned(2 << (b - 0xde))))
	case b >= 0xe0:
		return vm.Number(int8(b))
	}
	fail(u.L, "Bad data format in input.")
	return vm.Nil
}

func (u *unpacker) text(n int) vm.Value {
	part := u.bytes(n)
	u.m.chargeBytes(u.L, n)
	return vm.String(strings.Clone(part)) // copy, so that the input is not retained
}

func (u *unpacker) descend() {
	u.m.chargeSteps(u.L, tableSteps)
	if u.depth++; u.depth > maxUnpackDepth {
		fail(u.L, "too many nested values in input")
	}
}

func (u *unpacker) list(n int) vm.Value {
	u.descend()
	t := vm.NewTable(min(n, maxReserved), 0)
	u.m.beginTable(t)
	defer u.m.endTable()
	for i := 1; i <= n; i++ {
		u.m.store(u.L, t, vm.Number(i), u.value())
	}
	u.depth--
	return t.Value()
}

func (u *unpacker) object(n int) vm.Value {
	u.descend()
	t := vm.NewTable(0, min(n, maxReserved))
	u.m.beginTable(t)
	defer u.m.endTable()
	for range n {
		key := u.value()
		u.m.store(u.L, t, key, u.value())
	}
	u.depth--
	return t.Value()
}
