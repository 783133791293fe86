package lua

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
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

func assert(L *vm.Stack) int {
	if !argAny(L, 1).IsTrue() {
		fail(L, "%s", optionalString(L, 2, "assertion failed!"))
	}
	return L.Top()
}

func (m *Machine) collectGarbage(L *vm.Stack) int {
	option := optionalString(L, 1, "collect")
	switch option {
	case "count":
		return m.gcInfo(L)
	case "step":
		L.Push(vm.False)
	case "collect", "stop", "restart", "setpause", "setstepmul":
		L.Push(vm.Number(0))
	default:
		argumentError(L, 1, "invalid option '%s'", option)
	}
	return 1
}

// gcInfo returns the script's memory usage in KiB.
func (m *Machine) gcInfo(L *vm.Stack) int {
	held, steps := m.measureMemory()
	m.chargeSteps(L, int(steps))
	L.Push(vm.Number(held / 1024))
	return 1
}

func raise(L *vm.Stack) int {
	v := L.Get(1)
	if text, ok := asString(v); ok {
		if level := optionalInt(L, 2, 1); level > 0 {
			L.Meter.ChargeString(v)
			v = vm.String(position(L, visibleLevel(L, level)) + text)
		}
	}
	vm.Raise(v)
	return 0
}

func typeOf(L *vm.Stack) int {
	L.Push(vm.String(argAny(L, 1).Type().String()))
	return 1
}

func rawEqual(L *vm.Stack) int {
	L.Meter.ChargeEquals(L.Get(1), L.Get(2))
	L.Push(vm.Bool(argAny(L, 1).Equals(argAny(L, 2))))
	return 1
}

func (m *Machine) rawGet(L *vm.Stack) int {
	L.Meter.ChargeString(L.Get(2))
	L.Push(m.unwrapFrozen(argTable(L, 1)).Get(argAny(L, 2)))
	return 1
}

func (m *Machine) rawSet(L *vm.Stack) int {
	t := argTable(L, 1)
	argAny(L, 2)
	argAny(L, 3)
	m.checkWritable(L, t)
	m.store(L, t, L.Get(2), L.Get(3))
	L.Push(t.Value())
	return 1
}

func (m *Machine) getMetatable(L *vm.Stack) int {
	t, ok := argAny(L, 1).Table()
	switch {
	case ok && t == m.globals:
		L.Push(m.metatableProxy(m.globals.Value()))
	case ok && t.Metatable != nil && m.unwrapFrozen(t) == t:
		instead := t.Metatable.Field("__metatable")
		if !instead.IsNil() {
			L.Push(instead)
		} else {
			L.Push(t.Metatable.Value())
		}
	case L.Get(1).Type() == vm.TypeString:
		L.Push(m.metatableProxy(m.variables.Field("string")))
	default:
		L.Push(vm.Nil)
	}
	return 1
}

// metatableProxy returns a read-only stand-in for a metatable with the given __index. The Legacy dialect creates a new
// one on each call.
func (m *Machine) metatableProxy(index vm.Value) vm.Value {
	if m.metatableProxies[index.Key()] == nil || m.dialect == Legacy {
		shown := vm.NewTable(0, 1)
		shown.SetField("__index", index)
		m.metatableProxies[index.Key()] = m.freeze(shown)
	}
	return m.metatableProxies[index.Key()].Value()
}

func (m *Machine) setMetatable(L *vm.Stack) int {
	t := argTable(L, 1)
	metatable, ok := L.Get(2).Table()
	if !ok && (!L.Get(2).IsNil() || L.Top() < 2) {
		argumentError(L, 2, "nil or table expected")
	}
	m.checkWritable(L, t)
	if !L.Metamethod(t.Value(), "__metatable").IsNil() {
		fail(L, "cannot change a protected metatable")
	}
	t.Metatable = metatable
	L.Push(t.Value())
	return 1
}

func selectValues(L *vm.Stack) int {
	n := L.Top()
	if s, ok := L.Get(1).Text(); ok && strings.HasPrefix(s, "#") {
		L.Push(vm.Number(n - 1))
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

func toNumber(L *vm.Stack) int {
	base := optionalInt(L, 2, 10)
	if base == 10 {
		if f, ok := asNumber(L, argAny(L, 1)); ok {
			L.Push(vm.Number(f))
			return 1
		}
		L.Push(vm.Nil)
		return 1
	}
	text := argString(L, 1)
	L.Meter.Charge(len(text) / parsedPerStep)
	if base < 2 || base > 36 {
		argumentError(L, 2, "base out of range")
	}
	if n, ok := parseUnsigned(text, base); ok {
		L.Push(vm.Number(n))
		return 1
	}
	L.Push(vm.Nil)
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

func (m *Machine) toString(L *vm.Stack) int {
	v := argAny(L, 1)
	f := L.Metamethod(v, "__tostring")
	if !f.IsNil() {
		L.Push(L.Apply(f, v))
		return 1
	}
	L.Push(vm.String(m.displayString(v)))
	return 1
}

// displayString formats v as tostring does, ignoring metamethods.
func (m *Machine) displayString(v vm.Value) string {
	switch v.Type() {
	case vm.TypeString, vm.TypeNumber:
		text, _ := asString(v)
		return text
	case vm.TypeNil:
		return "nil"
	case vm.TypeBoolean:
		return strconv.FormatBool(v.IsTrue())
	case vm.TypeUserdata:
		return "userdata: (nil)"
	}
	return fmt.Sprintf("%s: 0x%012x", v.Type(), m.fakeAddress(v))
}

// address is what tostring has printed for a value, which the machine therefore holds.
type address struct {
	of     vm.Value
	number int
}

// fakeAddress returns the address that tostring prints for v. Addresses are assigned in order of first use, so they are
// deterministic.
func (m *Machine) fakeAddress(v vm.Value) int {
	a, ok := m.addresses[v.Key()]
	if !ok {
		if m.addresses == nil {
			m.addresses = map[any]address{}
		}
		a = address{v, 0x7f0000000000 + 64*len(m.addresses)}
		m.addresses[v.Key()] = a
	}
	return a.number
}

func (m *Machine) unpack(L *vm.Stack) int {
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
	L.Meter.Charge(n * t.SearchSteps())
	m.chargeSteps(L, n/8)
	for i := from; i <= to; i++ {
		L.Push(t.Get(vm.Number(i)))
	}
	return n
}
