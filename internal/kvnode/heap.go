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

// Data is kept in blocks without pointers, which cost the garbage collector nothing to
// look through. Go's default lets garbage grow to the size of all that lives, data
// included: as much memory again. So the node sets what may become garbage itself,
// between collections: an eighth of what lives, and no less than 16 MiB, which is a few
// collections per second under the heaviest load. What a load leaves behind when it ends
// goes back to the operating system. That holds commands up for tens of milliseconds in a large heap, so while writes go on,
// even few, it is left to Go, which does it bit by bit.
const (
	leastGarbage   = 16 << 20
	garbageShare   = 8
	garbageLook    = time.Second
	quietBytes     = 4 << 20 // allocated between two looks, when a node does no more than write snapshots
	quietWrites    = 50      // to the log between two looks
	liveHeapBytes  = "/gc/heap/live:bytes"
	allocatedBytes = "/gc/heap/allocs:bytes"
)

// garbagePercent returns what debug.SetGCPercent wants for a number of live bytes.
func garbagePercent(live uint64) int {
	garbage := max(leastGarbage, live/garbageShare)
	return int(garbage * 100 / max(live, leastGarbage/4))
}

// leftovers finds the moment after a load.
type leftovers struct{ seen, released, writes uint64 }

// due tells whether much was allocated since it last said so, and little has happened since the last
// look. It takes the bytes that the process has allocated in its life, and its writes to the log.
func (l *leftovers) due(allocated, writes uint64) bool {
	quiet := allocated-l.seen < quietBytes && writes-l.writes < quietWrites
	l.seen, l.writes = allocated, writes
	if !quiet || allocated-l.released < leastGarbage {
		return false
	}
	l.released = allocated
	return true
}

// boundGarbage adapts the garbage collector to what the node holds, until ctx ends. After a load it lets go of
// what only a load needs. GOGC in the environment overrides it.
func boundGarbage(ctx context.Context, running *atomic.Pointer[node.Node]) {
	if os.Getenv("GOGC") != "" {
		return
	}
	ticker := time.NewTicker(garbageLook)
	defer ticker.Stop()
	sample := []metrics.Sample{{Name: liveHeapBytes}, {Name: allocatedBytes}}
	var load leftovers
	for set := 0; ; {
		metrics.Read(sample)
		if n := running.Load(); n != nil && load.due(sample[1].Value.Uint64(), n.Log().Stats().Writes) {
			n.Log().Rest()
			debug.FreeOSMemory()
		}
		// Setting it stops all goroutines for a moment, so small changes are not worth it.
		if want := garbagePercent(sample[0].Value.Uint64()); 10*max(want-set, set-want) > set {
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
