package lua

import (
	"sync"

	vm "github.com/yuin/gopher-lua"

	"github.com/ringkv/ringkv/internal/kv/command"
)

const (
	callDepth      = 8192 // functions that call each other
	protectedDepth = 2048 // the same within pcall
	keptStacks     = 4    // for the next run
	firstRegister  = 8 << 10
	maxRegisters   = 512 << 10
	// Arrays end here: the interpreter reserves memory for all elements up to the largest key, but for keys
	// beyond this one.
	maxArray = 1 << 20
)

// Env is what a script gets for one run.
type Env struct {
	// Name is the SHA1 of a script, or the name of a function. Error replies have it.
	Name string
	Keys [][]byte
	Args [][]byte
	// Seed decides what math.random returns.
	Seed uint64
	// Steps and Bytes limit the run; 0 means DefaultSteps and DefaultBytes.
	Steps int64
	Bytes int64
	// Budget is asked before the script takes much memory. It may be nil.
	Budget Budget
	// Call executes a command, and adds one reply in the version that reply.Proto says: 2, or 3 after
	// redis.setresp(3). The arguments are valid until it returns. It is asked for every command, so it
	// refuses unknown and forbidden ones. It returns how many steps the command was worth; its arguments and
	// its reply are counted already.
	Call func(args [][]byte, reply *command.Reply) (steps int64)
	// Log gets the messages of redis.log, with levels from 0 (debug) to 3 (warning). It may be nil.
	Log func(level int, text string)
	// Allowed tells whether the user may run a command, and whether there is such a command. If it is nil,
	// everything is allowed.
	Allowed func(args [][]byte) (allowed, known bool)
}

// Machine runs one program at a time. It takes some 0.1 ms and 1 MiB to make one, so it is kept for the
// next run; nothing that a script does is left then.
type Machine struct {
	dialect Dialect      // that it was built for
	stacks  []*vm.LState // the first is the one of the script; protected calls have others
	level   int          // how many are in use
	env     *Env
	meter   meter

	globals   *vm.LTable // _G as scripts see it: a frozen table
	variables *vm.LTable // what is in it
	loading   *vm.LTable // what is in it while a library registers its functions
	frozen    map[*vm.LTable]*vm.LTable
	hidden    map[string]*vm.Upvalue
	null      *vm.LUserData // cjson.null
	jsonArray *vm.LTable    // the metatable of decoded arrays, if the script asks for one

	shownMetatables map[vm.LValue]*vm.LTable // by __index

	coroutines scheduler
	random     uint64
	json       jsonSettings
	version    uint8 // of the replies to redis.call
	identities map[vm.LValue]int
	registered []registration
	registers  bool // functions may be registered now

	body     func(L *vm.LState) // of the current run
	entry    *vm.LFunction
	traced   *vm.LFunction // callTraced
	listed   *vm.LFunction // what ipairs returns
	commands commandBuffer
}

var limitArrays = sync.OnceFunc(func() { vm.MaxArrayIndex = maxArray + 1 })

// New makes a machine.
func New() *Machine {
	limitArrays()
	return &Machine{}
}

// Run executes a script, and adds its reply, which may be an error. It returns an error only if the
// script was stopped: the reply says so, and the caller has to undo what the script has written.
func (m *Machine) Run(p *Program, env *Env, reply *command.Reply) *Stopped {
	return m.run(p.dialect, env, reply, func(L *vm.LState) {
		m.variables.RawSetString("KEYS", m.list(L, env.Keys))
		m.variables.RawSetString("ARGV", m.list(L, env.Args))
		L.Push(m.function(L, p.main))
		L.Call(0, 1)
		m.respond(L, L.Get(-1), reply)
	})
}

func (m *Machine) run(dialect Dialect, env *Env, reply *command.Reply, body func(L *vm.LState)) *Stopped {
	before := len(reply.Buf)
	if err := m.execute(dialect, env, body); err != nil {
		reply.Buf = reply.Buf[:before]
		m.respondFailure(err, reply, env.Name)
	}
	return m.meter.stopped
}

// execute calls body so that nothing that goes wrong in it gets out.
func (m *Machine) execute(dialect Dialect, env *Env, body func(L *vm.LState)) error {
	if len(m.stacks) == 0 || m.dialect != dialect {
		m.dialect = dialect
		m.build()
	}
	steps, bytes := env.Steps, env.Bytes
	if steps <= 0 {
		steps = DefaultSteps
	}
	if bytes <= 0 {
		bytes = DefaultBytes
	}
	m.env, m.body = env, body
	m.random = randomState(env.Seed)
	m.json = defaultJSON
	m.version = 2
	m.meter.start(steps, bytes, env.Budget, m.held)
	m.stacks[0].Env = m.globals
	_, err := m.protect(m.entry)
	m.clean()
	return err
}

// clean forgets a run. After a severe error the interpreter is made anew.
func (m *Machine) clean() {
	m.env, m.body, m.registered, m.registers = nil, nil, nil, false
	m.identities, m.meter.budget = nil, nil
	m.coroutines.reset()
	if len(m.stacks) == 0 || m.meter.stopped != nil {
		m.stacks = nil
		return
	}
	m.stacks = m.stacks[:min(len(m.stacks), keptStacks)]
	m.variables.RawSetString("KEYS", vm.LNil)
	m.variables.RawSetString("ARGV", vm.LNil)
}

func (m *Machine) build() {
	L := vm.NewState(vm.Options{
		SkipOpenLibs: true, CallStackSize: callDepth,
		RegistrySize: firstRegister, RegistryMaxSize: maxRegisters, RegistryGrowStep: firstRegister,
	})
	m.meter.machine = m
	L.SetContext(&m.meter)
	L.Options.RegistrySize = 256 // of the others
	m.stacks = []*vm.LState{L}
	m.traced = L.NewFunction(callTraced)
	m.frozen, m.shownMetatables = map[*vm.LTable]*vm.LTable{}, map[vm.LValue]*vm.LTable{}
	m.entry = L.NewFunction(func(L *vm.LState) int {
		m.body(L)
		return 0
	})
	m.listed = L.NewFunction(m.nextListed)
	m.hidden = map[string]*vm.Upvalue{}
	for name, f := range map[string]vm.LGFunction{
		hiddenConcat: m.concat, hiddenSet: m.set,
		hiddenPower: compute("__pow", pow), hiddenModulo: compute("__mod", modulo),
		hiddenKey: m.key, hiddenBound: bound, hiddenExtend: m.extend,
	} {
		cell := &vm.Upvalue{}
		cell.Close()
		cell.SetValue(L.NewFunction(f))
		m.hidden[name] = cell
	}
	m.null = &vm.LUserData{Metatable: vm.LNil}
	m.openLibraries()
}

// function makes the main function of a program callable.
func (m *Machine) function(L *vm.LState, main *vm.FunctionProto) *vm.LFunction {
	f := L.NewFunctionFromProto(main)
	for i, name := range main.DbgUpvalues {
		f.Upvalues[i] = m.hidden[name]
	}
	return f
}

func (m *Machine) list(L *vm.LState, items [][]byte) *vm.LTable {
	t := L.CreateTable(len(items), 0)
	for i, item := range items {
		m.take(L, len(item))
		t.RawSetInt(i+1, vm.LString(item))
	}
	return t
}

// spend counts work that a function does, in steps, and ends the script if that was too much.
func (m *Machine) spend(L *vm.LState, steps int) {
	if !m.meter.spend(int64(steps)) {
		L.Error(vm.LString(m.meter.stopped.Error()), 0)
	}
}

// take counts the bytes of a text before it is made. Making it is work, too.
func (m *Machine) take(L *vm.LState, bytes int) {
	if !m.meter.take(int64(bytes)) || !m.meter.spend(int64(bytes)/64) {
		L.Error(vm.LString(m.meter.stopped.Error()), 0)
	}
}

// grow counts bytes of a text that a function is still making. Who calls it takes them off in the end; an
// error does, too.
func (m *Machine) grow(L *vm.LState, bytes int) {
	m.take(L, bytes)
	m.meter.buffers += int64(bytes)
}

// push returns a text to the script.
func (m *Machine) push(L *vm.LState, text []byte) {
	m.take(L, len(text))
	L.Push(vm.LString(text))
}
