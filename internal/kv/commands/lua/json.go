package lua

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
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
		{"encode_sparse_array", func(L *vm.Stack) int {
			checkMaxArgs(L, 3)
			setBool(L, 1, &m.json.sparseConvert)
			setNumber(L, 2, &m.json.sparseRatio, 0, math.MaxInt32)
			setNumber(L, 3, &m.json.sparseSafe, 0, math.MaxInt32)
			return 3
		}},
		{"encode_max_depth", m.jsonDepth(func(s *jsonSettings) *int { return &s.encodeDepth })},
		{"decode_max_depth", m.jsonDepth(func(s *jsonSettings) *int { return &s.decodeDepth })},
		{"encode_number_precision", func(L *vm.Stack) int {
			checkMaxArgs(L, 1)
			return setNumber(L, 1, &m.json.precision, 1, 14)
		}},
		{"encode_keep_buffer", func(L *vm.Stack) int {
			checkMaxArgs(L, 1)
			return setBool(L, 1, &m.json.keepBuffer)
		}},
		{"encode_invalid_numbers", m.jsonEncodeInvalid},
		{"decode_invalid_numbers", func(L *vm.Stack) int {
			checkMaxArgs(L, 1)
			return setBool(L, 1, &m.json.decodeInvalid)
		}},
		{"new", m.jsonNew},
	}
}

// jsonArrayField is the field of a metatable that makes cjson.encode write a table as an array.
const jsonArrayField = "__is_cjson_array"

// jsonMarkArrays implements cjson.decode_array_with_array_mt.
func (m *Machine) jsonMarkArrays(L *vm.Stack) int {
	checkMaxArgs(L, 1)
	return setBool(L, 1, &m.json.markArrays)
}

func (m *Machine) isMarkedArray(t *vm.Table) bool {
	return t.Metatable != nil && m.dialect != Legacy && m.unwrapFrozen(t.Metatable).Field(jsonArrayField).IsTrue()
}

func checkMaxArgs(L *vm.Stack, n int) {
	if L.Top() > n {
		argumentError(L, n+1, "found too many arguments")
	}
}

// jsonNew implements cjson.new. The copy shares the script's settings with the original.
func (m *Machine) jsonNew(L *vm.Stack) int {
	t := vm.NewTable(0, 0)
	cjson, _ := m.variables.Field("cjson").Table()
	m.each(L, cjson, t.Set)
	L.Push(t.Value())
	return 1
}

// jsonDepth returns a function that sets a nesting limit. Values above maxJSONDepth are accepted, but the effective
// limit stays at maxJSONDepth to protect the stack.
func (m *Machine) jsonDepth(of func(*jsonSettings) *int) vm.GoFunction {
	return func(L *vm.Stack) int {
		checkMaxArgs(L, 1)
		return setNumber(L, 1, of(&m.json), 1, math.MaxInt32)
	}
}

func (m *Machine) jsonEncodeInvalid(L *vm.Stack) int {
	checkMaxArgs(L, 1)
	switch L.Get(1).Type() {
	case vm.TypeNil:
	case vm.TypeBoolean:
		m.json.encodeInvalid = 0
		if L.Get(1).IsTrue() {
			m.json.encodeInvalid = 1
		}
	default:
		m.json.encodeInvalid = argOption(L, 1, "off", "on", "null")
	}
	if m.json.encodeInvalid == 2 {
		L.Push(vm.String("null"))
	} else {
		L.Push(vm.Bool(m.json.encodeInvalid == 1))
	}
	return 1
}

func argOption(L *vm.Stack, n int, options ...string) int {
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
func setBool(L *vm.Stack, n int, setting *bool) int {
	switch L.Get(n).Type() {
	case vm.TypeNil:
	case vm.TypeBoolean:
		*setting = L.Get(n).IsTrue()
	default:
		*setting = argOption(L, n, "off", "on") == 1
	}
	L.Push(vm.Bool(*setting))
	return 1
}

func setNumber(L *vm.Stack, n int, setting *int, least, most int) int {
	if !isAbsent(L, n) {
		value := argInt(L, n)
		if value < least || value > most {
			argumentError(L, 1, "expected integer between %d and %d", least, most)
		}
		*setting = value
	}
	L.Push(vm.Number(*setting))
	return 1
}
