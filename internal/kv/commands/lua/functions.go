package lua

import (
	"errors"
	"strings"

	vm "github.com/yuin/gopher-lua"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// loadSteps is the step limit for registering a library's functions.
const loadSteps = 10_000_000

// Function describes a function that a library registers.
type Function struct {
	Name        string
	Description string
	Flags       Flags
}

type registration struct {
	Function
	callback *vm.LFunction
}

// Functions returns the functions that a library registers. The text of an error is suitable as a reply to the client.
func (m *Machine) Functions(p *Program) ([]Function, error) {
	var functions []Function
	err := m.execute(p.dialect, &Env{Steps: loadSteps}, func(L *vm.LState) {
		m.registerAll(L, p)
		for _, r := range m.registered {
			functions = append(functions, r.Function)
		}
	})
	if m.meter.stopped != nil {
		return nil, errors.New("ERR Error registering functions: ERR FUNCTION LOAD timeout")
	}
	if err != nil {
		var text string
		if t, ok := errorValue(err).(*vm.LTable); ok {
			text, _ = asString(t.RawGetString("err"))
		} else {
			text, _ = asString(errorValue(err))
			text = "ERR " + text
		}
		return nil, errors.New("ERR Error registering functions: " + text)
	}
	if len(functions) == 0 {
		return nil, errors.New("ERR No functions registered")
	}
	return functions, nil
}

// CallFunction is like Run for a function of a library. Each call finds the library's variables as its top-level code leaves them, and is
// charged for that code.
func (m *Machine) CallFunction(p *Program, name string, env *Env, reply *command.Reply) *Stopped {
	var prepared *preparedFunction
	stopped := m.run(p.dialect, env, reply, func(L *vm.LState) {
		var callback *vm.LFunction
		callback, prepared = m.findFunction(L, p, name)
		L.Push(callback)
		L.Push(m.list(L, env.Keys))
		L.Push(m.list(L, env.Args))
		L.Call(2, 1)
		m.writeReply(L, L.Get(-1), reply)
	})
	if prepared != nil {
		prepared.reset()
	}
	return stopped
}

// findFunction returns a function of a library. Unless prepared is nil, the machine keeps it, so it must be reset after the call.
func (m *Machine) findFunction(L *vm.LState, p *Program, name string) (callback *vm.LFunction, prepared *preparedFunction) {
	prepared = m.prepared.get(p, name)
	if prepared != nil && m.meter.repeat(prepared.usage) {
		return prepared.callback, prepared
	}
	before := m.meter
	m.registerAll(L, p)
	i, ok := m.registeredAt[strings.ToLower(name)]
	if !ok {
		failReply(L, "Function not found")
	}
	callback = m.registered[i].callback
	used, ok := m.meter.usageSince(&before)
	if !ok || prepared != nil {
		return callback, nil
	}
	prepared = m.prepare(callback, used)
	if prepared != nil {
		m.prepared.put(p, name, prepared)
	}
	return callback, prepared
}

// registerAll runs a library's top-level code to register its functions. Only the loading globals are visible
// meanwhile.
func (m *Machine) registerAll(L *vm.LState, p *Program) {
	shown := m.globals.Metatable.(*vm.LTable)
	shown.RawSetString("__index", m.loadingGlobals)
	defer shown.RawSetString("__index", m.variables)
	env := m.env
	quiet := *env
	quiet.Log = nil // already logged when the library was loaded
	m.env, m.registering = &quiet, true
	m.registeredAt = map[string]int{}
	L.Push(m.function(L, p.main))
	L.Call(0, 0)
	m.env, m.registering = env, false
}

// register implements redis.register_function, which takes a name and a function, or a table of named arguments.
func (m *Machine) register(L *vm.LState) int {
	if !m.registering {
		failReply(L, "redis.register_function can only be called on FUNCTION LOAD command")
	}
	var r registration
	switch L.GetTop() {
	case 1:
		r = m.namedArguments(L)
	case 2:
		name, ok := asString(L.Get(1))
		if !ok {
			failReply(L, "first argument to redis.register_function must be a string")
		}
		callback, ok := L.Get(2).(*vm.LFunction)
		if !ok {
			failReply(L, "second argument to redis.register_function must be a function")
		}
		r = registration{Function{Name: name}, callback}
	default:
		failReply(L, "wrong number of arguments to redis.register_function")
	}
	if !isValidName(r.Name) {
		failReply(L, errInvalidName.Error())
	}
	name := strings.ToLower(r.Name)
	if _, ok := m.registeredAt[name]; ok {
		failReply(L, "Function already exists in the library")
	}
	m.registeredAt[name] = len(m.registered)
	m.registered = append(m.registered, r)
	return 0
}

func (m *Machine) namedArguments(L *vm.LState) registration {
	var r registration
	t, ok := L.Get(1).(*vm.LTable)
	if !ok {
		failReply(L, "calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).")
	}
	named := false
	m.each(L, t, func(key, value vm.LValue) {
		name, ok := asString(key)
		if !ok {
			failReply(L, "named argument key given to redis.register_function is not a string")
		}
		text, isText := asString(value)
		switch strings.ToLower(name) {
		case "function_name":
			if r.Name, named = text, true; !isText {
				failReply(L, "function_name argument given to redis.register_function must be a string")
			}
		case "description":
			if r.Description = text; !isText {
				failReply(L, "description argument given to redis.register_function must be a string")
			}
		case "callback":
			if r.callback, ok = value.(*vm.LFunction); !ok {
				failReply(L, "callback argument given to redis.register_function must be a function")
			}
		case "flags":
			r.Flags = functionFlags(L, value)
		default:
			failReply(L, "unknown argument given to redis.register_function")
		}
	})
	if !named {
		failReply(L, "redis.register_function must get a function name argument")
	}
	if r.callback == nil {
		failReply(L, "redis.register_function must get a callback argument")
	}
	return r
}

func functionFlags(L *vm.LState, v vm.LValue) Flags {
	t, ok := v.(*vm.LTable)
	if !ok {
		failReply(L, "flags argument to redis.register_function must be a table representing function flags")
	}
	var flags Flags
	for i := 1; t.RawGet(vm.LNumber(i)) != vm.LNil; i++ {
		name, _ := asString(t.RawGet(vm.LNumber(i)))
		flag, ok := flagNamed(strings.ToLower(name))
		if !ok {
			failReply(L, "unknown flag given")
		}
		flags |= flag
	}
	return flags
}
