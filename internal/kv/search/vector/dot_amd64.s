//go:build !purego

#include "textflag.h"

// STEP adds the products of the 16 levels at an offset to the eight sums in an accumulator.
#define STEP(offset, scratch, sums) \
	VPMOVSXBW offset(SI), scratch              \
	VPMADDWD  (2*offset)(DI), scratch, scratch \
	VPADDD    scratch, sums, sums

// func dotAVX2(code []byte, levels []int16, next *byte) int32
TEXT ·dotAVX2(SB), NOSPLIT, $0-60
	MOVQ  code_base+0(FP), SI
	MOVQ  levels_base+24(FP), DI
	MOVQ  levels_len+32(FP), CX
	MOVQ  next+48(FP), DX
	VPXOR Y0, Y0, Y0
	VPXOR Y1, Y1, Y1
	CMPQ  CX, $64
	JLT   tail

line:
	PREFETCHT0 (DX)
	STEP(0, Y2, Y0)
	STEP(16, Y3, Y1)
	STEP(32, Y4, Y0)
	STEP(48, Y5, Y1)
	ADDQ       $64, SI
	ADDQ       $128, DI
	ADDQ       $64, DX
	SUBQ       $64, CX
	CMPQ       CX, $64
	JGE        line

tail:
	PREFETCHT0 (DX)
	PREFETCHT0 15(DX)(CX*1) // the header
	TESTQ      CX, CX
	JLE        sum

step:
	STEP(0, Y2, Y0)
	ADDQ $16, SI
	ADDQ $32, DI
	SUBQ $16, CX
	JGT  step

sum:
	VPADDD       Y1, Y0, Y0
	VEXTRACTI128 $1, Y0, X1
	VPADDD       X1, X0, X0
	VPSHUFD      $0x4e, X0, X1
	VPADDD       X1, X0, X0
	VPSHUFD      $0xb1, X0, X1
	VPADDD       X1, X0, X0
	VMOVD        X0, AX
	VZEROUPPER
	MOVL         AX, ret+56(FP)
	RET
