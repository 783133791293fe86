package lua

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

func (m *Machine) nextOf(L *vm.Stack) int {
	key, value := m.next(L, m.unwrapFrozen(argTable(L, 1)), L.Get(2))
	L.Push(key)
	if key.IsNil() {
		return 1
	}
	L.Push(value)
	return 2
}

func (m *Machine) pairs(L *vm.Stack) int {
	t := argTable(L, 1)
	L.Push(m.variables.Field("next"))
	L.Push(t.Value())
	L.Push(vm.Nil)
	return 3
}

func (m *Machine) ipairs(L *vm.Stack) int {
	t := argTable(L, 1)
	L.Push(m.ipairsIter.Value())
	L.Push(t.Value())
	L.Push(vm.Number(0))
	return 3
}

// ipairsNext is the iterator function that ipairs returns.
func (m *Machine) ipairsNext(L *vm.Stack) int {
	i := argInt(L, 2) + 1
	value := m.unwrapFrozen(argTable(L, 1)).Get(vm.Number(i))
	if value.IsNil() {
		return 0
	}
	L.Push(vm.Number(i))
	L.Push(value)
	return 2
}

func (m *Machine) loadString(L *vm.Stack) int {
	text := argString(L, 1)
	return m.loadText(L, text, optionalString(L, 2, text))
}

func (m *Machine) load(L *vm.Stack) int {
	reader := argFunction(L, 1)
	name := optionalString(L, 2, "=(load)")
	var text strings.Builder
	for {
		piece := L.Apply(reader.Value())
		s, ok := asString(piece)
		if !ok && !piece.IsNil() {
			fail(L, "reader function must return a string")
		}
		if s == "" {
			m.meter.buffers -= int64(text.Len())
			return m.loadText(L, text.String(), name)
		}
		m.chargeBuffer(L, len(s))
		text.WriteString(s)
	}
}

const bytecodeSignature = "\x1bLua" // returned by string.dump; cannot be loaded

func (m *Machine) loadText(L *vm.Stack, text, name string) int {
	m.chargeSteps(L, 10*len(text))
	chunk := chunkName(name)
	if strings.HasPrefix(text, bytecodeSignature[:1]) {
		L.Push(vm.Nil)
		L.Push(vm.String(chunk + ": compiled code cannot be loaded"))
		return 2
	}
	main, _, err := m.dialect.compile(text, chunk)
	if err != nil {
		L.Push(vm.Nil)
		L.Push(vm.String(err.Error()))
		return 2
	}
	L.Push(m.function(L, main))
	return 1
}

// chunkName returns the name of a loaded chunk in error messages: its explicit name, or else its first line.
func chunkName(name string) string {
	if strings.HasPrefix(name, "=") || strings.HasPrefix(name, "@") {
		return strings.Clone(name[1:min(len(name), 60)])
	}
	const shown = 60 - len(`[string "..."]`) - 1
	line, _, more := strings.Cut(name, "\n")
	if more || len(line) > shown {
		return `[string "` + line[:min(len(line), shown)] + `..."]`
	}
	return `[string "` + line + `"]`
}

// environmentOf returns argument 1 if it is a function, and otherwise the function at the given stack level.
func environmentOf(L *vm.Stack, level int) *vm.Function {
	if f, ok := L.Get(1).Function(); ok {
		return f
	}
	if level < 0 {
		argumentError(L, 1, "level must be non-negative")
	}
	frame, ok := L.Level(level)
	if !ok {
		argumentError(L, 1, "invalid level")
	}
	return frame.Function
}

func getEnvironment(L *vm.Stack) int {
	f := environmentOf(L, optionalLevel(L))
	if f.Go != nil {
		L.Push(L.Env.Value())
	} else {
		L.Push(f.Env.Value())
	}
	return 1
}

func optionalLevel(L *vm.Stack) int {
	if _, ok := L.Get(1).Function(); ok {
		return 0
	}
	return optionalInt(L, 1, 1)
}

func setEnvironment(L *vm.Stack) int {
	t := argTable(L, 2)
	if level, ok := asNumber(L, L.Get(1)); ok && level == 0 {
		L.Env = t // until the end of the run
		return 0
	}
	f := environmentOf(L, optionalLevel(L))
	if f.Go != nil {
		fail(L, "'setfenv' cannot change environment of given object")
	}
	f.Env = t
	L.Push(f.Value())
	return 1
}
