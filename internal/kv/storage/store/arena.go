package store

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/heapguard"
)

const (
	// minChunk and maxChunk bound the size of a chunk in bytes. Chunks start small, so that a thousand nearly empty
	// partitions cost little. They grow with the arena, so that their unused tails are about 1% of it.
	minChunk = 4 << 10
	maxChunk = 256 << 10
	// A record above largeRecord gets a chunk of its own.
	largeRecord = maxChunk / 4

	// A location is a chunk number and an offset in units of 8 bytes.
	unitBits  = 15 // maxChunk / 8
	chunkBits = locationBits - unitBits
)

// location is the address of a record in the arena; 0 means none.
type location uint64

func makeLocation(chunk uint32, offset int) location {
	return location(chunk)<<unitBits | location(offset>>3)
}

func (l location) chunk() uint32 { return uint32(l >> unitBits) }
func (l location) offset() int   { return int(l&(1<<unitBits-1)) << 3 }

// arena is an append-only heap of records in chunks.
type arena struct {
	chunks    []chunk    // by number; number 0 is never used
	vacant    []uint32   // numbers of chunks that were freed
	groups    slotGroups // tracks the open chunks, which take new records
	allocated int64      // capacity of all chunks
	used      int64      // size of all records, live or dead
	live      int64      // size of all live records
	sincePass int64      // capacity of the chunks that were added since the last pass of a Swap

	// coldKeys is the number of live stubs, stubBytes their size, and coldBytes the size of their values.
	coldKeys             int
	stubBytes, coldBytes int64
}

type chunk struct {
	data  []byte // nil if the chunk is vacant or was given to another store
	tally *tally // nil until one of its records is tallied
	live  int32  // bytes of the live records, in units of 8
	// epoch is the snapshot epoch in which the chunk was allocated. Snapshots taken later may reference it.
	epoch uint32
	// minSlot and maxSlot bound the hash slots of its records.
	minSlot, maxSlot uint16
	group            uint8 // slot group the chunk was opened for
}

func (c *chunk) liveBytes() int64 { return int64(c.live) << 3 }

// record returns the record at l, or nil if its chunk was given to another store.
func (a *arena) record(l location) record {
	if data := a.chunks[l.chunk()].data; data != nil {
		return record(data[l.offset():])
	}
	return nil
}

func (a *arena) isOpen(n uint32) bool { return a.groups.open[a.chunks[n].group] == n }

// allocate reserves space for a record in the given hash slot and counts it as live. The caller must then call
// addToTally. If inspectOnSplit is set, the record goes into a chunk that a split cannot hand over without examining
// its records.
func (a *arena) allocate(size int, slot uint16, inspectOnSplit bool, epoch uint32) (location, record) {
	if inspectOnSplit {
		return a.allocateIn(anySlot, size, 0, ring.Slots-1, epoch)
	}
	return a.allocateIn(a.groups.of(slot), size, slot, slot, epoch)
}

// allocateIn is allocate for a given group, and a range of slots that includes the record's.
func (a *arena) allocateIn(group, size int, lowest, highest uint16, epoch uint32) (location, record) {
	n := a.groups.open[group]
	switch {
	case size > largeRecord:
		n = a.addChunk(size, epoch)
		a.chunks[n].group = uint8(group)
	case n == 0 || cap(a.chunks[n].data)-len(a.chunks[n].data) < size:
		n = a.addChunk(a.chunkSizeFor(size), epoch)
		a.groups.open[group], a.chunks[n].group = n, uint8(group)
	}
	c := &a.chunks[n]
	offset := len(c.data)
	c.data = c.data[:offset+size]
	c.live += int32(size >> 3)
	c.minSlot, c.maxSlot = min(c.minSlot, lowest), max(c.maxSlot, highest)
	a.used += int64(size)
	a.live += int64(size)
	return makeLocation(n, offset), record(c.data[offset:])
}

// addToTally adds a record to its chunk's tally, and removeFromTally subtracts it.
func (a *arena) addToTally(l location, r record) {
	if !r.isTallied() {
		return
	}
	c := &a.chunks[l.chunk()]
	if c.tally == nil {
		c.tally = new(tally)
	}
	c.tally.add(r)
	a.countCold(r, 1)
}

func (a *arena) removeFromTally(l location, r record) {
	if r.isTallied() {
		a.chunks[l.chunk()].tally.remove(r)
		a.countCold(r, -1)
	}
}

// countCold adds a record to the totals of the stubs if it is one, or subtracts it if sign is -1.
func (a *arena) countCold(r record, sign int) {
	if r.isCold() {
		a.coldKeys += sign
		a.stubBytes, a.coldBytes = a.stubBytes+int64(sign*r.size()), a.coldBytes+int64(sign)*int64(r.ref().Length)
	}
}

// nextChunkSize returns the size of the next chunk: up to 1/32 of a group's share of the arena, rounded to a size class
// of Go's allocator.
func (a *arena) nextChunkSize() int {
	size := minChunk
	for size < maxChunk && int64(size*a.groups.count()) <= a.allocated/64 {
		size *= 2
	}
	return size
}

// chunkSizeFor returns the size of a chunk that starts with a record of the given size. If only a few such records fit, it is the
// multiple of that size that wastes least, because the following records are likely to be similar.
func (a *arena) chunkSizeFor(record int) int {
	size := a.nextChunkSize()
	if record <= max(size/32, minChunk) {
		return size
	}
	best := 1
	for n := 2; n*record <= min(2*size, maxChunk); n++ {
		if allocatedSize(n*record)*best <= allocatedSize(best*record)*n {
			best = n
		}
	}
	return best * record
}

// Above largeSize Go's allocator rounds up to whole pages.
const (
	largeSize = 32 << 10
	pageSize  = 8 << 10
)

// sizeClasses lists the sizes from minChunk to largeSize that the allocator provides. It rounds other sizes up, by as much as a sixth.
var sizeClasses = func() (classes []int) {
	for size := minChunk; size <= largeSize; size++ {
		size = cap(slices.Grow([]byte(nil), size))
		classes = append(classes, size)
	}
	return classes
}()

// allocatedSize returns the memory that a chunk of at least minChunk bytes takes.
func allocatedSize(size int) int {
	if i, _ := slices.BinarySearch(sizeClasses, size); i < len(sizeClasses) {
		return sizeClasses[i]
	}
	return (size + pageSize - 1) &^ (pageSize - 1)
}

// vacantNumber reserves the number of a new chunk.
func (a *arena) vacantNumber() (n uint32) {
	if k := len(a.vacant); k > 0 {
		n, a.vacant = a.vacant[k-1], a.vacant[:k-1]
	} else {
		if len(a.chunks) == 0 {
			a.chunks = append(a.chunks, chunk{})
		}
		n = uint32(len(a.chunks))
		if n >= 1<<chunkBits {
			// This takes at least 128 GiB, so memory runs out long before.
			panic(fmt.Sprintf("store: a partition holds more than %d chunks", n))
		}
		a.chunks = append(a.chunks, chunk{})
	}
	return n
}

func (a *arena) addChunk(size int, epoch uint32) uint32 {
	n := a.vacantNumber()
	size = allocatedSize(size)
	heapguard.Before(size)
	a.chunks[n] = chunk{data: make([]byte, 0, size), epoch: epoch, minSlot: ring.Slots}
	a.allocated += int64(size)
	a.sincePass += int64(size)
	return n
}

// release counts a record as dead and reports whether its chunk has no live records left and can be freed.
func (a *arena) release(l location, r record) (empty bool) {
	a.removeFromTally(l, r)
	c, size := &a.chunks[l.chunk()], r.size()
	c.live -= int32(size >> 3)
	a.live -= int64(size)
	return c.live == 0 && !a.isOpen(l.chunk())
}

// free drops a chunk and returns its size.
func (a *arena) free(n uint32) int {
	size := cap(a.chunks[n].data)
	a.drop(n)
	a.vacant = append(a.vacant, n)
	return size
}

// drop discards a chunk and its records. Its number is not reused yet, because the index may still reference it.
func (a *arena) drop(n uint32) {
	c := &a.chunks[n]
	a.allocated -= int64(cap(c.data))
	a.used -= int64(len(c.data))
	a.live -= c.liveBytes()
	*c = chunk{}
}

// recycleDropped makes the numbers of all dropped chunks available for reuse.
func (a *arena) recycleDropped() {
	a.vacant = a.vacant[:0]
	for n := len(a.chunks) - 1; n > 0; n-- {
		if a.chunks[n].data == nil {
			a.vacant = append(a.vacant, uint32(n))
		}
	}
}
