//go:build purego || !(amd64 || arm64)

package vector

func dot(code []byte, levels []int16, _ *byte) int32 { return dotGeneric(code, levels) }
