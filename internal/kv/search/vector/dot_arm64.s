//go:build !purego

#include "textflag.h"

// Go's assembler lacks these signed widening instructions. The arguments are register numbers, with the destination last.
#define SXTL(n, d) WORD $(0x0f08a400 | (n)<<5 | (d))                 // Vd.8H = the low half of Vn.16B
#define SXTL2(n, d) WORD $(0x4f08a400 | (n)<<5 | (d))                // Vd.8H = the high half of Vn.16B
#define SMLAL(m, n, d) WORD $(0x0e608000 | (m)<<16 | (n)<<5 | (d))  // Vd.4S += the products of the low halves of Vn.8H and Vm.8H
#define SMLAL2(m, n, d) WORD $(0x4e608000 | (m)<<16 | (n)<<5 | (d)) // Vd.4S += the products of the high halves

// STEP adds the products of the next 16 levels to the sums in V0 to V3.
#define STEP \
	VLD1.P 16(R0), [V4.B16]       \
	VLD1.P 32(R1), [V6.H8, V7.H8] \
	SXTL2(4, 5)                   \
	SXTL(4, 4)                    \
	SMLAL(6, 4, 0)                \
	SMLAL2(6, 4, 1)               \
	SMLAL(7, 5, 2)                \
	SMLAL2(7, 5, 3)

// func dot(code []byte, levels []int16, next *byte) int32
TEXT ·dot(SB), NOSPLIT, $0-60
	MOVD code_base+0(FP), R0
	MOVD levels_base+24(FP), R1
	MOVD levels_len+32(FP), R2
	MOVD next+48(FP), R3
	VEOR V0.B16, V0.B16, V0.B16
	VEOR V1.B16, V1.B16, V1.B16
	VEOR V2.B16, V2.B16, V2.B16
	VEOR V3.B16, V3.B16, V3.B16
	CMP  $64, R2
	BLT  tail

line:
	PRFM (R3), PLDL1KEEP
	STEP
	STEP
	STEP
	STEP
	ADD  $64, R3
	SUB  $64, R2
	CMP  $64, R2
	BGE  line

tail:
	PRFM (R3), PLDL1KEEP
	CBZ  R2, sum

step:
	STEP
	SUBS $16, R2
	BGT  step

sum:
	VADD  V1.S4, V0.S4, V0.S4
	VADD  V3.S4, V2.S4, V2.S4
	VADD  V2.S4, V0.S4, V0.S4
	VADDV V0.S4, V0
	VMOV  V0.S[0], R0
	MOVW  R0, ret+56(FP)
	RET
