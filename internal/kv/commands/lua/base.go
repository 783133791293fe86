package lua

import (
	"fmt"
	"math"
	"strings"

	vm "github.com/yuin/gopher-lua"
)

// maxUnpack is the maximum number of values that unpack returns.
const maxUnpack = 8000

func (m *Machine) baseLibrary() []libraryFunc {
	return []libraryFunc{
		{"assert", assert},
		{"collectgarbage", m.collectGarbage},
		{"error", raise},
		{"gcinfo", m.gcInfo},
		{"getfenv", getEnvironment},
		{"getmetatable", m.getMetatable},
		{"ipairs", m.ipairs},
		{"load", m.load},
		{"loadstring", m.loadString},
		{"next", m.nextOf},
		{"pairs", m.pairs},
		{"pcall", m.pcall},
		{"rawequal", rawEqual},
		{"rawget", m.rawGet},
		{"rawset", m.rawSet},
		{"select", selectValues},
		{"setfenv", setEnvironment},
		{"setmetatable", m.setMetatable},
		{"tonumber", toNumber},
		{"tostring", m.toString},
		{"type", typeOf},
		{"unpack", m.unpack},
		{"xpcall", m.xpcall},
	}
}

func assert(L *vm.LState) int {
	if vm.LVIsFalse(argAny(L, 1)) {
		fail(L, "%s", optionalString(L, 2, "assertion failed!"))
	}
	return L.GetTop()
}

func (m *Machine) collectGarbage(L *vm.LState) int {
	option := optionalString(L, 1, "collect")
	switch option {
	case "count":
		return m.gcInfo(L)
	case "step":
		L.Push(vm.LFalse)
	case "collect", "stop", "restart", "setpause", "setstepmul":
		L.Push(vm.LNumber(0))
	default:
		argumentError(L, 1, "invalid option '%s'", option)
	}
	return 1
}

// gcInfo returns the script's memory usage in KiB.
func (m *Machine) gcInfo(L *vm.LState) int {
	held, steps := m.measureMemory()
	m.chargeSteps(L, int(steps))
	L.Push(vm.LNumber(held / 1024))
	return 1
}

func raise(L *vm.LState) int {
	v := L.Get(1)
	if text, ok := asString(v); ok {
		if level := optionalInt(L, 2, 1); level > 0 {
			v = vm.LString(position(L, visibleLevel(L, level)) + text)
		}
	}
	L.Error(v, 0)
	return 0
}

func typeOf(L *vm.LState) int {
	L.Push(vm.LString(argAny(L, 1).Type().String()))
	return 1
}

func rawEqual(L *vm.LState) int {
	L.Push(vm.LBool(L.RawEqual(argAny(L, 1), argAny(L, 2))))
	return 1
}

func (m *Machine) rawGet(L *vm.LState) int {
	L.Push(m.unwrapFrozen(argTable(L, 1)).RawGet(argAny(L, 2)))
	return 1
}

func (m *Machine) rawSet(L *vm.LState) int {
	t := argTable(L, 1)
	argAny(L, 2)
	argAny(L, 3)
	m.checkWritable(L, t)
	m.store(L, t, L.Get(2), L.Get(3))
	L.Push(t)
	return 1
}

func (m *Machine) getMetatable(L *vm.LState) int {
	t, ok := argAny(L, 1).(*vm.LTable)
	switch {
	case ok && t == m.globals:
		L.Push(m.metatableProxy(m.globals))
	case ok && t.Metatable != vm.LNil && m.unwrapFrozen(t) == t:
		metatable := t.Metatable.(*vm.LTable)
		if instead := metatable.RawGetString("__metatable"); instead != vm.LNil {
			L.Push(instead)
		} else {
			L.Push(metatable)
		}
	case L.Get(1).Type() == vm.LTString:
		L.Push(m.metatableProxy(m.variables.RawGetString("string")))
	default:
		L.Push(vm.LNil)
	}
	return 1
}

// metatableProxy returns a read-only stand-in for a metatable with the given __index. The Legacy dialect creates a new
// one on each call.
func (m *Machine) metatableProxy(index vm.LValue) *vm.LTable {
	if m.metatableProxies[index] == nil || m.dialect == Legacy {
		shown := m.stacks[0].CreateTable(0, 1)
		shown.RawSetString("__index", index)
		m.metatableProxies[index] = m.freeze(shown)
	}
	return m.metatableProxies[index]
}

func (m *Machine) setMetatable(L *vm.LState) int {
	t := argTable(L, 1)
	metatable := L.Get(2)
	if _, ok := metatable.(*vm.LTable); !ok && (metatable != vm.LNil || L.GetTop() < 2) {
		argumentError(L, 2, "nil or table expected")
	}
	m.checkWritable(L, t)
	if L.GetMetaField(t, "__metatable") != vm.LNil {
		fail(L, "cannot change a protected metatable")
	}
	t.Metatable = metatable
	L.Push(t)
	return 1
}

func selectValues(L *vm.LState) int {
	n := L.GetTop()
	if s, ok := L.Get(1).(vm.LString); ok && strings.HasPrefix(string(s), "#") {
		L.Push(vm.LNumber(n - 1))
		return 1
	}
	i := argInt(L, 1)
	if i < 0 {
		i = n + i
	} else if i > n {
		i = n
	}
	if i < 1 {
		argumentError(L, 1, "index out of range")
	}
	return n - i
}

func toNumber(L *vm.LState) int {
	base := optionalInt(L, 2, 10)
	if base == 10 {
		if f, ok := asNumber(argAny(L, 1)); ok {
			L.Push(vm.LNumber(f))
			return 1
		}
		L.Push(vm.LNil)
		return 1
	}
	text := argString(L, 1)
	if base < 2 || base > 36 {
		argumentError(L, 2, "base out of range")
	}
	if n, ok := parseUnsigned(text, base); ok {
		L.Push(vm.LNumber(n))
		return 1
	}
	L.Push(vm.LNil)
	return 1
}

// parseUnsigned parses an integer as strtoul does: negative values wrap around and overflow saturates.
func parseUnsigned(s string, base int) (uint64, bool) {
	s, _, _ = strings.Cut(s, "\x00")
	s = strings.TrimFunc(s, func(r rune) bool { return r < 128 && isSpace(byte(r)) })
	negative := strings.HasPrefix(s, "-")
	if negative || strings.HasPrefix(s, "+") {
		s = s[1:]
	}
	if base == 16 && isHex(s) {
		s = s[2:]
	}
	n, overflow := uint64(0), false
	for i := 0; i < len(s); i++ {
		digit := 99
		switch c := s[i]; {
		case isDigit(c):
			digit = int(c - '0')
		case isLetter(c):
			digit = int(c|0x20-'a') + 10
		}
		if digit >= base {
			return 0, false
		}
		overflow = overflow || n > (math.MaxUint64-uint64(digit))/uint64(base)
		n = n*uint64(base) + uint64(digit)
	}
	switch {
	case overflow:
		n = math.MaxUint64
	case negative:
		n = -n
	}
	return n, len(s) > 0
}

func (m *Machine) toString(L *vm.LState) int {
	v := argAny(L, 1)
	if t, ok := v.(*vm.LTable); ok {
		if f := L.GetMetaField(t, "__tostring"); f != vm.LNil {
			L.Push(f)
			L.Push(v)
			L.Call(1, 1)
			return 1
		}
	}
	L.Push(vm.LString(m.displayString(v)))
	return 1
}

// displayString formats v as tostring does, ignoring metamethods.
func (m *Machine) displayString(v vm.LValue) string {
	switch v := v.(type) {
	case vm.LString, vm.LNumber:
		text, _ := asString(v)
		return text
	case vm.LBool, *vm.LNilType:
		return v.String()
	case *vm.LUserData:
		return "userdata: (nil)"
	}
	return fmt.Sprintf("%s: 0x%012x", v.Type(), m.fakeAddress(v))
}

// fakeAddress returns the address that tostring prints for v. Addresses are assigned in order of first use, so they are
// deterministic.
func (m *Machine) fakeAddress(v vm.LValue) int {
	id, ok := m.addresses[v]
	if !ok {
		if m.addresses == nil {
			m.addresses = map[vm.LValue]int{}
		}
		id = 0x7f0000000000 + 64*len(m.addresses)
		m.addresses[v] = id
	}
	return id
}

func (m *Machine) unpack(L *vm.LState) int {
	t := m.unwrapFrozen(argTable(L, 1))
	from := optionalInt(L, 2, 1)
	to := optionalInt(L, 3, m.length(t))
	if from > to {
		return 0
	}
	n := to - from + 1
	if n > maxUnpack {
		fail(L, "too many results to unpack")
	}
	m.chargeSteps(L, n/8)
	for i := from; i <= to; i++ {
		L.Push(t.RawGet(vm.LNumber(i)))
	}
	return n
}
