package lua

import (
	"math"

	vm "github.com/yuin/gopher-lua"
)

// jsonWriter encodes a value as JSON as cjson does.
type jsonWriter struct {
	m       *Machine
	L       *vm.LState
	out     []byte
	counted int
}

func (m *Machine) jsonEncode(L *vm.LState) int {
	if L.GetTop() != 1 {
		argumentError(L, 1, "expected 1 argument")
	}
	w := jsonWriter{m: m, L: L}
	w.value(L.Get(1), 0)
	m.meter.buffers -= int64(w.counted)
	m.pushBytes(L, w.out)
	return 1
}

func (w *jsonWriter) encodeError(v vm.LValue, reason string) {
	fail(w.L, "Cannot serialise %s: %s", v.Type(), reason)
}

func (w *jsonWriter) value(v vm.LValue, depth int) {
	w.m.chargeSteps(w.L, 1)
	if len(w.out)-w.counted > 1<<16 { // charge for the output in batches
		w.m.chargeBuffer(w.L, len(w.out)-w.counted)
		w.counted = len(w.out)
	}
	switch v := v.(type) {
	case vm.LString:
		w.text(string(v))
	case vm.LNumber:
		w.number(v)
	case vm.LBool, *vm.LNilType:
		if v == vm.LNil {
			w.out = append(w.out, "null"...)
		} else {
			w.out = append(w.out, v.String()...)
		}
	case *vm.LTable:
		w.table(w.m.unwrapFrozen(v), depth+1)
	default:
		if v != vm.LValue(w.m.null) {
			w.encodeError(v, "type not supported")
		}
		w.out = append(w.out, "null"...)
	}
}

func (w *jsonWriter) table(t *vm.LTable, depth int) {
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
			w.value(t.RawGet(vm.LNumber(i)), depth)
		}
		w.out = append(w.out, ']')
		return
	}
	w.out = append(w.out, '{')
	first := true
	w.m.each(w.L, t, func(key, value vm.LValue) {
		if !first {
			w.out = append(w.out, ',')
		}
		first = false
		switch key := key.(type) {
		case vm.LString:
			w.text(string(key))
		case vm.LNumber:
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
func (w *jsonWriter) listLength(t *vm.LTable) int {
	largest, count := 0.0, 0
	for key, _ := w.m.next(w.L, t, vm.LNil); key != vm.LNil; key, _ = w.m.next(w.L, t, key) {
		k, ok := key.(vm.LNumber)
		if !ok || k < 1 || math.Floor(float64(k)) != float64(k) {
			return 0
		}
		largest = math.Max(largest, float64(k))
		count++
	}
	s := &w.m.json
	if s.sparseRatio > 0 && largest > float64(count)*float64(s.sparseRatio) && largest > float64(s.sparseSafe) {
		if !s.sparseConvert {
			w.encodeError(t, "excessively sparse array")
		}
		return 0
	}
	return int(largest)
}

func (w *jsonWriter) number(n vm.LNumber) {
	f := float64(n)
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
		w.out = append(w.out, s[from:i]...)
		if from = i + 1; short != 0 {
			w.out = append(w.out, '\\', short)
		} else {
			w.out = append(w.out, '\\', 'u', '0', '0', hexDigits[s[i]>>4], hexDigits[s[i]&15])
		}
	}
	w.out = append(append(w.out, s[from:]...), '"')
}
