package lua

import (
	"iter"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

const (
	coroutineDepth         = 512      // nested calls in a coroutine
	coroutineBytes         = 64 << 10 // memory of a coroutine that has started and not ended
	maxIdleCoroutineStacks = 8        // idle stacks kept for reuse within a run
	startSteps             = 100
	switchSteps            = 10
)

// coroutine is a Lua coroutine. It runs on a stack and a Go coroutine of its own, in strict alternation with its resumer.
type coroutine struct {
	thread vm.Value
	body   *vm.Function
	status string

	stack   *vm.Stack // set from the first resume until the coroutine ends
	next    func() (struct{}, bool)
	stop    func()
	suspend func(struct{}) bool
	values  []vm.Value // passed by resume and yield; they are stored in the stack that is waiting
	err     *failure
}

// The states of a coroutine, as coroutine.status names them.
const (
	statusSuspended = "suspended"
	statusRunning   = "running"
	statusNormal    = "normal"
	statusDead      = "dead"
)

// scheduler tracks the coroutines of one run.
type scheduler struct {
	current *coroutine // nil in the main program
	nested  int
	started []*coroutine // started and not yet ended
	idle    []*vm.Stack
}

func (m *Machine) coroutineLibrary() []libraryFunc {
	return []libraryFunc{
		{"create", func(L *vm.Stack) int {
			L.Push(m.newCoroutine(L).thread)
			return 1
		}},
		{"resume", m.resumeCoroutine},
		{"running", func(L *vm.Stack) int {
			if co := m.coroutines.current; co != nil {
				L.Push(co.thread)
			} else {
				L.Push(vm.Nil)
			}
			return 1
		}},
		{"status", func(L *vm.Stack) int {
			L.Push(vm.String(argCoroutine(L, 1).status))
			return 1
		}},
		{"wrap", m.wrapCoroutine},
		{"yield", m.yield},
	}
}

func coroutineOf(thread vm.Value) *coroutine {
	o, _ := thread.Object()
	return o.Data.(*coroutine)
}

func argCoroutine(L *vm.Stack, n int) *coroutine {
	thread := L.Get(n)
	if thread.Type() != vm.TypeThread {
		argumentError(L, n, "coroutine expected")
	}
	return coroutineOf(thread)
}

func (m *Machine) newCoroutine(L *vm.Stack) *coroutine {
	body, ok := L.Get(1).Function()
	if !ok || body.Go != nil {
		argumentError(L, 1, "Lua function expected")
	}
	m.chargeSteps(L, tableSteps)
	co := &coroutine{body: body, status: statusSuspended}
	o := &vm.Object{Data: co}
	co.thread = o.Thread()
	return co
}

func (m *Machine) resumeCoroutine(L *vm.Stack) int {
	results, ok := m.resume(L, argCoroutine(L, 1), L.From(2))
	return pushAll(L, vm.Bool(ok), results)
}

func (m *Machine) wrapCoroutine(L *vm.Stack) int {
	co := m.newCoroutine(L)
	f := L.NewFunction(func(L *vm.Stack) int {
		results, ok := m.resume(L, co, L.From(1))
		if !ok {
			if text, isText := asString(results[0]); isText {
				m.chargeBytes(L, len(text))
				fail(L, "%s", text)
			}
			vm.Raise(results[0])
		}
		return pushValues(L, results)
	})
	f.Upvalues = []*vm.Upvalue{vm.NewUpvalue(co.thread)} // so that heapWalker reaches it
	L.Push(f.Value())
	return 1
}

// resume runs a coroutine until it yields or returns, and returns the values it passes. On failure, the only result is
// the error value.
func (m *Machine) resume(L *vm.Stack, co *coroutine, args []vm.Value) (results []vm.Value, ok bool) {
	s := &m.coroutines
	if co.status != statusSuspended {
		return []vm.Value{vm.String("cannot resume " + co.status + " coroutine")}, false
	}
	if len(args) > maxUnpack {
		fail(L, "too many arguments to resume")
	}
	if s.nested+m.level > maxProtected {
		return []vm.Value{vm.String("C stack overflow")}, false
	}
	m.chargeSteps(L, switchSteps+len(args)/8)
	if co.stack == nil {
		m.start(L, co)
	}
	resumer := s.current
	if resumer != nil {
		resumer.status = statusNormal
	}
	s.current, co.status, co.values = co, statusRunning, args
	s.nested++
	buffers := m.meter.buffers
	_, yielded := co.next()
	m.meter.buffers = buffers
	s.nested--
	s.current, co.status = resumer, statusSuspended
	if resumer != nil {
		resumer.status = statusRunning
	}
	results, co.values = co.values, nil
	if !yielded {
		s.retire(co)
	}
	if err := co.err; err != nil {
		co.err = nil // it would not count toward the memory limit
		m.chargeSteps(L, errorSteps)
		return []vm.Value{err.value}, false
	}
	return results, true
}

func (m *Machine) start(L *vm.Stack, co *coroutine) {
	s := &m.coroutines
	m.chargeSteps(L, startSteps)
	if last := len(s.idle) - 1; last >= 0 {
		co.stack, s.idle = s.idle[last], s.idle[:last]
	} else {
		m.chargeBytes(L, coroutineBytes)
		co.stack = m.world.NewStack(coroutineDepth)
	}
	co.stack.Env = m.stacks[0].Env
	s.started = append(s.started, co)
	co.next, co.stop = iter.Pull(func(suspend func(struct{}) bool) {
		co.suspend = suspend
		co.err = failureOf(co.stack, m.try(co.stack, co.body.Value(), co.values))
		if co.err == nil {
			co.values = slices.Clone(co.stack.From(1))
		}
		co.stack.Clear()
	})
}

// retire releases the stack of a coroutine that has ended.
func (s *scheduler) retire(co *coroutine) {
	if co.err == nil && len(s.idle) < maxIdleCoroutineStacks {
		s.idle = append(s.idle, co.stack)
	}
	co.release()
	s.started = slices.DeleteFunc(s.started, func(other *coroutine) bool { return other == co })
}

// release ends a coroutine that is not running. No Lua code runs while its stack unwinds.
func (co *coroutine) release() {
	co.stop()
	co.status, co.stack, co.body, co.next, co.stop, co.suspend = statusDead, nil, nil, nil, nil, nil
}

// collect ends the suspended coroutines that a script cannot reach any more.
func (s *scheduler) collect(isReachable func(thread vm.Value) bool) {
	s.started = slices.DeleteFunc(s.started, func(co *coroutine) bool {
		garbage := co.status == statusSuspended && !isReachable(co.thread)
		if garbage {
			co.release()
		}
		return garbage
	})
}

// reset ends all coroutines at the end of a run.
func (s *scheduler) reset() {
	for _, co := range s.started {
		co.release()
	}
	*s = scheduler{}
}

func (m *Machine) yield(L *vm.Stack) int {
	co := m.coroutines.current
	if co == nil || co.stack != L || !m.canYield(L) {
		vm.Raise(vm.String("attempt to yield across metamethod/C-call boundary"))
	}
	co.values = L.From(1)
	m.chargeSteps(L, len(co.values)/8)
	if !co.suspend(struct{}{}) {
		vm.Raise(vm.String("the coroutine was collected"))
	}
	return pushValues(L, co.values)
}

// canYield reports whether only ordinary calls of Lua functions lead from the coroutine's body to the running function.
func (m *Machine) canYield(L *vm.Stack) bool {
	for depth := L.Depth() - 2; depth > 0; depth-- {
		m.chargeSteps(L, 4)
		if !isCalling(L.Frame(depth)) {
			return false
		}
	}
	return true
}

// isCalling reports whether a frame belongs to a Lua function that executes an ordinary call.
func isCalling(f vm.Frame) bool {
	return f.Function.Go == nil && (f.Instruction().Op() == vm.OpCall || f.Instruction().Op() == vm.OpTailCall)
}

func pushValues(L *vm.Stack, values []vm.Value) int {
	for _, v := range values {
		L.Push(v)
	}
	return len(values)
}
