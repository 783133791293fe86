package kvnode

import (
	"context"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/node"
)

// Data is stored in pointer-free blocks, which the garbage collector does not scan. By default Go lets garbage grow to
// the size of the live heap, including the data, which would double memory use. The node therefore limits the garbage
// between collections to an eighth of the live heap, but at least 16 MiB, which means a few collections per second
// under the heaviest load.
//
// When a load ends, the memory it used is returned to the operating system. That stalls commands for tens of
// milliseconds with a large heap, so while any writes continue it is left to the runtime, which releases memory
// gradually.
const (
	minGarbage     = 16 << 20
	garbageDivisor = 8
	gcTuneInterval = time.Second
	quietBytes     = 4 << 20 // allocated per interval by a node that only writes snapshots
	quietWrites    = 50      // log writes per interval
	liveHeapBytes  = "/gc/heap/live:bytes"
	allocatedBytes = "/gc/heap/allocs:bytes"
)

// gcPercent returns the argument for debug.SetGCPercent, given the size of the live heap.
func gcPercent(live uint64) int {
	garbage := max(minGarbage, live/garbageDivisor)
	return int(garbage * 100 / max(live, minGarbage/4))
}

const (
	// programBytes is the memory that Go's limit does not count: the resident part of the executable, and a margin.
	programBytes = 38 << 20
	// minHeapSlack is the room above the live heap that keeps the garbage collector from running continuously.
	minHeapSlack = 12 << 20
	// minAllocation is the room for new objects that goalFloor leaves between two collections.
	minAllocation = 6 << 20
	// goalMargin leaves room for programBytes and for a late collection within 64 MiB above the size of the container.
	goalMargin = 16 << 20
)

// heapLimit returns the argument for debug.SetMemoryLimit. ceiling is normally nine tenths of the container's limit. In
// a small container, the last tenth cannot hold the executable, so the limit is lower while the live heap allows that.
func heapLimit(ceiling, live int64) int64 {
	return min(ceiling, max(ceiling-max(0, programBytes-ceiling/9), live+minHeapSlack))
}

// heapGoal returns a limit for the heap that applies even outside a container. Only a node with tiering has one, because reading cold
// values makes garbage so fast that the heap overshoots. It is the size of the container that has this data limit, plus a margin.
func heapGoal(tiering bool, dataLimit uint64) int64 {
	if !tiering {
		return math.MaxInt64
	}
	return int64(dataLimit/3*4) + goalMargin
}

// goalFloor returns the limit that replaces a lower heapGoal, at which the garbage collector would run continuously. Go's limit also
// covers the overhead, and the runtime keeps 3% of it unused.
func goalFloor(live, overhead int64) int64 {
	return live + max(minHeapSlack, live/garbageDivisor, overhead+live/32+minAllocation)
}

// heapOverhead returns the runtime's memory that is neither objects nor free pages: gaps between objects, stacks and metadata.
func heapOverhead() int64 {
	s := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(s)
	return int64(s[0].Value.Uint64() - s[1].Value.Uint64() - s[2].Value.Uint64() - s[3].Value.Uint64())
}

// idleDetector detects the end of a load.
type idleDetector struct{ seen, released, writes uint64 }

// shouldRelease reports whether much was allocated since it last returned true, and the node has been quiet since the
// previous call. Its arguments are the cumulative bytes allocated and log writes.
func (d *idleDetector) shouldRelease(allocated, writes uint64) bool {
	quiet := allocated-d.seen < quietBytes && writes-d.writes < quietWrites
	d.seen, d.writes = allocated, writes
	if !quiet || allocated-d.released < minGarbage {
		return false
	}
	d.released = allocated
	return true
}

// isGCTuned reports whether tuneGC is in charge of the garbage collector's settings.
func isGCTuned() bool { return os.Getenv("GOGC") == "" }

// tuneGC adapts the garbage collector to the size of the live heap until ctx ends, and releases memory after a load. It
// does nothing if GOGC is set. The heap stays below its goal unless the live heap needs more.
func tuneGC(ctx context.Context, running *atomic.Pointer[node.Node], limits *atomic.Pointer[memoryLimits]) {
	if !isGCTuned() {
		return
	}
	ticker := time.NewTicker(gcTuneInterval)
	defer ticker.Stop()
	sample := []metrics.Sample{{Name: liveHeapBytes}, {Name: allocatedBytes}}
	var load idleDetector
	defer func() { debug.SetMemoryLimit(limits.Load().ceiling) }()
	collected := make(chan struct{}, 1)
	signalAfterGC(collected)
	limit := debug.SetMemoryLimit(-1)
	for set, ticked := 0, true; ; {
		metrics.Read(sample)
		live := int64(sample[0].Value.Uint64())
		now := limits.Load()
		wanted := min(heapLimit(now.ceiling, live), max(now.goal, goalFloor(live, heapOverhead())))
		if wanted != limit {
			debug.SetMemoryLimit(wanted)
			limit = wanted
		}
		if n := running.Load(); ticked && n != nil && load.shouldRelease(sample[1].Value.Uint64(), n.Log().Stats().Writes) {
			n.Log().EvictCache()
			debug.FreeOSMemory()
		}
		// SetGCPercent briefly stops the world, so skip small changes.
		if want := gcPercent(sample[0].Value.Uint64()); 10*max(want-set, set-want) > set {
			debug.SetGCPercent(want)
			set = want
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			ticked = true
		case <-collected: // a small heap can grow several times over between two ticks
			ticked = false
			signalAfterGC(collected)
		}
	}
}

// signalAfterGC sends to a buffered channel after the next garbage collection.
func signalAfterGC(c chan<- struct{}) {
	runtime.AddCleanup(new(*byte), func(c chan<- struct{}) { c <- struct{}{} }, c)
}
