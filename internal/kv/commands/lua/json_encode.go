package lua

import (
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// jsonWriter encodes a value as JSON as cjson does.
type jsonWriter struct {
	m       *Machine
	L       *vm.Stack
	out     []byte
	counted int
}

func (m *Machine) jsonEncode(L *vm.Stack) int {
	if L.Top() != 1 {
		argumentError(L, 1, "expected 1 argument")
	}
	w := jsonWriter{m: m, L: L}
	w.value(L.Get(1), 0)
	m.meter.buffers -= int64(w.counted)
	m.pushBytes(L, w.out)
	return 1
}

func (w *jsonWriter) encodeError(v vm.Value, reason string) {
	fail(w.L, "Cannot serialise %s: %s", v.Type(), reason)
}

// chargeOutput charges for the output in batches.
func (w *jsonWriter) chargeOutput() {
	if len(w.out)-w.counted > 1<<16 {
		w.m.chargeBuffer(w.L, len(w.out)-w.counted)
		w.counted = len(w.out)
	}
}

func (w *jsonWriter) value(v vm.Value, depth int) {
	w.m.chargeSteps(w.L, 1)
	w.chargeOutput()
	switch v.Type() {
	case vm.TypeString:
		text, _ := v.Text()
		w.text(text)
	case vm.TypeNumber:
		w.number(v)
	case vm.TypeBoolean:
		w.out = strconv.AppendBool(w.out, v.IsTrue())
	case vm.TypeTable:
		t, _ := v.Table()
		w.table(w.m.unwrapFrozen(t), depth+1)
	case vm.TypeNil, vm.TypeUserdata: // cjson.null is the only userdata
		w.out = append(w.out, "null"...)
	default:
		w.encodeError(v, "type not supported")
	}
}

func (w *jsonWriter) table(t *vm.Table, depth int) {
	if depth > min(w.m.json.encodeDepth, maxJSONDepth) {
		fail(w.L, "Cannot serialise, excessive nesting (%d)", depth)
	}
	n, isArray := w.m.length(t), w.m.isMarkedArray(t)
	if !isArray {
		n = w.listLength(t)
	}
	if isArray || n > 0 {
		w.out = append(w.out, '[')
		for i := 1; i <= n; i++ {
			if i > 1 {
				w.out = append(w.out, ',')
			}
			w.value(t.Get(vm.Number(i)), depth)
		}
		w.out = append(w.out, ']')
		return
	}
	w.out = append(w.out, '{')
	first := true
	w.m.each(w.L, t, func(key, value vm.Value) {
		if !first {
			w.out = append(w.out, ',')
		}
		first = false
		switch key.Type() {
		case vm.TypeString:
			text, _ := key.Text()
			w.text(text)
		case vm.TypeNumber:
			w.out = append(w.out, '"')
			w.number(key)
			w.out = append(w.out, '"')
		default:
			w.encodeError(key, "table key must be a number or string")
		}
		w.out = append(w.out, ':')
		w.value(value, depth)
	})
	w.out = append(w.out, '}')
}

// listLength returns the largest key of t, or 0 if t must be encoded as an object.
func (w *jsonWriter) listLength(t *vm.Table) int {
	largest, count := 0.0, 0
	for key, _ := w.m.next(w.L, t, vm.Nil); !key.IsNil(); key, _ = w.m.next(w.L, t, key) {
		w.L.Meter.Charge(1)
		k, ok := key.Number()
		if !ok || k < 1 || math.Floor(k) != k {
			return 0
		}
		largest = math.Max(largest, k)
		count++
	}
	s := &w.m.json
	if s.sparseRatio > 0 && largest > float64(count)*float64(s.sparseRatio) && largest > float64(s.sparseSafe) {
		if !s.sparseConvert {
			w.encodeError(t.Value(), "excessively sparse array")
		}
		return 0
	}
	return int(largest)
}

func (w *jsonWriter) number(n vm.Value) {
	f, _ := n.Number()
	if math.IsInf(f, 0) || math.IsNaN(f) {
		switch w.m.json.encodeInvalid {
		case 0:
			w.encodeError(n, "must not be NaN or Inf")
		case 2:
			w.out = append(w.out, "null"...)
			return
		}
		if math.IsNaN(f) {
			w.out = append(w.out, "nan"...)
			return
		}
	}
	if w.m.json.precision == 14 {
		w.out = appendNumber(w.out, f)
	} else {
		w.out = appendPrecise(w.out, f, w.m.json.precision)
	}
}

const hexDigits = "0123456789abcdef"

func (w *jsonWriter) text(s string) {
	w.m.chargeSteps(w.L, len(s)/64)
	w.out = append(w.out, '"')
	from := 0
	for i := 0; i < len(s); i++ {
		short := byte(0)
		switch c := s[i]; c {
		case '"', '\\', '/':
			short = c
		case '\b':
			short = 'b'
		case '\t':
			short = 't'
		case '\n':
			short = 'n'
		case '\f':
			short = 'f'
		case '\r':
			short = 'r'
		default:
			if c >= ' ' && c != 127 {
				continue
			}
		}
		if w.m.env.CountsAll { // escapes make the text up to six times as long
			w.chargeOutput()
		}
		w.out = append(w.out, s[from:i]...)
		if from = i + 1; short != 0 {
			w.out = append(w.out, '\\', short)
		} else {
			w.out = append(w.out, '\\', 'u', '0', '0', hexDigits[s[i]>>4], hexDigits[s[i]&15])
		}
	}
	w.out = append(append(w.out, s[from:]...), '"')
}
