package hugepages

import (
	"context"
	"os"
	"runtime/metrics"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

const (
	hugeBytes = 2 << 20
	// minHeap is the heap size below which small pages are fast enough.
	minHeap       = 16 << 20
	checkInterval = 5 * time.Second
	// Pages are collapsed one at a time, because each can take milliseconds and blocks allocation meanwhile. After
	// each, the pass sleeps backoffFactor times as long. A page that is already huge takes less than noopThreshold.
	backoffFactor = 8
	noopThreshold = 50 * time.Microsecond

	sysfsDir       = "/sys/kernel/mm/transparent_hugepage/"
	heapBytes      = "/memory/classes/heap/objects:bytes"
	allocatedBytes = "/gc/heap/allocs:bytes"
)

// Keep collapses the heap into huge pages until ctx ends. It does nothing while suspended returns true, since pages
// that are about to be released are not worth collapsing.
func Keep(ctx context.Context, suspended func() bool) {
	if !isSupported() {
		return
	}
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	sample, c := []metrics.Sample{{Name: heapBytes}, {Name: allocatedBytes}}, passScheduler{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if metrics.Read(sample); !suspended() && c.due(sample[0].Value.Uint64(), sample[1].Value.Uint64()) {
			collapseHeap(func() bool { return ctx.Err() != nil || suspended() })
		}
	}
}

// passScheduler detects when part of the heap may be in small pages again.
type passScheduler struct {
	allocatedAtLastPass uint64 // cumulative bytes
	again               bool
}

// due reports whether to run a pass. One is due when part of the heap is new, and once more afterwards, because Go
// releases memory after a load ends. The arguments are the heap size and the cumulative bytes allocated.
func (s *passScheduler) due(heap, allocated uint64) bool {
	if heap < minHeap {
		return false
	}
	isNew := allocated-s.allocatedAtLastPass >= max(minHeap, heap)/16
	due := isNew || s.again
	if s.again = isNew; due {
		s.allocatedAtLastPass = allocated
	}
	return due
}

// isSupported reports whether the kernel creates 2 MiB pages on request, which requires Linux 6.1.
func isSupported() bool {
	if _, _, err := unix.Syscall(unix.SYS_MADVISE, 0, 0, unix.MADV_COLLAPSE); err != 0 {
		return false
	}
	enabled, err1 := os.ReadFile(sysfsDir + "enabled")
	size, err2 := os.ReadFile(sysfsDir + "hpage_pmd_size")
	return err1 == nil && err2 == nil && !strings.Contains(string(enabled), "[never]") && strings.TrimSpace(string(size)) == "2097152"
}

// collapseHeap collapses the resident ranges of the heap into huge pages, until stop returns true.
func collapseHeap(stop func() bool) {
	self, err := procfs.Self()
	if err != nil {
		return
	}
	maps, _ := self.ProcMaps()
	for _, m := range maps {
		if m.Inode == 0 && m.Perms.Private && m.Perms.Write && m.EndAddr-m.StartAddr >= minHeap/2 {
			collapseRange(stop, (m.StartAddr+hugeBytes-1)&^(hugeBytes-1), m.EndAddr&^(hugeBytes-1))
		}
	}
}

// collapseRange is collapseHeap for the addresses in [from, to).
func collapseRange(stop func() bool, from, to uintptr) {
	for ; from < to && !stop(); from += hugeBytes {
		if !isFull(from) {
			continue
		}
		start := time.Now()
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, from, hugeBytes, unix.MADV_COLLAPSE) // on failure the range is unchanged
		if took := time.Since(start); took >= noopThreshold {
			time.Sleep(backoffFactor * took)
		}
	}
}

// isFull reports whether all small pages of the 2 MiB range at address are resident.
func isFull(address uintptr) bool {
	var present [hugeBytes / 4096]byte
	if _, _, err := unix.Syscall(unix.SYS_MINCORE, address, hugeBytes, uintptr(unsafe.Pointer(&present))); err != 0 {
		return false // the range was unmapped
	}
	return !slices.ContainsFunc(present[:], func(p byte) bool { return p&1 == 0 })
}
