package kvnode

import (
	"context"
	"os"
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

// idleDetector detects the end of a load.
type idleDetector struct{ seen, released, writes uint64 }

// shouldRelease reports whether much was allocated since it last returned true, and the node has been quiet since the
// previous call. Its arguments are the cumulative bytes allocated and log writes.
func (l *idleDetector) shouldRelease(allocated, writes uint64) bool {
	quiet := allocated-l.seen < quietBytes && writes-l.writes < quietWrites
	l.seen, l.writes = allocated, writes
	if !quiet || allocated-l.released < minGarbage {
		return false
	}
	l.released = allocated
	return true
}

// tuneGC adapts the garbage collector to the size of the live heap until ctx ends, and releases memory after a load. It
// does nothing if GOGC is set.
func tuneGC(ctx context.Context, running *atomic.Pointer[node.Node]) {
	if os.Getenv("GOGC") != "" {
		return
	}
	ticker := time.NewTicker(gcTuneInterval)
	defer ticker.Stop()
	sample := []metrics.Sample{{Name: liveHeapBytes}, {Name: allocatedBytes}}
	var load idleDetector
	for set := 0; ; {
		metrics.Read(sample)
		if n := running.Load(); n != nil && load.shouldRelease(sample[1].Value.Uint64(), n.Log().Stats().Writes) {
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
		}
	}
}
