package vm

// Op is the operation of an instruction. R(x) is a register of the running function, and K(x) one of its constants. RK(x) is a constant
// if x has ConstantBit, and a register otherwise. A count of values is encoded plus one, and 0 stands for all up to the top of the stack.
type Op uint8

// The operations. A test skips the next instruction unless its condition holds.
const (
	OpMove       Op = iota // R(A) = R(B)
	OpMoves                // like OpMove, and executes the next C moves in the same step
	OpLoad                 // R(A) = K(Wide)
	OpLoadBool             // R(A) = B != 0; skip the next instruction if C != 0
	OpLoadNil              // R(A), ..., R(B) = nil
	OpGetUpvalue           // R(A) = upvalue B
	OpGetGlobal            // R(A) = environment[K(Wide)]
	OpGetTable             // R(A) = R(B)[RK(C)]
	OpGetField             // like OpGetTable, for a string key
	OpSetGlobal            // environment[K(Wide)] = R(A)
	OpSetUpvalue           // upvalue B = R(A)
	OpSetTable             // R(A)[RK(B)] = RK(C)
	OpSetField             // like OpSetTable, for a string key
	OpNewTable             // R(A) = {}, with room for B elements and C fields
	OpSelf                 // R(A), R(A+1) = R(B)[RK(C)], R(B)
	OpAdd                  // R(A) = RK(B) + RK(C)
	OpSubtract             // R(A) = RK(B) - RK(C)
	OpMultiply             // R(A) = RK(B) * RK(C)
	OpDivide               // R(A) = RK(B) / RK(C)
	OpModulo               // R(A) = RK(B) % RK(C)
	_                      // compilers call a function for ^
	OpNegate               // R(A) = -RK(B)
	OpNot                  // R(A) = not R(B)
	OpLength               // R(A) = #RK(B)
	_                      // compilers call a function for ..
	OpJump                 // jump by Offset
	OpEqual                // test (RK(B) == RK(C)) == A
	OpLess                 // test (RK(B) < RK(C)) == A
	OpLessEqual            // test (RK(B) <= RK(C)) == A
	OpTest                 // test the truth of R(A) == C
	OpTestSet              // test the truth of R(B) == C; if it holds, R(A) = R(B)
	OpCall                 // the C values from R(A) on = R(A)(the B values after it)
	OpTailCall             // return R(A)(the B values after it)
	OpReturn               // return the B values from R(A) on
	OpForLoop              // R(A) += R(A+2); unless it has passed R(A+1), R(A+3) = R(A) and jump by Offset
	OpForPrepare           // R(A) -= R(A+2); jump by Offset
	OpIterate              // C values from R(A+3) on = R(A)(R(A+1), R(A+2)); unless the first is nil, R(A+2) = it and take the next jump
	OpSetList              // append the B values after R(A) to it, after C-1 times ListBatch elements; B is not encoded plus one
	OpClose                // close the upvalues of R(A) and above
	OpClosure              // R(A) = a closure of inner function Wide; an OpMove or OpGetUpvalue follows for each of its upvalues
	OpVararg               // the B values from R(A) on = ...
	OpNothing              // only counts as a step
)

// Instruction has its Op in the top 6 bits, then the operands A (8 bits), C and B (9 bits each). A wide operand takes the bits of C and B.
type Instruction uint32

const (
	opShift = 26
	aShift  = 18
	cShift  = 9
)

// The limits of operands.
const (
	MaxOperand  = 1<<cShift - 1
	MaxWide     = 1<<aShift - 1
	MaxOffset   = MaxWide >> 1
	ConstantBit = 1 << 8
	// ListBatch is the number of items of a table constructor that OpSetList stores at once.
	ListBatch = 50
)

// Encode returns an instruction. For a wide operand, pass it as b.
func Encode(op Op, a, b, c int) Instruction {
	return Instruction(int(op)<<opShift | a<<aShift | c<<cShift | b)
}

// Op returns the operation.
func (i Instruction) Op() Op { return Op(i >> opShift) }

// A returns the first operand.
func (i Instruction) A() int { return int(uint8(i >> aShift)) }

// B returns the second operand.
func (i Instruction) B() int { return int(i & MaxOperand) }

// C returns the third operand.
func (i Instruction) C() int { return int(i >> cShift & MaxOperand) }

// Wide returns the operand that takes the place of B and C.
func (i Instruction) Wide() int { return int(i & MaxWide) }

// Offset returns the distance of a jump from the next instruction.
func (i Instruction) Offset() int { return i.Wide() - MaxOffset }
