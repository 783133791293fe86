package hugepages

import (
	"context"
	"os"
	"runtime/metrics"
	"strings"
	"time"
	"unsafe"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

const (
	hugeBytes = 2 << 20
	// mostAbsent is how many of the small pages may be missing where a huge one is made.
	mostAbsent = 32
	// leastHeap is what the processor finds quickly in small pages.
	leastHeap = 16 << 20
	look      = 5 * time.Second
	// One is made at a time: it can take milliseconds, and who needs new memory meanwhile waits. Then others go on, for so
	// many times as long. One that is there already takes less than noTime.
	breath = 8
	noTime = 50 * time.Microsecond

	settings       = "/sys/kernel/mm/transparent_hugepage/"
	heapBytes      = "/memory/classes/heap/objects:bytes"
	allocatedBytes = "/gc/heap/allocs:bytes"
)

// Keep looks after the heap until ctx ends. While notNow says so it does nothing: pages that are about to be
// given back are not worth it.
func Keep(ctx context.Context, notNow func() bool) {
	if !isPossible() {
		return
	}
	ticker := time.NewTicker(look)
	defer ticker.Stop()
	sample, c := []metrics.Sample{{Name: heapBytes}, {Name: allocatedBytes}}, changes{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if metrics.Read(sample); !notNow() && c.due(sample[0].Value.Uint64(), sample[1].Value.Uint64()) {
			pass(func() bool { return ctx.Err() != nil || notNow() })
		}
	}
}

// changes tells when a part of the heap may be in small pages again.
type changes struct {
	passed uint64 // bytes that had been allocated at the last pass
	again  bool
}

// due tells whether it is time for a pass: when a part of the heap is new, and once more after it, because Go gives
// back what a load has left when that is over. It takes the bytes of the heap and those that the process has allocated
// in its life.
func (c *changes) due(heap, allocated uint64) bool {
	if heap < leastHeap {
		return false
	}
	isNew := allocated-c.passed >= max(leastHeap, heap)/16
	due := isNew || c.again
	if c.again = isNew; due {
		c.passed = allocated
	}
	return due
}

// isPossible tells whether Linux makes huge pages of that size when it is asked to, which it does since 6.1.
func isPossible() bool {
	if _, _, err := unix.Syscall(unix.SYS_MADVISE, 0, 0, unix.MADV_COLLAPSE); err != 0 {
		return false
	}
	enabled, err1 := os.ReadFile(settings + "enabled")
	size, err2 := os.ReadFile(settings + "hpage_pmd_size")
	return err1 == nil && err2 == nil && !strings.Contains(string(enabled), "[never]") && strings.TrimSpace(string(size)) == "2097152"
}

// pass makes huge pages of what is full, until it has to stop.
func pass(stop func() bool) {
	self, err := procfs.Self()
	if err != nil {
		return
	}
	maps, _ := self.ProcMaps()
	for _, m := range maps {
		if m.Inode == 0 && m.Perms.Private && m.Perms.Write && m.EndAddr-m.StartAddr >= leastHeap/2 {
			join(stop, (m.StartAddr+hugeBytes-1)&^(hugeBytes-1), m.EndAddr&^(hugeBytes-1))
		}
	}
}

// join is pass between two addresses.
func join(stop func() bool, from, to uintptr) {
	for ; from < to && !stop(); from += hugeBytes {
		if !isFull(from) {
			continue
		}
		began := time.Now()
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, from, hugeBytes, unix.MADV_COLLAPSE) // what fails stays as it was
		if took := time.Since(began); took >= noTime {
			time.Sleep(breath * took)
		}
	}
}

// isFull tells whether nearly all small pages are there that a huge one would have.
func isFull(address uintptr) bool {
	var present [hugeBytes / 4096]byte
	if _, _, err := unix.Syscall(unix.SYS_MINCORE, address, hugeBytes, uintptr(unsafe.Pointer(&present))); err != 0 {
		return false // the memory is gone
	}
	absent := 0
	for _, p := range present {
		absent += int(1 - p&1)
	}
	return absent <= mostAbsent
}
