//go:build !purego

package vector

import "golang.org/x/sys/cpu"

// dot is like dotGeneric, and also prefetches as many bytes from next as it reads from code.
func dot(code []byte, levels []int16, next *byte) int32 {
	if cpu.X86.HasAVX2 {
		return dotAVX2(code, levels, next)
	}
	return dotGeneric(code, levels)
}

//go:noescape
func dotAVX2(code []byte, levels []int16, next *byte) int32
