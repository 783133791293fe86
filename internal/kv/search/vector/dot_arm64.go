//go:build !purego

package vector

// dot is like dotGeneric, and also prefetches as many bytes from next as it reads from code. Every arm64 processor has NEON.
//
//go:noescape
func dot(code []byte, levels []int16, next *byte) int32
