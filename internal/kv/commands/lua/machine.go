package lua

import (
	"sync"

	vm "github.com/yuin/gopher-lua"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/heapguard"
)

const (
	callDepth        = 8192 // maximum call depth
	protectedDepth   = 2048 // maximum call depth inside pcall
	maxIdleStacks    = 4    // stacks kept for the next run
	initialRegisters = 8 << 10
	maxRegisters     = 512 << 10
	// maxArray is the largest index in a table's array part. gopher-lua allocates every slot up to the largest such
	// index, and stores larger keys in the hash part.
	maxArray = 1 << 20
)

// Env is the environment of one script run.
type Env struct {
	// Name is the SHA1 of a script or the name of a function. It appears in error replies.
	Name string
	Keys [][]byte
	Args [][]byte
	// Seed seeds math.random.
	Seed uint64
	// Steps and Bytes limit the run; 0 means DefaultSteps and DefaultBytes.
	Steps int64
	Bytes int64
	// CountsUnfinished makes the tables that a decoder is still filling count toward Bytes. In old log entries they do not.
	CountsUnfinished bool
	// FreeLargeKeys makes a traversal pay only for the gaps in a table's array part. In old log entries, it pays for any numeric key.
	FreeLargeKeys bool
	// Budget, if not nil, must grant large amounts of memory before the script uses them.
	Budget Budget
	// Call executes a command and appends one reply in the protocol version reply.Proto, which is 2, or 3 after
	// redis.setresp(3). args is valid only until Call returns. Call receives every command, so it must reject unknown
	// and forbidden ones. It returns the cost in steps, excluding the arguments and the reply, which the machine
	// charges for.
	Call func(args [][]byte, reply *command.Reply) (steps int64)
	// Log, if not nil, receives the messages of redis.log, with levels from 0 (debug) to 3 (warning).
	Log func(level int, text string)
	// Allowed reports whether the user may run a command and whether the command exists. If nil, everything is allowed.
	Allowed func(args [][]byte) (allowed, known bool)
}

// Machine runs one program at a time. Building one takes about 0.1 ms and 1 MiB, so machines should be reused. No
// script state carries over between runs.
type Machine struct {
	dialect Dialect      // the dialect it was built for
	stacks  []*vm.LState // the main stack, then one for each protected call
	level   int          // number of stacks in use
	env     *Env
	caller  *vm.LState // the stack of the latest redis.call
	meter   meter
	// unfinished holds the tables that a decoder is filling, which the script cannot reach yet.
	unfinished []*vm.LTable

	globals        *vm.LTable // _G as scripts see it: a frozen view
	variables      *vm.LTable // contents of globals
	loadingGlobals *vm.LTable // contents of globals while a library registers its functions
	frozen         map[*vm.LTable]*vm.LTable
	hidden         map[string]*vm.Upvalue
	null           *vm.LUserData // cjson.null
	jsonArray      *vm.LTable    // the metatable of decoded arrays, if the script asks for one

	metatableProxies map[vm.LValue]*vm.LTable // by __index

	coroutines   scheduler
	random       uint64
	json         jsonSettings
	respVersion  uint8 // protocol version of replies to redis.call
	addresses    map[vm.LValue]int
	registered   []registration
	registeredAt map[string]int // indexes in registered, by lower-case name
	registering  bool           // redis.register_function is allowed
	prepared     preparedFunctions

	body       func(L *vm.LState) // body of the current run
	entry      *vm.LFunction
	traced     *vm.LFunction // callTraced
	ipairsIter *vm.LFunction // the iterator that ipairs returns
	commands   commandBuffer
}

var limitArrays = sync.OnceFunc(func() { vm.MaxArrayIndex = maxArray + 1 })

// New returns a new Machine.
func New() *Machine {
	limitArrays()
	return &Machine{}
}

// Run executes a script and appends its reply, which may be an error reply. The result is non-nil only if the script
// exceeded a limit. In that case the reply says so, and the caller must roll back the script's writes.
func (m *Machine) Run(p *Program, env *Env, reply *command.Reply) *Stopped {
	return m.run(p.dialect, env, reply, func(L *vm.LState) {
		m.variables.RawSetString("KEYS", m.list(L, env.Keys))
		m.variables.RawSetString("ARGV", m.list(L, env.Args))
		L.Push(m.function(L, p.main))
		L.Call(0, 1)
		m.writeReply(L, L.Get(-1), reply)
	})
}

// Steps returns the steps of the last run, up to its limit.
func (m *Machine) Steps() int64 { return min(m.meter.steps, m.meter.maxSteps) }

func (m *Machine) run(dialect Dialect, env *Env, reply *command.Reply, body func(L *vm.LState)) *Stopped {
	before := len(reply.Buf)
	if err := m.execute(dialect, env, body); err != nil {
		reply.Buf = reply.Buf[:before]
		m.writeError(err, reply, env.Name)
	}
	return m.meter.stopped
}

// execute runs body in protected mode, returning any Lua error or Go panic as an error.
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
	m.respVersion = 2
	m.meter.start(steps, bytes, env.Budget, m.measureMemory)
	m.stacks[0].Env = m.globals
	_, err := m.protect(m.entry)
	m.reset()
	return err
}

// reset clears the state of a run. After a panic or an exceeded limit, the next run rebuilds the interpreter.
func (m *Machine) reset() {
	m.env, m.body, m.registered, m.registering = nil, nil, nil, false
	m.addresses, m.meter.budget = nil, nil
	m.registeredAt = nil
	m.coroutines.reset()
	if len(m.stacks) == 0 || m.meter.stopped != nil {
		m.stacks = nil
		return
	}
	m.stacks = m.stacks[:min(len(m.stacks), maxIdleStacks)]
	m.variables.RawSetString("KEYS", vm.LNil)
	m.variables.RawSetString("ARGV", vm.LNil)
}

func (m *Machine) build() {
	L := vm.NewState(vm.Options{
		SkipOpenLibs: true, CallStackSize: callDepth,
		RegistrySize: initialRegisters, RegistryMaxSize: maxRegisters, RegistryGrowStep: initialRegisters,
	})
	m.meter.machine = m
	m.prepared = preparedFunctions{}
	L.SetContext(&m.meter)
	L.Options.RegistrySize = 256 // for stacks created later
	m.stacks = []*vm.LState{L}
	m.traced = L.NewFunction(callTraced)
	m.frozen, m.metatableProxies = map[*vm.LTable]*vm.LTable{}, map[vm.LValue]*vm.LTable{}
	m.entry = L.NewFunction(func(L *vm.LState) int {
		m.body(L)
		return 0
	})
	m.ipairsIter = L.NewFunction(m.ipairsNext)
	m.hidden = m.legacyOperators(L)
	m.null = &vm.LUserData{Metatable: vm.LNil}
	m.openLibraries()
}

// function returns a closure for the main function of a program.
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
		m.chargeBytes(L, len(item))
		t.RawSetInt(i+1, vm.LString(item))
	}
	return t
}

// chargeSteps charges for work done in Go and stops the script if it exceeds a limit.
func (m *Machine) chargeSteps(L *vm.LState, steps int) {
	if !m.meter.chargeSteps(int64(steps)) {
		L.Error(vm.LString(m.meter.stopped.Error()), 0)
	}
}

// chargeBytes charges for a string before it is allocated, both its memory and the steps to build it.
func (m *Machine) chargeBytes(L *vm.LState, bytes int) {
	if !m.meter.chargeBytes(int64(bytes)) || !m.meter.chargeSteps(int64(bytes)/64) {
		L.Error(vm.LString(m.meter.stopped.Error()), 0)
	}
}

// chargeBuffer charges for the growth of a buffer under construction. The caller subtracts the bytes from meter.buffers
// when it is done; if an error is raised, protect does so.
func (m *Machine) chargeBuffer(L *vm.LState, bytes int) {
	m.chargeBytes(L, bytes)
	const mib = 20
	if (m.meter.buffers+int64(bytes))>>mib != m.meter.buffers>>mib { // a growing buffer is copied now and then
		heapguard.Before(int(m.meter.buffers) + bytes)
	}
	m.meter.buffers += int64(bytes)
}

// beginTable makes a table count toward the memory limit while it is filled, until a deferred call of endTable.
func (m *Machine) beginTable(t *vm.LTable) { m.unfinished = append(m.unfinished, t) }

func (m *Machine) endTable() {
	last := len(m.unfinished) - 1
	m.unfinished[last] = nil
	m.unfinished = m.unfinished[:last]
}

// pushBytes charges for text and pushes it as a string.
func (m *Machine) pushBytes(L *vm.LState, text []byte) {
	m.chargeBytes(L, len(text))
	L.Push(vm.LString(text))
}
