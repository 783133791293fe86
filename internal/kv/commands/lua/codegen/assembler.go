package codegen

import "github.com/ringkv/ringkv/internal/kv/commands/lua/vm"

const (
	maxRegisters = 250
	noRegister   = 255 // A of the pseudo-instructions that list a closure's upvalues
)

// assembler collects the instructions and constants of one function, and allocates its registers.
type assembler struct {
	source    *unit
	proto     *vm.Prototype
	constants map[any]int
	free      int // the first unused register
	used      int // the highest value of free
}

// label is the target of jumps. The zero value is a position that is not known yet.
type label struct {
	placed  bool
	pc      int
	pending []int // jumps that wait for the position
}

func (a *assembler) pc() int { return len(a.proto.Code) }

func (a *assembler) emit(op vm.Op, ra, b, c int) {
	a.proto.Code = append(a.proto.Code, vm.Encode(op, ra, b, c))
	a.proto.Lines = append(a.proto.Lines, a.source.line)
}

func (a *assembler) emitWide(op vm.Op, ra, wide int) {
	if wide > vm.MaxWide {
		a.source.fail("function has more than %d constants or inner functions", vm.MaxWide)
	}
	a.emit(op, ra, wide, 0)
}

// setLine attributes the last instruction to a line.
func (a *assembler) setLine(line int) { a.proto.Lines[a.pc()-1] = line }

// retarget makes the last instruction write to another register.
func (a *assembler) retarget(register int) {
	last := &a.proto.Code[a.pc()-1]
	*last = vm.Encode(last.Op(), register, last.Wide(), 0)
}

func (a *assembler) jump(to *label) { a.emitJump(vm.OpJump, 0, to) }

func (a *assembler) emitJump(op vm.Op, ra int, to *label) {
	a.emit(op, ra, 0, 0)
	if to.placed {
		a.link(a.pc()-1, to.pc)
	} else {
		to.pending = append(to.pending, a.pc()-1)
	}
}

// place puts a label before the next instruction.
func (a *assembler) place(l *label) {
	l.placed, l.pc = true, a.pc()
	for _, from := range l.pending {
		a.link(from, l.pc)
	}
}

func (a *assembler) link(from, to int) {
	distance := to - from - 1
	if distance > vm.MaxOffset || distance < -vm.MaxOffset {
		a.source.fail("control structure too long")
	}
	a.proto.Code[from] |= vm.Instruction(distance + vm.MaxOffset)
}

// reserve allocates n registers and returns the first.
func (a *assembler) reserve(n int) int {
	if a.free += n; a.free > maxRegisters {
		a.source.fail("function or expression too complex")
	}
	a.used = max(a.used, a.free)
	return a.free - n
}

// constant returns the index of a constant.
func (a *assembler) constant(v vm.Value) int {
	i, ok := a.constants[v.Key()]
	if !ok {
		if a.constants == nil {
			a.constants = map[any]int{}
		}
		i = len(a.proto.Constants)
		a.constants[v.Key()] = i
		a.proto.Constants = append(a.proto.Constants, v)
	}
	return i
}

// assemble completes the function.
func (a *assembler) assemble() *vm.Prototype {
	a.proto.Registers = a.used + 2 // a tail call loses the last register of the new frame
	a.mergeMoves()
	return a.proto
}

// mergeMoves makes the first of several moves execute them all. The others stay, so jumps to them still work.
func (a *assembler) mergeMoves() {
	code := a.proto.Code
	isMove := func(pc int) bool {
		return pc < len(code) && code[pc].Op() == vm.OpMove && code[pc].A() != noRegister
	}
	for pc := 0; pc < len(code); pc++ {
		more := 0
		for isMove(pc) && isMove(pc+more+1) && more < maxMergedMoves {
			more++
		}
		if more > 0 {
			code[pc] = vm.Encode(vm.OpMoves, code[pc].A(), code[pc].B(), more)
			pc += more
		}
	}
}

// maxMergedMoves bounds the work of one step.
const maxMergedMoves = 16
