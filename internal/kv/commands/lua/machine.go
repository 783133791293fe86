package lua

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
	"github.com/ringkv/ringkv/internal/kv/storage/heapguard"
)

const (
	callDepth      = 8192 // maximum call depth
	protectedDepth = 2048 // maximum call depth inside pcall
	maxIdleStacks  = 4    // stacks kept for the next run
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
	// CountsAll makes the limits count the work and memory that old log entries get for free, such as comparing long strings. Those also
	// pay for a table as if it had a slot for every number up to its largest key.
	CountsAll bool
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

// Machine runs one program at a time. Building one takes about 0.1 ms, so machines should be reused. No
// script state carries over between runs.
type Machine struct {
	dialect Dialect // the dialect it was built for
	world   vm.World
	stacks  []*vm.Stack // the main stack, then one for each protected call
	level   int         // number of stacks in use
	env     *Env
	caller  *vm.Stack // the stack of the latest redis.call
	meter   meter
	// unfinished holds the tables that a decoder is filling, which the script cannot reach yet.
	unfinished []*vm.Table
	lastSeen   int          // objects in the run's latest measurement, which is a hint for the next
	sorting    [][]vm.Value // the lists that table.sort has copied

	globals        *vm.Table // _G as scripts see it: a frozen view
	variables      *vm.Table // contents of globals
	loadingGlobals *vm.Table // contents of globals while a library registers its functions
	frozen         map[*vm.Table]*vm.Table
	hidden         map[string]*vm.Upvalue
	null           vm.Value  // cjson.null
	jsonArray      *vm.Table // the metatable of decoded arrays, if the script asks for one

	metatableProxies map[any]*vm.Table // by __index

	coroutines   scheduler
	random       uint64
	json         jsonSettings
	respVersion  uint8 // protocol version of replies to redis.call
	addresses    map[any]address
	registered   []registration
	registeredAt map[string]int // indexes in registered, by lower-case name
	registering  bool           // redis.register_function is allowed
	prepared     preparedFunctions

	body       func(L *vm.Stack) // body of the current run
	entry      *vm.Function
	outermost  *vm.Function // see callFirst
	ipairsIter *vm.Function // the iterator that ipairs returns
	commands   commandBuffer
}

// New returns a new Machine.
func New() *Machine { return &Machine{} }

// Run executes a script and appends its reply, which may be an error reply. The result is non-nil only if the script
// exceeded a limit. In that case the reply says so, and the caller must roll back the script's writes.
func (m *Machine) Run(p *Program, env *Env, reply *command.Reply) *Stopped {
	return m.run(p.dialect, env, reply, func(L *vm.Stack) {
		m.variables.SetField("KEYS", m.list(L, env.Keys))
		m.variables.SetField("ARGV", m.list(L, env.Args))
		L.Push(m.function(L, p.main))
		L.Call(0, 1)
		m.writeReply(L, L.Last(), reply)
	})
}

// Steps returns the steps of the last run, up to its limit.
func (m *Machine) Steps() int64 { return min(m.meter.Steps, m.meter.maxSteps) }

func (m *Machine) run(dialect Dialect, env *Env, reply *command.Reply, body func(L *vm.Stack)) *Stopped {
	before := len(reply.Buf)
	if err := m.execute(dialect, env, body); err != nil {
		reply.Buf = reply.Buf[:before]
		m.writeError(err, reply, env.Name)
	}
	return m.meter.stopped
}

// execute runs body in protected mode, and returns any Lua error or Go panic.
func (m *Machine) execute(dialect Dialect, env *Env, body func(L *vm.Stack)) *failure {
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
	m.meter.start(steps, bytes, env.Budget)
	m.meter.CountsAll = env.CountsAll
	m.stacks[0].Env = m.globals
	err := m.protect(m.entry.Value(), nil, nil)
	m.reset()
	return err
}

// reset clears the state of a run. After a panic or an exceeded limit, the next run rebuilds the interpreter.
func (m *Machine) reset() {
	m.env, m.body, m.registered, m.registering = nil, nil, nil, false
	m.addresses, m.meter.budget = nil, nil
	m.registeredAt, m.lastSeen = nil, 0
	m.coroutines.reset()
	if len(m.stacks) == 0 || m.meter.stopped != nil {
		m.stacks = nil
		return
	}
	m.stacks = m.stacks[:min(len(m.stacks), maxIdleStacks)]
	m.setArguments(vm.Nil, vm.Nil)
}

func (m *Machine) setArguments(keys, args vm.Value) {
	m.variables.SetField("KEYS", keys)
	m.variables.SetField("ARGV", args)
}

func (m *Machine) build() {
	m.world = vm.World{Host: m, Meter: &m.meter.Meter}
	m.meter.measure = m.measureMemory
	m.prepared = preparedFunctions{}
	L := m.world.NewStack(callDepth)
	L.Env = vm.NewTable(0, 0)
	m.stacks = []*vm.Stack{L}
	m.outermost = L.NewFunction(callFirst)
	m.frozen, m.metatableProxies = map[*vm.Table]*vm.Table{}, map[any]*vm.Table{}
	m.entry = L.NewFunction(func(L *vm.Stack) int {
		m.body(L)
		return 0
	})
	m.ipairsIter = L.NewFunction(m.ipairsNext)
	m.hidden = m.legacyOperators(L)
	m.null = new(vm.Object).Userdata()
	m.openLibraries()
	// Deleted fields count, so a new machine must have the same ones as a machine that has run a script.
	m.setArguments(vm.True, vm.True)
	m.setArguments(vm.Nil, vm.Nil)
}

// CheckLimits implements vm.Host.
func (m *Machine) CheckLimits() error {
	if m.meter.checkLimits(0) {
		return nil
	}
	return m.meter.stopped
}

// function returns a closure for the main function of a program.
func (m *Machine) function(L *vm.Stack, main *vm.Prototype) vm.Value {
	f := &vm.Function{Prototype: main, Env: L.Env}
	for _, name := range main.Upvalues {
		f.Upvalues = append(f.Upvalues, m.hidden[name])
	}
	return f.Value()
}

// list returns KEYS or ARGV. Its strings share one allocation.
func (m *Machine) list(L *vm.Stack, items [][]byte) vm.Value {
	size := 0
	for _, item := range items {
		m.chargeBytes(L, len(item))
		size += len(item)
	}
	var text strings.Builder
	text.Grow(size)
	t := vm.NewTable(len(items), 0)
	for i, item := range items {
		from := text.Len()
		text.Write(item)
		t.SetAt(i+1, vm.String(text.String()[from:]))
	}
	return t.Value()
}

// chargeSteps charges for work done in Go and stops the script if it exceeds a limit.
func (m *Machine) chargeSteps(L *vm.Stack, steps int) {
	if !m.meter.chargeSteps(int64(steps)) {
		vm.Raise(vm.String(m.meter.stopped.Error()))
	}
}

// chargeBytes charges for a string before it is allocated, both its memory and the steps to build it.
func (m *Machine) chargeBytes(L *vm.Stack, bytes int) {
	if !m.meter.chargeBytes(int64(bytes)) || !m.meter.chargeSteps(int64(bytes)/64) {
		vm.Raise(vm.String(m.meter.stopped.Error()))
	}
}

// chargeBuffer charges for the growth of a buffer under construction. The caller subtracts the bytes from meter.buffers
// when it is done; if an error is raised, protect does so.
func (m *Machine) chargeBuffer(L *vm.Stack, bytes int) {
	m.chargeBytes(L, bytes)
	const mib = 20
	if (m.meter.buffers+int64(bytes))>>mib != m.meter.buffers>>mib { // a growing buffer is copied now and then
		heapguard.Before(int(m.meter.buffers) + bytes)
	}
	m.meter.buffers += int64(bytes)
}

// chargeOutput is chargeBuffer for a buffer that old log entries do not count as long as it is under construction. The caller restores
// meter.buffers.
func (m *Machine) chargeOutput(L *vm.Stack, bytes int) {
	if m.env.CountsAll {
		m.chargeBuffer(L, bytes)
	} else {
		m.chargeBytes(L, bytes)
	}
}

// expectOutput stops the script before a buffer grows by more than fits. The caller still charges for the actual growth.
func (m *Machine) expectOutput(L *vm.Stack, bytes int) {
	const alwaysFits = 64 << 10
	if m.env.CountsAll && bytes > alwaysFits {
		m.chargeBytes(L, bytes)
	}
}

// beginTable makes a table count toward the memory limit while it is filled, until a deferred call of endTable.
func (m *Machine) beginTable(t *vm.Table) { m.unfinished = append(m.unfinished, t) }

func (m *Machine) endTable() {
	last := len(m.unfinished) - 1
	m.unfinished[last] = nil
	m.unfinished = m.unfinished[:last]
}

// pushBytes charges for text and pushes it as a string.
func (m *Machine) pushBytes(L *vm.Stack, text []byte) {
	m.chargeBytes(L, len(text))
	L.Push(vm.String(string(text)))
}
