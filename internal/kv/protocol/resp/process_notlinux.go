//go:build !linux

package resp

const multiplexing = "goroutines"

func residentMemory() uint64 { return 0 }

func machineMemory() uint64 { return 0 }
