package vm

// window is the registers of a Lua function.
type window [windowSize]Value

// operand returns RK(x).
func (r *window) operand(p *Prototype, x int) Value {
	if x >= ConstantBit {
		return p.Constants[x-ConstantBit]
	}
	return r[uint8(x)]
}

// interpret runs Lua functions until only depth calls are in progress.
func (s *Stack) interpret(depth int) {
	for len(s.frames) > depth {
		f := &s.frames[len(s.frames)-1]
		s.proceed(f, (*window)(s.registers[f.base:]))
	}
}

// proceed executes instructions of the running function. It returns after one that may have moved the registers or the frames, which is
// any that can call a function. The cases that break from the switch have a result for R(A).
func (s *Stack) proceed(f *frame, r *window) {
	p := f.function.Prototype
	meter := s.Meter
	for {
		i := p.Code[f.pc]
		f.pc++
		meter.Steps++
		if meter.Steps >= meter.CheckAt {
			s.checkLimits()
		}
		var result Value
		a := i.A()
		switch i.Op() {
		case OpMove:
			result = r[uint8(i.B())]
		case OpMoves:
			highest := 0
			for _, move := range p.Code[f.pc-1 : f.pc+i.C()] {
				r[move.A()] = r[uint8(move.B())]
				highest = max(highest, move.A())
			}
			s.top = max(s.top, f.base+highest+1)
			f.pc += i.C()
			continue
		case OpLoad:
			result = p.Constants[i.Wide()]
		case OpLoadBool:
			result = Bool(i.B() != 0)
			f.skipIf(i.C() != 0)
		case OpLoadNil:
			for ; a <= i.B(); a++ {
				s.set(f.base+a, Value{})
			}
			continue
		case OpGetUpvalue:
			result = f.function.Upvalues[i.B()].Get()
		case OpSetUpvalue:
			f.function.Upvalues[i.B()].Set(r[a])
			continue
		case OpGetGlobal:
			a += f.base
			s.set(a, s.Index(f.function.Env.Value(), p.Constants[i.Wide()]))
			return
		case OpSetGlobal:
			s.assign(f.function.Env.Value(), p.Constants[i.Wide()], r[a])
			return
		case OpGetTable, OpGetField:
			object, key := r[uint8(i.B())], r.operand(p, i.C())
			t, isTable := object.Table()
			if !isTable || t.Metatable != nil {
				a += f.base
				s.set(a, s.Index(object, key))
				return
			}
			meter.ChargeString(key)
			result = t.Get(key)
		case OpSetTable, OpSetField:
			key, v := r.operand(p, i.B()), r.operand(p, i.C())
			t, isTable := r[a].Table()
			if !isTable || t.Metatable != nil || !key.isString() {
				s.assign(r[a], key, v)
				return
			}
			meter.ChargeString(key)
			t.fields.set(key, v)
			continue
		case OpNewTable:
			result = NewTable(i.B(), i.C()).Value()
		case OpSetList:
			s.setList(f.base+a, i)
			continue
		case OpSelf:
			object := r[uint8(i.B())]
			a += f.base
			s.set(a, s.Index(object, r.operand(p, i.C())))
			s.set(a+1, object)
			return
		case OpAdd, OpSubtract, OpMultiply, OpDivide:
			x, y := r.operand(p, i.B()), r.operand(p, i.C())
			if !x.isNumber() || !y.isNumber() {
				a += f.base
				s.set(a, s.arithmetic(i.Op(), x, y))
				return
			}
			result = Number(compute(i.Op(), x.float(), y.float()))
		case OpModulo:
			a += f.base
			s.set(a, s.modulo(r.operand(p, i.B()), r.operand(p, i.C())))
			return
		case OpNegate:
			a += f.base
			s.set(a, s.negate(r.operand(p, i.B())))
			return
		case OpLength:
			a += f.base
			s.set(a, s.length(r.operand(p, i.B())))
			return
		case OpNot:
			result = Bool(!r[uint8(i.B())].IsTrue())
		case OpJump:
			f.pc += i.Offset()
			continue
		case OpEqual:
			x, y := r.operand(p, i.B()), r.operand(p, i.C())
			meter.ChargeEquals(x, y)
			isEqual := x.Equals(y)
			if (!isEqual && x.word == tableWord && y.word == tableWord) || x.word == freedWord || y.word == freedWord {
				s.test(i, x, y)
				return
			}
			f.skipIf(isEqual == (a == 0))
			continue
		case OpLess, OpLessEqual:
			x, y := r.operand(p, i.B()), r.operand(p, i.C())
			if !x.isNumber() || !y.isNumber() {
				s.test(i, x, y)
				return
			}
			holds := x.float() < y.float() || (i.Op() == OpLessEqual && x.float() == y.float())
			f.skipIf(holds == (a == 0))
			continue
		case OpTest:
			f.skipIf(r[a].IsTrue() == (i.C() == 0))
			continue
		case OpTestSet:
			result = r[uint8(i.B())]
			if result.IsTrue() == (i.C() == 0) {
				f.pc++
				continue
			}
		case OpCall:
			s.call(f.base+a, s.count(i.B(), f.base+a+1), i.C()-1)
			return
		case OpTailCall:
			s.tailCall(f.base+a, s.count(i.B(), f.base+a+1))
			return
		case OpReturn:
			s.closeFrom(f.base)
			s.frames = s.frames[:len(s.frames)-1]
			s.deliver(f.slot, f.base+a, s.count(i.B(), f.base+a), f.results)
			return
		case OpForPrepare:
			s.checkLoop(r[a], Number(0), r[a+2])
			result = Number(r[a].float() - r[a+2].float())
			f.pc += i.Offset()
		case OpForLoop:
			if !r[a].isNumber() || !r[a+1].isNumber() || !r[a+2].isNumber() {
				s.checkLoop(r[a], r[a+1], r[a+2])
			}
			limit, step := r[a+1].float(), r[a+2].float()
			index := r[a].float() + step
			result = Number(index)
			r[a] = result
			continues := (step > 0 && index <= limit) || (step <= 0 && index >= limit)
			if !continues {
				s.setTop(f.base + a + 1)
				return
			}
			f.pc += i.Offset()
			a += 3
		case OpIterate:
			s.iterate(f.base+a, i.C())
			return
		case OpClose:
			s.closeFrom(f.base + a)
			continue
		case OpClosure:
			inner := p.Inner[i.Wide()]
			result = s.closure(f, inner, p.Code[f.pc:]).Value()
			f.pc += len(inner.Upvalues)
		case OpVararg:
			first := f.slot + 1 + p.Parameters
			s.deliver(f.base+a, first, f.base-first, i.B()-1)
			return
		default:
			continue
		}
		r[a] = result
		if f.base+a >= s.top {
			s.top = f.base + a + 1
		}
	}
}

func (f *frame) skipIf(condition bool) {
	if condition {
		f.pc++
	}
}

func (s *Stack) checkLimits() {
	if err := s.Host.CheckLimits(); err != nil {
		s.fail("%v", err)
	}
}

// count decodes the number of values that begin at a register.
func (s *Stack) count(operand, first int) int {
	if operand == 0 {
		return s.top - first
	}
	return operand - 1
}

func compute(op Op, x, y float64) float64 {
	switch op {
	case OpAdd:
		return x + y
	case OpSubtract:
		return x - y
	case OpMultiply:
		return x * y
	}
	return x / y
}

// test executes a comparison that may call a metamethod.
func (s *Stack) test(i Instruction, x, y Value) {
	holds := s.compare(i.Op(), x, y)
	s.frames[len(s.frames)-1].skipIf(holds == (i.A() == 0))
}

func (s *Stack) checkLoop(first, limit, step Value) {
	switch {
	case !first.isNumber():
		s.fail("for statement init must be a number")
	case !limit.isNumber():
		s.fail("for statement limit must be a number")
	case !step.isNumber():
		s.fail("for statement step must be a number")
	}
}

// iterate executes OpIterate, whose three values begin at register state.
func (s *Stack) iterate(state, results int) {
	const size = 3
	s.setTop(state + 2*size)
	r := (*[2 * size]Value)(s.registers[state:])
	r[3], r[4] = r[0], r[1]
	r[5] = r[2]
	s.Call(size-1, results)
	f := &s.frames[len(s.frames)-1]
	first := s.registers[state+size]
	if !first.IsNil() {
		s.registers[state+size-1] = first
		f.pc += f.function.Prototype.Code[f.pc].Offset()
	}
	f.pc++
}

func (s *Stack) setList(table int, i Instruction) {
	count := i.B()
	if count == 0 {
		count = s.top - table - 1
	}
	t, _ := s.registers[table].Table()
	before := (i.C() - 1) * ListBatch
	for n := 1; n <= count; n++ {
		t.SetAt(before+n, s.registers[table+n])
	}
}
