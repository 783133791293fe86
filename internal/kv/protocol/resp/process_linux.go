package resp

import (
	"bytes"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// multiplexing is the multiplexing_api that INFO reports.
const multiplexing = "epoll"

// residentMemory returns the process's resident set size in bytes, or 0 if unknown. See statm in proc(5).
func residentMemory() uint64 {
	b, err := os.ReadFile("/proc/self/statm")
	if fields := bytes.Fields(b); err == nil && len(fields) > 1 {
		pages, _ := strconv.ParseUint(string(fields[1]), 10, 64) // 0 if malformed
		return pages * uint64(os.Getpagesize())
	}
	return 0
}

// machineMemory returns the machine's total memory in bytes, or 0 if unknown.
func machineMemory() uint64 {
	var i unix.Sysinfo_t
	if unix.Sysinfo(&i) != nil {
		return 0
	}
	return uint64(i.Totalram) * uint64(i.Unit)
}
