package kvnode

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/node"
)

// memoryPollInterval is how often the cgroup's limit is read. Kubernetes resizes a container without a restart or a signal.
const memoryPollInterval = 2 * time.Second

// memoryLimits are the limits that follow from the container's.
type memoryLimits struct {
	data    uint64 // 0 for none
	ceiling int64  // see heapLimit; math.MaxInt64 for none
	goal    int64  // see heapGoal
}

// usualHeap returns the limit that heapLimit keeps while the live heap allows that, or 0 if the runtime has no limit.
func (l memoryLimits) usualHeap() int64 {
	if l.ceiling == math.MaxInt64 {
		return 0
	}
	return heapLimit(l.ceiling, 0)
}

// memoryWatcher keeps the limits of the process in line with its cgroup. --memory-limit and GOMEMLIMIT each fix one of them.
type memoryWatcher struct {
	flags *flags
	root  fs.FS // the root of the file system
	// limits is read by tuneGC. Only refresh changes it.
	limits atomic.Pointer[memoryLimits]
}

// read returns the limits for the cgroup as it is now.
func (w *memoryWatcher) read() (memoryLimits, error) {
	container, err := cgroupMemory(w.root)
	if err != nil {
		return memoryLimits{}, fmt.Errorf("read the cgroup memory limit (or set --memory-limit): %w", err)
	}
	limits := memoryLimits{data: container / 4 * 3, ceiling: math.MaxInt64}
	switch previous, isFixed := w.limits.Load(), os.Getenv("GOMEMLIMIT") != ""; {
	case isFixed && previous != nil: // tuneGC may have lowered the runtime's
		limits.ceiling = previous.ceiling
	case isFixed:
		limits.ceiling = debug.SetMemoryLimit(-1)
	case container > 0:
		limits.ceiling = int64(container / 10 * 9)
	}
	if w.flags.memoryLimit != 0 {
		limits.data = uint64(max(w.flags.memoryLimit, 0))
	}
	if w.flags.tiering && limits.data == 0 {
		return memoryLimits{}, errors.New("--tiering needs a memory limit: set --memory-limit, or run in a container that has one")
	}
	limits.goal = heapGoal(w.flags.tiering, limits.data)
	return limits, nil
}

// refresh reads the limits, and applies them to the garbage collector and the caches. After an error, the previous ones stay.
func (w *memoryWatcher) refresh() (memoryLimits, error) {
	limits, err := w.read()
	if err != nil {
		return limits, err
	}
	previous := w.limits.Swap(&limits)
	if previous == nil || !isGCTuned() {
		debug.SetMemoryLimit(limits.ceiling)
	}
	scripts.ScaleCaches(int64(limits.data))
	return limits, nil
}

// follow refreshes the limits until ctx ends, and passes them to the node once it runs. applied are those that the node is opened with.
func (w *memoryWatcher) follow(ctx context.Context, running *atomic.Pointer[node.Node], applied memoryLimits, logger *slog.Logger) {
	ticker := time.NewTicker(memoryPollInterval)
	defer ticker.Stop()
	for failing := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		limits, err := w.refresh()
		if err != nil && !failing {
			logger.Warn("keeping the previous memory limit", "error", err)
		}
		failing = err != nil
		n := running.Load()
		if failing || n == nil || limits == applied {
			continue
		}
		n.SetMemoryLimits(limits.data, limits.usualHeap())
		logger.Info("the container's memory limit has changed", "memoryLimit", limits.data, "previous", applied.data)
		applied = limits
	}
}
