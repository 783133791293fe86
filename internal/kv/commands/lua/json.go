package lua

import (
	"math"

	vm "github.com/yuin/gopher-lua"
)

// jsonSettings holds the cjson options. In Redis they last until the server exits; here they last for one run.
type jsonSettings struct {
	sparseConvert bool
	sparseRatio   int
	sparseSafe    int
	encodeDepth   int
	decodeDepth   int
	encodeInvalid int // for NaN and infinity: 0 fails, 1 writes them as they are, 2 writes null
	decodeInvalid bool
	keepBuffer    bool
	markArrays    bool // decoded arrays get a metatable, so that empty ones are encoded as arrays again
	precision     int
}

const maxJSONDepth = 1000

var defaultJSON = jsonSettings{
	sparseRatio: 2, sparseSafe: 10, encodeDepth: maxJSONDepth, decodeDepth: maxJSONDepth,
	decodeInvalid: true, keepBuffer: true, precision: 14,
}

func (m *Machine) jsonLibrary() []libraryFunc {
	return []libraryFunc{
		{"encode", m.jsonEncode},
		{"decode", m.jsonDecode},
		{"encode_sparse_array", func(L *vm.LState) int {
			checkMaxArgs(L, 3)
			setBool(L, 1, &m.json.sparseConvert)
			setNumber(L, 2, &m.json.sparseRatio, 0, math.MaxInt32)
			setNumber(L, 3, &m.json.sparseSafe, 0, math.MaxInt32)
			return 3
		}},
		{"encode_max_depth", m.jsonDepth(func(s *jsonSettings) *int { return &s.encodeDepth })},
		{"decode_max_depth", m.jsonDepth(func(s *jsonSettings) *int { return &s.decodeDepth })},
		{"encode_number_precision", func(L *vm.LState) int {
			checkMaxArgs(L, 1)
			return setNumber(L, 1, &m.json.precision, 1, 14)
		}},
		{"encode_keep_buffer", func(L *vm.LState) int {
			checkMaxArgs(L, 1)
			return setBool(L, 1, &m.json.keepBuffer)
		}},
		{"encode_invalid_numbers", m.jsonEncodeInvalid},
		{"decode_invalid_numbers", func(L *vm.LState) int {
			checkMaxArgs(L, 1)
			return setBool(L, 1, &m.json.decodeInvalid)
		}},
		{"new", m.jsonNew},
	}
}

// jsonArrayField is the field of a metatable that makes cjson.encode write a table as an array.
const jsonArrayField = "__is_cjson_array"

// jsonMarkArrays implements cjson.decode_array_with_array_mt.
func (m *Machine) jsonMarkArrays(L *vm.LState) int {
	checkMaxArgs(L, 1)
	return setBool(L, 1, &m.json.markArrays)
}

func (m *Machine) isMarkedArray(t *vm.LTable) bool {
	metatable, ok := t.Metatable.(*vm.LTable)
	return ok && m.dialect != Legacy && vm.LVAsBool(m.unwrapFrozen(metatable).RawGetString(jsonArrayField))
}

func checkMaxArgs(L *vm.LState, n int) {
	if L.GetTop() > n {
		argumentError(L, n+1, "found too many arguments")
	}
}

// jsonNew implements cjson.new. The copy shares the script's settings with the original.
func (m *Machine) jsonNew(L *vm.LState) int {
	t := L.NewTable()
	m.each(L, m.variables.RawGetString("cjson").(*vm.LTable), func(key, value vm.LValue) { t.RawSet(key, value) })
	L.Push(t)
	return 1
}

// jsonDepth returns a function that sets a nesting limit. Values above maxJSONDepth are accepted, but the effective
// limit stays at maxJSONDepth to protect the stack.
func (m *Machine) jsonDepth(of func(*jsonSettings) *int) vm.LGFunction {
	return func(L *vm.LState) int {
		checkMaxArgs(L, 1)
		return setNumber(L, 1, of(&m.json), 1, math.MaxInt32)
	}
}

func (m *Machine) jsonEncodeInvalid(L *vm.LState) int {
	checkMaxArgs(L, 1)
	switch v := L.Get(1).(type) {
	case *vm.LNilType:
	case vm.LBool:
		m.json.encodeInvalid = 0
		if v {
			m.json.encodeInvalid = 1
		}
	default:
		m.json.encodeInvalid = argOption(L, 1, "off", "on", "null")
	}
	if m.json.encodeInvalid == 2 {
		L.Push(vm.LString("null"))
	} else {
		L.Push(vm.LBool(m.json.encodeInvalid == 1))
	}
	return 1
}

func argOption(L *vm.LState, n int, options ...string) int {
	text := argString(L, n)
	for i, option := range options {
		if text == option {
			return i
		}
	}
	argumentError(L, n, "invalid option '%s'", text)
	return 0
}

// setBool updates a setting from argument n, if present, and pushes its current value.
func setBool(L *vm.LState, n int, setting *bool) int {
	switch v := L.Get(n).(type) {
	case *vm.LNilType:
	case vm.LBool:
		*setting = bool(v)
	default:
		*setting = argOption(L, n, "off", "on") == 1
	}
	L.Push(vm.LBool(*setting))
	return 1
}

func setNumber(L *vm.LState, n int, setting *int, least, most int) int {
	if !isAbsent(L, n) {
		value := argInt(L, n)
		if value < least || value > most {
			argumentError(L, 1, "expected integer between %d and %d", least, most)
		}
		*setting = value
	}
	L.Push(vm.LNumber(*setting))
	return 1
}
