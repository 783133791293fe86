package hugepages

import (
	"bytes"
	"os"
	"strconv"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/ringkv/ringkv/test/measure"
)

// inHugePages returns the process's memory in huge pages and its total resident memory, in KiB.
func inHugePages(t *testing.T) (huge, all int) {
	t.Helper()
	b, err := os.ReadFile("/proc/self/smaps_rollup")
	require.NoError(t, err)
	for line := range bytes.Lines(b) {
		words := bytes.Fields(line)
		n, _ := strconv.Atoi(string(words[1]))
		switch string(words[0]) {
		case "AnonHugePages:":
			huge = n
		case "Rss:":
			all = n
		}
	}
	return huge, all
}

// TestOnlyResidentRangesAreCollapsed maps one fully resident region, and one in which every second page is resident.
func TestOnlyResidentRangesAreCollapsed(t *testing.T) {
	if !isSupported() {
		t.Skip("transparent huge pages are unavailable")
	}
	const size, page = minHeap, 4 << 10
	for _, step := range []int{page, 2 * page} {
		b, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, unix.Munmap(b)) })
		for i := 0; i < size; i += step {
			b[i] = 1
		}
	}
	hugeBefore, before := inHugePages(t)
	collapseHeap(func() bool { return true })
	if enabled, _ := os.ReadFile(sysfsDir + "enabled"); !bytes.Contains(enabled, []byte("[always]")) {
		// otherwise the kernel creates some itself
		huge, _ := inHugePages(t)
		require.Equal(t, hugeBefore, huge, "a canceled pass creates no huge pages")
	}
	collapseHeap(func() bool { return false })
	huge, after := inHugePages(t)
	if measure.Enabled() {
		require.Greater(t, huge, size>>10/2, "at least half is collapsed; Linux may fail to allocate the rest")
		require.Less(t, after-before, size>>10/16, "untouched memory must not become resident")
	}
}

func TestRangeWithOneReleasedPageIsNotFull(t *testing.T) {
	if !isSupported() {
		t.Skip("transparent huge pages are unavailable")
	}
	b, err := unix.Mmap(-1, 0, hugeBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_POPULATE)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, unix.Munmap(b)) })
	require.NoError(t, unix.Madvise(b, unix.MADV_NOHUGEPAGE)) // or the kernel might fill the gap itself
	address := uintptr(unsafe.Pointer(&b[0]))
	require.True(t, isFull(address))

	require.NoError(t, unix.Madvise(b[hugeBytes-os.Getpagesize():], unix.MADV_DONTNEED)) // as the Go runtime releases memory
	require.False(t, isFull(address))
}

func TestPassRunsAfterAllocationAndOnceMore(t *testing.T) {
	var c passScheduler
	const heap = 16 * minHeap
	for i, step := range []struct {
		allocated uint64
		due       bool
	}{
		{heap, true}, {2 * heap, true}, // under load
		{2*heap + 100, true}, {2*heap + 200, false}, // the load has ended
		{2*heap + heap/32, false}, {2*heap + heap/8, true}, {2*heap + heap/8, true}, {2*heap + heap/8, false},
	} {
		require.Equal(t, step.due, c.due(heap, step.allocated), "look %d", i)
	}
	require.False(t, new(passScheduler).due(minHeap/2, 100*minHeap), "a small heap does not need huge pages")
}
