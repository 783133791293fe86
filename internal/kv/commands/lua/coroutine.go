package lua

import (
	"context"
	"iter"
	"slices"

	vm "github.com/yuin/gopher-lua"
)

const (
	coroutineDepth         = 512      // nested calls in a coroutine
	coroutineBytes         = 64 << 10 // memory of a coroutine that has started and not ended
	maxIdleCoroutineStacks = 8        // idle stacks kept for reuse within a run
	startSteps             = 100
	switchSteps            = 10
)

// coroutine is a Lua coroutine. It runs on a stack and a Go coroutine of its own, in strict alternation with its resumer.
//
// Scripts hold it as a value of type thread: an LState that never runs, and whose context is the coroutine.
type coroutine struct {
	context.Context
	thread *vm.LState
	body   *vm.LFunction
	status string

	stack   *vm.LState // set from the first resume until the coroutine ends
	next    func() (struct{}, bool)
	stop    func()
	suspend func(struct{}) bool
	values  []vm.LValue // passed by resume and yield
	err     error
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
	idle    []*vm.LState
}

func (m *Machine) coroutineLibrary() []libraryFunc {
	return []libraryFunc{
		{"create", func(L *vm.LState) int {
			L.Push(m.newCoroutine(L).thread)
			return 1
		}},
		{"resume", m.resumeCoroutine},
		{"running", func(L *vm.LState) int {
			if co := m.coroutines.current; co != nil {
				L.Push(co.thread)
			} else {
				L.Push(vm.LNil)
			}
			return 1
		}},
		{"status", func(L *vm.LState) int {
			L.Push(vm.LString(argCoroutine(L, 1).status))
			return 1
		}},
		{"wrap", m.wrapCoroutine},
		{"yield", m.yield},
	}
}

func coroutineOf(thread *vm.LState) *coroutine { return thread.Context().(*coroutine) }

func argCoroutine(L *vm.LState, n int) *coroutine {
	thread, ok := L.Get(n).(*vm.LState)
	if !ok {
		argumentError(L, n, "coroutine expected")
	}
	return coroutineOf(thread)
}

func (m *Machine) newCoroutine(L *vm.LState) *coroutine {
	body, ok := L.Get(1).(*vm.LFunction)
	if !ok || body.IsG {
		argumentError(L, 1, "Lua function expected")
	}
	m.chargeSteps(L, tableSteps)
	co := &coroutine{Context: context.Background(), thread: &vm.LState{}, body: body, status: statusSuspended}
	co.thread.SetContext(co)
	return co
}

func (m *Machine) resumeCoroutine(L *vm.LState) int {
	results, ok := m.resume(L, argCoroutine(L, 1), valuesFrom(L, 2))
	return pushAll(L, vm.LBool(ok), results)
}

func (m *Machine) wrapCoroutine(L *vm.LState) int {
	co := m.newCoroutine(L)
	L.Push(L.NewClosure(func(L *vm.LState) int {
		results, ok := m.resume(L, co, valuesFrom(L, 1))
		if !ok {
			if text, isText := asString(results[0]); isText {
				m.chargeBytes(L, len(text))
				fail(L, "%s", text)
			}
			L.Error(results[0], 0)
		}
		return pushValues(L, results)
	}, co.thread)) // an upvalue, so that heapWalker reaches it
	return 1
}

// resume runs a coroutine until it yields or returns, and returns the values it passes. On failure, the only result is
// the error value.
func (m *Machine) resume(L *vm.LState, co *coroutine, args []vm.LValue) (results []vm.LValue, ok bool) {
	s := &m.coroutines
	if co.status != statusSuspended {
		return []vm.LValue{vm.LString("cannot resume " + co.status + " coroutine")}, false
	}
	if len(args) > maxUnpack {
		fail(L, "too many arguments to resume")
	}
	if s.nested+m.level > maxProtected {
		return []vm.LValue{vm.LString("C stack overflow")}, false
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
	if co.err != nil {
		m.chargeSteps(L, errorSteps)
		return []vm.LValue{errorValue(co.err)}, false
	}
	return results, true
}

func (m *Machine) start(L *vm.LState, co *coroutine) {
	s := &m.coroutines
	m.chargeSteps(L, startSteps)
	if last := len(s.idle) - 1; last >= 0 {
		co.stack, s.idle = s.idle[last], s.idle[:last]
	} else {
		m.chargeBytes(L, coroutineBytes)
		co.stack = m.newStack(coroutineDepth)
	}
	co.stack.Env = m.stacks[0].Env
	s.started = append(s.started, co)
	co.next, co.stop = iter.Pull(func(suspend func(struct{}) bool) {
		co.suspend = suspend
		stack := co.stack
		stack.Push(m.traced)
		stack.Push(co.body)
		if co.err = stack.PCall(1+pushValues(stack, co.values), vm.MultRet, nil); co.err == nil {
			co.values = valuesFrom(stack, 1)
			stack.SetTop(0)
		}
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
func (s *scheduler) collect(isReachable func(thread vm.LValue) bool) {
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

func (m *Machine) yield(L *vm.LState) int {
	co := m.coroutines.current
	if co == nil || co.stack != L || !m.canYield(L) {
		L.Error(vm.LString("attempt to yield across metamethod/C-call boundary"), 0)
	}
	co.values = valuesFrom(L, 1)
	m.chargeSteps(L, len(co.values)/8)
	if !co.suspend(struct{}{}) {
		L.Error(vm.LString("the coroutine was collected"), 0)
	}
	return pushValues(L, co.values)
}

// canYield reports whether only ordinary calls of Lua functions lead from the coroutine's body to the running function.
func (m *Machine) canYield(L *vm.LState) bool {
	for f := currentFrame(L).parent(); f.parent().exists(); f = f.parent() {
		if m.chargeSteps(L, 4); !f.isCalling() {
			return false
		}
	}
	return true
}

func pushValues(L *vm.LState, values []vm.LValue) int {
	for _, v := range values {
		L.Push(v)
	}
	return len(values)
}
