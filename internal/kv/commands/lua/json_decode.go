package lua

import (
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// jsonReader decodes JSON as cjson does.
type jsonReader struct {
	m     *Machine
	L     *vm.Stack
	s     string
	i     int // offset of the next token
	depth int
}

// jsonToken is a lexical token. An error token has kind 0 and its message in value.
type jsonToken struct {
	kind   byte // one of {}[],: or ' for a string, 1 for a number, t, f, n, or e at the end
	offset int
	value  string
	f      float64
}

var jsonKinds = map[byte]string{
	'{': "T_OBJ_BEGIN", '}': "T_OBJ_END", '[': "T_ARR_BEGIN", ']': "T_ARR_END", ',': "T_COMMA", ':': "T_COLON",
	'\'': "T_STRING", '1': "T_NUMBER", 't': "T_BOOLEAN", 'f': "T_BOOLEAN", 'n': "T_NULL", 'e': "T_END",
}

func (m *Machine) jsonDecode(L *vm.Stack) int {
	if L.Top() != 1 {
		argumentError(L, 1, "expected 1 argument")
	}
	s := argSubject(L, 1)
	if len(s) >= 2 && (s[0] == 0 || s[1] == 0) {
		fail(L, "JSON parser does not support UTF-16 or UTF-32")
	}
	m.chargeBytes(L, len(s))
	r := jsonReader{m: m, L: L, s: s}
	v := r.value(r.next())
	if t := r.next(); t.kind != 'e' {
		r.syntaxError("the end", t)
	}
	L.Push(v)
	return 1
}

func (r *jsonReader) syntaxError(expected string, t jsonToken) {
	found := t.value
	if t.kind != 0 {
		found = jsonKinds[t.kind]
	}
	fail(r.L, "Expected %s but found %s at character %d", expected, found, t.offset+1)
}

func (r *jsonReader) next() jsonToken {
	r.m.chargeSteps(r.L, 4)
	for r.i < len(r.s) && strings.IndexByte(" \t\n\r", r.s[r.i]) >= 0 {
		r.i++
	}
	t := jsonToken{offset: r.i}
	if r.i >= len(r.s) || r.s[r.i] == 0 {
		t.kind = 'e'
		return t
	}
	c, rest := r.s[r.i], r.s[r.i:]
	switch {
	case strings.IndexByte("{}[],:", c) >= 0:
		t.kind = c
		r.i++
	case c == '"':
		return r.text(t)
	case c == '-' || isDigit(c):
		if !r.m.json.decodeInvalid && isNonJSONNumber(rest) {
			t.value = "invalid number"
			return t
		}
		return r.number(t)
	case strings.HasPrefix(rest, "true"), strings.HasPrefix(rest, "null"):
		t.kind = c
		r.i += 4
	case strings.HasPrefix(rest, "false"):
		t.kind = c
		r.i += 5
	case r.m.json.decodeInvalid && strings.IndexByte("+iInN", c) >= 0 && isNonJSONNumber(rest):
		return r.number(t)
	default:
		t.value = "invalid token"
	}
	return t
}

// isNonJSONNumber reports whether s starts with a number that strtod accepts but JSON does not.
func isNonJSONNumber(s string) bool {
	if s[0] == '+' {
		return true
	}
	s = strings.TrimPrefix(s, "-")
	if strings.HasPrefix(s, "0") {
		return len(s) > 1 && (s[1]|0x20 == 'x' || isDigit(s[1]))
	}
	_, n := scanInfOrNaN(s)
	return n > 0
}

func (r *jsonReader) number(t jsonToken) jsonToken {
	f, n := scanNumber(r.s[r.i:])
	if n == 0 {
		t.value = "invalid number"
		return t
	}
	r.i += n
	t.kind, t.f = '1', f
	return t
}

func (r *jsonReader) text(t jsonToken) jsonToken {
	r.i++
	if end := strings.IndexAny(r.s[r.i:], "\"\\\x00"); end >= 0 && r.s[r.i+end] == '"' { // no escapes
		t.kind, t.value = '\'', strings.Clone(r.s[r.i:r.i+end])
		r.i += end + 1
		return t
	}
	var out []byte
	for {
		if r.i >= len(r.s) || r.s[r.i] == 0 {
			return jsonToken{offset: r.i, value: "unexpected end of string"}
		}
		c := r.s[r.i]
		if c == '"' {
			r.i++
			t.kind, t.value = '\'', string(out)
			return t
		}
		if c != '\\' {
			out = append(out, c)
			r.i++
			continue
		}
		if r.i+1 < len(r.s) && r.s[r.i+1] == 'u' {
			code, n := unicodeEscape(r.s[r.i:])
			if n == 0 {
				return jsonToken{offset: r.i, value: "invalid unicode escape code"}
			}
			out = utf8.AppendRune(out, code)
			r.i += n
			continue
		}
		known := -1
		if r.i+1 < len(r.s) {
			known = strings.IndexByte(`"\/btnfr`, r.s[r.i+1])
		}
		if known < 0 {
			return jsonToken{offset: r.i, value: "invalid escape code"}
		}
		out = append(out, "\"\\/\b\t\n\f\r"[known])
		r.i += 2
	}
}

// unicodeEscape decodes a \uXXXX escape or a surrogate pair. length is 0 if the escape is invalid.
func unicodeEscape(s string) (code rune, length int) {
	unit := func(s string) int {
		if len(s) < 6 || s[0] != '\\' || s[1] != 'u' {
			return -1
		}
		n, err := strconv.ParseUint(s[2:6], 16, 16)
		if err != nil {
			return -1
		}
		return int(n)
	}
	first := unit(s)
	if first < 0 || first&0xFC00 == 0xDC00 {
		return 0, 0
	}
	if first&0xFC00 != 0xD800 {
		return rune(first), 6
	}
	second := unit(s[6:])
	if second&0xFC00 != 0xDC00 || second < 0 {
		return 0, 0
	}
	return rune((first&0x3FF)<<10+second&0x3FF) + 0x10000, 12
}

func (r *jsonReader) value(t jsonToken) vm.Value {
	switch t.kind {
	case '\'':
		return vm.String(t.value)
	case '1':
		return vm.Number(t.f)
	case 't', 'f':
		return vm.Bool(t.kind == 't')
	case 'n':
		return r.m.null
	case '{':
		return r.object()
	case '[':
		return r.list()
	}
	r.syntaxError("value", t)
	return vm.Nil
}

func (r *jsonReader) descend() {
	r.m.chargeSteps(r.L, tableSteps)
	if r.depth++; r.depth > min(r.m.json.decodeDepth, maxJSONDepth) {
		fail(r.L, "Found too many nested data structures (%d) at character %d", r.depth, r.i)
	}
}

func (r *jsonReader) object() vm.Value {
	r.descend()
	defer func() { r.depth-- }()
	t := r.next()
	if t.kind == '}' {
		return vm.NewTable(0, 0).Value()
	}
	object := vm.NewTable(0, 0)
	r.m.beginTable(object)
	defer r.m.endTable()
	for {
		if t.kind != '\'' {
			r.syntaxError("object key string", t)
		}
		key := t.value
		if t = r.next(); t.kind != ':' {
			r.syntaxError("colon", t)
		}
		object.SetField(key, r.value(r.next()))
		switch t = r.next(); t.kind {
		case '}':
			return object.Value()
		case ',':
			t = r.next()
		default:
			r.syntaxError("comma or object end", t)
		}
	}
}

func (r *jsonReader) list() vm.Value {
	r.descend()
	defer func() { r.depth-- }()
	list := vm.NewTable(0, 0)
	r.m.beginTable(list)
	defer r.m.endTable()
	if r.m.json.markArrays {
		list.Metatable = r.m.jsonArray
	}
	t := r.next()
	if t.kind == ']' {
		return list.Value()
	}
	for i := 1; ; i++ {
		r.m.store(r.L, list, vm.Number(i), r.value(t))
		switch t = r.next(); t.kind {
		case ']':
			return list.Value()
		case ',':
			t = r.next()
		default:
			r.syntaxError("comma or array end", t)
		}
	}
}
