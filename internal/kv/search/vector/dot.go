package vector

// kernelWidth is the number of levels that the kernels process in one step.
const kernelWidth = 16

// dotGeneric returns the inner product of signed bytes and a query's levels. Both have the same length, a multiple of kernelWidth.
// The sum cannot overflow: see queryFactor.
func dotGeneric(code []byte, levels []int16) int32 {
	var s0, s1 int32
	code = code[:len(levels)]
	for i := 0; i < len(levels)-3; i += 4 {
		s0 += int32(int8(code[i]))*int32(levels[i]) + int32(int8(code[i+1]))*int32(levels[i+1])
		s1 += int32(int8(code[i+2]))*int32(levels[i+2]) + int32(int8(code[i+3]))*int32(levels[i+3])
	}
	return s0 + s1
}
