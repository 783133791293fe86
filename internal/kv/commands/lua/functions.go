package lua

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// The limits for registering a library's functions. They are the same on all nodes, because any node may have to open a stored library.
const (
	LoadSteps = 10_000_000
	loadBytes = 16 << 20
)

// Function describes a function that a library registers.
type Function struct {
	Name        string
	Description string
	Flags       Flags
}

type registration struct {
	Function
	callback *vm.Function
}

// Functions returns the functions that a library registers. The text of an error is suitable as a reply to the client. Without
// countsAll, it applies the limits of old log entries; see Env.CountsAll.
func (m *Machine) Functions(p *Program, countsAll bool) ([]Function, error) {
	env := &Env{Steps: LoadSteps, CountsAll: countsAll}
	if countsAll {
		env.Bytes = loadBytes
	}
	var functions []Function
	err := m.execute(p.dialect, env, func(L *vm.Stack) {
		m.registerAll(L, p)
		for _, r := range m.registered {
			functions = append(functions, r.Function)
		}
	})
	if countsAll && m.meter.stopped != nil && m.meter.stopped.Bytes > 0 {
		return nil, fmt.Errorf("ERR Error registering functions: the library's top-level code needs more than %d MiB of memory: "+
			"keep large data in keys", loadBytes>>20)
	}
	if m.meter.stopped != nil {
		return nil, errors.New("ERR Error registering functions: ERR FUNCTION LOAD timeout")
	}
	if err != nil {
		var text string
		if t, ok := err.value.Table(); ok {
			text, _ = asString(t.Field("err"))
		} else {
			text, _ = asString(err.value)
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
	stopped := m.run(p.dialect, env, reply, func(L *vm.Stack) {
		var callback *vm.Function
		callback, prepared = m.findFunction(L, p, name)
		L.Push(callback.Value())
		L.Push(m.list(L, env.Keys))
		L.Push(m.list(L, env.Args))
		L.Call(2, 1)
		m.writeReply(L, L.Last(), reply)
	})
	if prepared != nil {
		prepared.reset()
	}
	return stopped
}

// findFunction returns a function of a library. Unless prepared is nil, the machine keeps it, so it must be reset after the call.
func (m *Machine) findFunction(L *vm.Stack, p *Program, name string) (callback *vm.Function, prepared *preparedFunction) {
	key := functionKey{name, m.env.CountsAll}
	prepared = m.prepared.get(p, key)
	if prepared != nil && m.meter.repeat(prepared.usage) {
		return prepared.callback, prepared
	}
	before := m.meter
	m.registerAll(L, p)
	i, ok := m.registeredAt[strings.ToLower(name)]
	if !ok {
		failReply("Function not found")
	}
	callback = m.registered[i].callback
	used, ok := m.meter.usageSince(&before)
	if !ok || prepared != nil {
		return callback, nil
	}
	prepared = m.prepare(callback, used)
	if prepared != nil {
		m.prepared.put(p, key, prepared)
	}
	return callback, prepared
}

// registerAll runs a library's top-level code to register its functions. Only the loading globals are visible
// meanwhile.
func (m *Machine) registerAll(L *vm.Stack, p *Program) {
	shown := m.globals.Metatable
	shown.SetField("__index", m.loadingGlobals.Value())
	defer shown.SetField("__index", m.variables.Value())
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
func (m *Machine) register(L *vm.Stack) int {
	if !m.registering {
		failReply("redis.register_function can only be called on FUNCTION LOAD command")
	}
	var r registration
	switch L.Top() {
	case 1:
		r = m.namedArguments(L)
	case 2:
		name, ok := asString(L.Get(1))
		if !ok {
			failReply("first argument to redis.register_function must be a string")
		}
		callback, ok := L.Get(2).Function()
		if !ok {
			failReply("second argument to redis.register_function must be a function")
		}
		r = registration{Function{Name: name}, callback}
	default:
		failReply("wrong number of arguments to redis.register_function")
	}
	if !isValidName(r.Name) {
		failReply(errInvalidName.Error())
	}
	name := strings.ToLower(r.Name)
	if _, ok := m.registeredAt[name]; ok {
		failReply("Function already exists in the library")
	}
	m.registeredAt[name] = len(m.registered)
	m.registered = append(m.registered, r)
	return 0
}

func (m *Machine) namedArguments(L *vm.Stack) registration {
	var r registration
	t, ok := L.Get(1).Table()
	if !ok {
		failReply("calling redis.register_function with a single argument is only applicable to Lua table (representing named arguments).")
	}
	named := false
	m.each(L, t, func(key, value vm.Value) {
		name, ok := asString(key)
		if !ok {
			failReply("named argument key given to redis.register_function is not a string")
		}
		text, isText := asString(value)
		switch strings.ToLower(name) {
		case "function_name":
			if r.Name, named = text, true; !isText {
				failReply("function_name argument given to redis.register_function must be a string")
			}
		case "description":
			if r.Description = text; !isText {
				failReply("description argument given to redis.register_function must be a string")
			}
		case "callback":
			if r.callback, ok = value.Function(); !ok {
				failReply("callback argument given to redis.register_function must be a function")
			}
		case "flags":
			r.Flags = functionFlags(value)
		default:
			failReply("unknown argument given to redis.register_function")
		}
	})
	if !named {
		failReply("redis.register_function must get a function name argument")
	}
	if r.callback == nil {
		failReply("redis.register_function must get a callback argument")
	}
	return r
}

func functionFlags(v vm.Value) Flags {
	t, ok := v.Table()
	if !ok {
		failReply("flags argument to redis.register_function must be a table representing function flags")
	}
	var flags Flags
	for i := 1; !t.Get(vm.Number(i)).IsNil(); i++ {
		name, _ := asString(t.Get(vm.Number(i)))
		flag, ok := flagNamed(strings.ToLower(name))
		if !ok {
			failReply("unknown flag given")
		}
		flags |= flag
	}
	return flags
}
