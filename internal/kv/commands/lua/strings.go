package lua

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

func (m *Machine) stringLibrary() []libraryFunc {
	return []libraryFunc{
		{"byte", m.stringByte},
		{"char", m.stringChar},
		{"dump", stringDump},
		{"find", m.stringFind},
		{"format", m.stringFormat},
		{"gfind", m.stringGmatch},
		{"gmatch", m.stringGmatch},
		{"gsub", m.stringGsub},
		{"len", stringLen},
		{"lower", m.mapBytes(func(c byte) byte {
			if isUpper(c) {
				c |= 0x20
			}
			return c
		})},
		{"match", m.stringMatch},
		{"rep", m.stringRep},
		{"reverse", m.stringReverse},
		{"sub", m.stringSub},
		{"upper", m.mapBytes(func(c byte) byte {
			if isLower(c) {
				c &^= 0x20
			}
			return c
		})},
	}
}

// fromEnd resolves a negative position, where -1 is the last character.
func fromEnd(i int64, length int) int64 {
	if i < 0 {
		i += int64(length) + 1
	}
	return max(i, 0)
}

func (m *Machine) stringByte(L *vm.Stack) int {
	s := argSubject(L, 1)
	from := fromEnd(optionalInteger(L, 2, 1), len(s))
	to := min(fromEnd(optionalInteger(L, 3, from), len(s)), int64(len(s)))
	from = max(from, 1)
	if from > to {
		return 0
	}
	if to-from >= maxUnpack {
		fail(L, "string slice too long")
	}
	L.Meter.Charge(int(to-from) / 8)
	for _, c := range []byte(s[from-1 : to]) {
		L.Push(vm.Number(c))
	}
	return int(to - from + 1)
}

func (m *Machine) stringChar(L *vm.Stack) int {
	text := make([]byte, L.Top())
	for i := range text {
		c := argInt(L, i+1)
		if c < 0 || c > 255 {
			argumentError(L, i+1, "invalid value")
		}
		text[i] = byte(c)
	}
	m.pushBytes(L, text)
	return 1
}

// stringDump returns a placeholder that cannot be loaded. Redis does not load bytecode either.
func stringDump(L *vm.Stack) int {
	if argFunction(L, 1).Go != nil {
		fail(L, "unable to dump given function")
	}
	L.Push(vm.String(bytecodeSignature))
	return 1
}

func stringLen(L *vm.Stack) int {
	L.Push(vm.Number(len(argSubject(L, 1))))
	return 1
}

// mapBytes returns a function that applies change to each byte of a string. Case conversion is ASCII-only.
func (m *Machine) mapBytes(change func(byte) byte) vm.GoFunction {
	return func(L *vm.Stack) int {
		s := argSubject(L, 1)
		m.chargeBytes(L, len(s))
		text := []byte(s)
		for i, c := range text {
			text[i] = change(c)
		}
		L.Push(vm.String(string(text)))
		return 1
	}
}

func (m *Machine) stringRep(L *vm.Stack) int {
	s, n := argSubject(L, 1), max(argInt(L, 2), 0)
	if len(s) == 0 {
		n = 0
	}
	m.chargeBytes(L, len(s)*n)
	L.Push(vm.String(strings.Repeat(s, n)))
	return 1
}

func (m *Machine) stringReverse(L *vm.Stack) int {
	s := argSubject(L, 1)
	m.chargeBytes(L, len(s))
	text := make([]byte, len(s))
	for i := range text {
		text[i] = s[len(s)-1-i]
	}
	L.Push(vm.String(string(text)))
	return 1
}

func (m *Machine) stringSub(L *vm.Stack) int {
	s := argSubject(L, 1)
	from := max(fromEnd(argInteger(L, 2), len(s)), 1)
	to := min(fromEnd(optionalInteger(L, 3, -1), len(s)), int64(len(s)))
	if from > to {
		L.Push(vm.String(""))
		return 1
	}
	m.pushSubstring(L, s[from-1:to])
	return 1
}

// pushSubstring pushes a copy of part, so that the original string is not retained.
func (m *Machine) pushSubstring(L *vm.Stack, part string) {
	m.chargeBytes(L, len(part))
	L.Push(vm.String(strings.Clone(part)))
}

func (m *Machine) stringFind(L *vm.Stack) int { return m.search(L, true) }

func (m *Machine) stringMatch(L *vm.Stack) int { return m.search(L, false) }

func (m *Machine) search(L *vm.Stack, isFind bool) int {
	s, p := argSubject(L, 1), argString(L, 2)
	start := int(min(max(fromEnd(optionalInteger(L, 3, 1), len(s))-1, 0), int64(len(s))))
	special, _, _ := strings.Cut(p, "\x00")
	if isFind && (L.Get(4).IsTrue() || !strings.ContainsAny(special, "^$*+?.([%-")) {
		i := strings.Index(s[start:], p)
		searched := len(s) - start
		if i >= 0 && m.env.CountsAll {
			searched = i
		}
		m.chargeSteps(L, searched/64)
		if i < 0 {
			L.Push(vm.Nil)
			return 1
		}
		L.Push(vm.Number(start + i + 1))
		L.Push(vm.Number(start + i + len(p)))
		return 2
	}
	t := newMatcher(m, L, s, p)
	first, anchored := 0, t.at(0) == '^'
	if anchored {
		first = 1
	}
	for ; start <= len(s); start++ {
		if end := t.find(start, first); end >= 0 {
			if !isFind {
				return t.pushCaptures(start, end, true)
			}
			L.Push(vm.Number(start + 1))
			L.Push(vm.Number(end))
			return 2 + t.pushCaptures(start, end, false)
		}
		if anchored {
			break
		}
	}
	L.Push(vm.Nil)
	return 1
}

// pushCaptures pushes all captures and returns their number. If there are none and whole is set, it pushes the whole
// match.
func (m *matcher) pushCaptures(start, end int, whole bool) int {
	n := m.level
	if n == 0 && whole {
		n = 1
	}
	for i := range n {
		m.pushCapture(i, start, end)
	}
	return n
}

func (m *matcher) pushCapture(i, start, end int) {
	switch {
	case i >= m.level && i == 0:
		m.m.pushSubstring(m.L, m.s[start:end])
	case i >= m.level:
		fail(m.L, "invalid capture index")
	case m.captures[i].length == openCapture:
		fail(m.L, "unfinished capture")
	case m.captures[i].length == positionCapture:
		m.L.Push(vm.Number(m.captures[i].start + 1))
	default:
		m.m.pushSubstring(m.L, m.captured(i))
	}
}

func (m *Machine) stringGmatch(L *vm.Stack) int {
	subject, pattern := vm.NewUpvalue(vm.String(argSubject(L, 1))), vm.NewUpvalue(vm.String(argString(L, 2)))
	start := 0
	iterator := L.NewFunction(func(L *vm.Stack) int {
		s, _ := subject.Get().Text()
		p, _ := pattern.Get().Text()
		L.Meter.ChargeString(pattern.Get())
		t := newMatcher(m, L, s, p)
		for ; start <= len(s); start++ {
			if end := t.find(start, 0); end >= 0 {
				from := start
				if start = end; end == from {
					start++
				}
				return t.pushCaptures(from, end, true)
			}
		}
		return 0
	})
	if m.env.CountsAll {
		iterator.Upvalues = []*vm.Upvalue{subject, pattern} // so that heapWalker reaches them
	}
	L.Push(iterator.Value())
	return 1
}
