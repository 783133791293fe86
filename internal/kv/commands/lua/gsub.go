package lua

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

func (m *Machine) stringGsub(L *vm.Stack) int {
	s, p := argSubject(L, 1), argString(L, 2)
	replacement := L.Get(3)
	limit := optionalInt(L, 4, len(s)+1)
	template, isText := asString(replacement)
	if !isText && replacement.Type() != vm.TypeFunction && replacement.Type() != vm.TypeTable {
		argumentError(L, 3, "string/function/table expected")
	}
	L.Meter.ChargeString(replacement)
	captures := strings.Count(template, "%") // at most
	t := newMatcher(m, L, s, p)
	first, anchored := 0, t.at(0) == '^'
	if anchored {
		first = 1
	}
	out := make([]byte, 0, 128) // on the stack
	count, start, grown := 0, 0, 0
	for count < limit {
		end := t.find(start, first)
		if end >= 0 {
			count++
			before := len(out)
			if isText {
				t.charge(captures)
				m.expectOutput(L, captures*(end-start))
				out = t.expand(out, template, start, end)
			} else {
				out = t.appendReplacement(out, replacement, start, end)
			}
			m.chargeBuffer(L, len(out)-before)
			grown += len(out) - before
		}
		switch {
		case end > start:
			start = end
		case start < len(s):
			out = append(out, s[start])
			start++
		default:
			limit = 0
		}
		if anchored {
			break
		}
	}
	out = append(out, s[start:]...)
	m.meter.buffers -= int64(grown)
	m.pushBytes(L, out)
	L.Push(vm.Number(count))
	return 2
}

// expand appends template to out, replacing %1 to %9 with captures and %0 with the whole match.
func (m *matcher) expand(out []byte, template string, start, end int) []byte {
	for {
		i := strings.IndexByte(template, escape)
		if i < 0 {
			return append(out, template...)
		}
		out = append(out, template[:i]...)
		if i+1 >= len(template) {
			return append(out, 0) // the C code copies the terminating NUL
		}
		c := template[i+1]
		template = template[i+2:]
		switch {
		case !isDigit(c):
			out = append(out, c)
		case c == '0':
			out = append(out, m.s[start:end]...)
		default:
			m.pushCapture(int(c)-'1', start, end)
			text, _ := asString(m.L.Pop())
			out = append(out, text...)
		}
	}
}

// appendReplacement appends the value that a replacement function or table yields for a match.
func (m *matcher) appendReplacement(out []byte, replacement vm.Value, start, end int) []byte {
	L := m.L
	if replacement.Type() == vm.TypeFunction {
		L.Push(replacement)
		L.Call(m.pushCaptures(start, end, true), 1)
	} else {
		m.pushCapture(0, start, end)
		L.Push(L.Index(replacement, L.Pop()))
	}
	v := L.Pop()
	if !v.IsTrue() {
		return append(out, m.s[start:end]...)
	}
	text, ok := asString(v)
	if !ok {
		fail(L, "invalid replacement value (a %s)", v.Type())
	}
	return append(out, text...)
}
