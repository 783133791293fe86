package kvnode

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/test/nodetest"
)

// newTestWatcher returns a watcher of a stand-in cgroup with 1 GiB, and a function that changes its memory.max.
func newTestWatcher(t *testing.T, f *flags) (w *memoryWatcher, resize func(limit any)) {
	root, before := t.TempDir(), debug.SetMemoryLimit(-1)
	t.Cleanup(func() {
		debug.SetMemoryLimit(before)
		scripts.ScaleCaches(0)
	})
	file := filepath.Join(root, "sys/fs/cgroup/memory.max")
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
	resize = func(limit any) { require.NoError(t, os.WriteFile(file, fmt.Appendln(nil, limit), 0o600)) }
	resize(1 << 30)
	return &memoryWatcher{flags: f, root: os.DirFS(root)}, resize
}

func TestNodeFollowsItsContainersMemoryLimit(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	t.Setenv("GOGC", "")
	w, resize := newTestWatcher(t, &flags{})
	first, err := w.refresh()
	require.NoError(t, err)
	n := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) {
		n.Options.MemoryLimit, n.Options.HeapLimit = first.data, first.usualHeap()
	}})[0]
	var running atomic.Pointer[node.Node]
	running.Store(n.Node)
	var background sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	defer background.Wait()
	defer stop()
	background.Go(func() { tuneGC(ctx, &running, &w.limits) })
	background.Go(func() { w.follow(ctx, &running, first, slog.New(slog.DiscardHandler)) })

	for _, container := range []int64{512 << 20, 2 << 30} {
		resize(container)
		data := container / 4 * 3
		require.EventuallyWithT(t, func(t *assert.CollectT) {
			require.EqualValues(t, data, n.Node.MemoryLimit())
			require.InEpsilon(t, data/6+data/4*3, n.Node.Budget().Capacity(), 0.01)
			require.Equal(t, container/10*9, debug.SetMemoryLimit(-1))
		}, nodetest.Timeout, 20*time.Millisecond)
	}
}

func TestChangedMemoryLimitAppliesToWrites(t *testing.T) {
	n := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) { n.Options.MemoryLimit = 64 << 20 }})[0]
	value := strings.Repeat("v", 64<<10)
	for i := range 128 {
		require.Equal(t, "+OK\r\n", n.Do("SET", fmt.Sprint(i), value))
	}
	replies := func(prefix string) func() bool {
		return func() bool { return strings.HasPrefix(n.Do("SET", "more", value+value), prefix) }
	}
	n.Node.SetMemoryLimits(4<<20, 0)
	require.Eventually(t, replies("-OOM"), nodetest.Timeout, 20*time.Millisecond)
	n.Node.SetMemoryLimits(64<<20, 0)
	require.Eventually(t, replies("+OK"), nodetest.Timeout, 20*time.Millisecond)
}

func TestFixedMemoryLimitsIgnoreAResize(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "3GiB")
	w, resize := newTestWatcher(t, &flags{memoryLimit: 100 << 20})
	debug.SetMemoryLimit(3 << 30) // as the runtime does at startup
	before, err := w.refresh()
	require.NoError(t, err)
	resize(2 << 30)
	after, err := w.refresh()
	require.NoError(t, err)
	require.Equal(t, before, after)
	require.EqualValues(t, 3<<30, debug.SetMemoryLimit(-1))
}

func TestUnusableMemoryLimitKeepsThePreviousOne(t *testing.T) {
	w, resize := newTestWatcher(t, &flags{tiering: true})
	before, err := w.refresh()
	require.NoError(t, err)
	for _, limit := range []string{"max", "garbage"} {
		resize(limit)
		_, err := w.refresh()
		require.Error(t, err)
		require.Equal(t, before, *w.limits.Load())
	}
}
