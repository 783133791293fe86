package codegen

import (
	"reflect"
	"unsafe"

	vm "github.com/yuin/gopher-lua"
)

// An instruction has the opcode in its top 6 bits, then the operands A (8 bits), C and B (9 bits each). A wide operand
// takes the bits of C and B.
const (
	opShift = 26
	aShift  = 18
	cShift  = 9

	maxOperand  = 1<<9 - 1
	maxWide     = 1<<18 - 1
	maxJump     = maxWide >> 1
	constantBit = 1 << 8 // in B or C: the operand is a constant

	maxRegisters = 250
	noRegister   = 255 // A of the pseudo-instructions that list a closure's upvalues
)

// assembler collects the instructions and constants of one function, and allocates its registers.
type assembler struct {
	source    *unit
	proto     *vm.FunctionProto
	constants map[vm.LValue]int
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

func (a *assembler) emit(op, ra, b, c int) {
	a.proto.Code = append(a.proto.Code, uint32(op<<opShift|ra<<aShift|c<<cShift|b))
	a.proto.DbgSourcePositions = append(a.proto.DbgSourcePositions, a.source.line)
}

func (a *assembler) emitWide(op, ra, wide int) {
	if wide > maxWide {
		a.source.fail("function has more than %d constants or inner functions", maxWide)
	}
	a.emit(op, ra, wide, 0)
}

// setLine attributes the last instruction to a line.
func (a *assembler) setLine(line int) { a.proto.DbgSourcePositions[a.pc()-1] = line }

// retarget makes the last instruction write to another register.
func (a *assembler) retarget(register int) {
	last := &a.proto.Code[a.pc()-1]
	*last = *last&^(0xff<<aShift) | uint32(register<<aShift)
}

func (a *assembler) jump(to *label) { a.emitJump(vm.OP_JMP, 0, to) }

func (a *assembler) emitJump(op, ra int, to *label) {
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
	if distance > maxJump || distance < -maxJump {
		a.source.fail("control structure too long")
	}
	a.proto.Code[from] |= uint32(distance + maxJump)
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
func (a *assembler) constant(v vm.LValue) int {
	i, ok := a.constants[v]
	if !ok {
		if a.constants == nil {
			a.constants = map[vm.LValue]int{}
		}
		i = len(a.proto.Constants)
		a.constants[v] = i
		a.proto.Constants = append(a.proto.Constants, v)
	}
	return i
}

// assemble completes the function.
func (a *assembler) assemble() *vm.FunctionProto {
	a.proto.NumUsedRegisters = uint8(a.used + 2) // a tail call loses the last register of the new frame
	a.mergeMoves()

	// The virtual machine reads names from a second, unexported list of the constants.
	names := make([]string, len(a.proto.Constants))
	for i, c := range a.proto.Constants {
		if s, ok := c.(vm.LString); ok {
			names[i] = string(s)
		}
	}
	field := reflect.ValueOf(a.proto).Elem().FieldByName("stringConstants")
	reflect.NewAt(field.Type(), unsafe.Pointer(field.UnsafeAddr())).Elem().Set(reflect.ValueOf(names))
	return a.proto
}

// mergeMoves makes the first of several moves execute them all. The others stay, so jumps to them still work.
func (a *assembler) mergeMoves() {
	code := a.proto.Code
	isMove := func(pc int) bool {
		return pc < len(code) && int(code[pc]>>opShift) == vm.OP_MOVE && code[pc]>>aShift&0xff != noRegister
	}
	for pc := 0; pc < len(code); pc++ {
		more := 0
		for isMove(pc) && isMove(pc+more+1) && more < maxMergedMoves {
			more++
		}
		if more > 0 {
			code[pc] = code[pc]&(1<<opShift-1) | uint32(vm.OP_MOVEN<<opShift|more<<cShift)
			pc += more
		}
	}
}

// maxMergedMoves bounds the work of one step.
const maxMergedMoves = 16
