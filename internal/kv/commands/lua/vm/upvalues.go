package vm

import "slices"

// closure executes OpClosure in a frame. captures are the instructions that follow it.
func (s *Stack) closure(outer *frame, p *Prototype, captures []Instruction) *Function {
	f := &Function{Prototype: p, Env: outer.function.Env, Upvalues: make([]*Upvalue, len(p.Upvalues))}
	s.Meter.Charge(len(f.Upvalues) / 2)
	for n := range f.Upvalues {
		i := captures[n]
		if i.Op() == OpGetUpvalue {
			f.Upvalues[n] = outer.function.Upvalues[i.B()]
		} else {
			f.Upvalues[n] = s.capture(outer.base + i.B())
		}
	}
	return f
}

// capture returns the open upvalue of a register.
func (s *Stack) capture(register int) *Upvalue {
	at := len(s.open)
	for at > 0 && s.open[at-1].register >= register {
		at--
	}
	if at == len(s.open) || s.open[at].register != register {
		s.open = slices.Insert(s.open, at, &Upvalue{stack: s, register: register})
	}
	return s.open[at]
}

// closeFrom closes the upvalues of a register and of those above it.
func (s *Stack) closeFrom(register int) {
	for n := len(s.open) - 1; n >= 0 && s.open[n].register >= register; n-- {
		u := s.open[n]
		*u = Upvalue{value: s.registers[u.register]}
		s.open[n] = nil
		s.open = s.open[:n]
	}
}
