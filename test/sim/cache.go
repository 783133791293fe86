package sim

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// With Config.Cache, the nodes have small and unequal memory limits and the policy volatile-lfu, and a client writes far more keys
// with a TTL than fit. The other checks then show that the replicas stay equal, that all watchers see the same evictions, and
// that no other key is evicted. It cannot be combined with other workloads that set a TTL.

const cacheValueBytes = 32 << 10

// memoryLimit returns the memory limit of a machine; 0 means none.
func (m *machine) memoryLimit() uint64 {
	if !m.w.config.Cache {
		return 0
	}
	mebibytes := 3 + slices.Index(m.w.machines, m)%3
	if m.w.config.Splits {
		mebibytes += 3 // each partition keeps up to 256 KiB of watch history, which cannot be evicted
	}
	return uint64(mebibytes) << 20
}

// nextCacheWrite adds a key to the cache, which must not be refused.
func (c *clients) nextCacheWrite(n int) {
	if c.stopped {
		return
	}
	random := c.w.random("cache")
	c.w.after(between(random, 10*time.Millisecond, 60*time.Millisecond), nil, func() { c.nextCacheWrite(n + 1) })
	p := c.w.machines[random.IntN(len(c.w.machines))].process
	if p == nil || p.node == nil {
		return
	}
	key, tx := "cached"+strconv.Itoa(n), new(command.Transaction)
	for _, words := range [][]string{{"SETRANGE", key, strconv.Itoa(cacheValueBytes), "x"}, {"EXPIRE", key, "100000"}} {
		args := bytesOf(words)
		tx.Add(catalog.Commands.Lookup(args[0]), args, 2)
	}
	spec, args := tx.Command(nil)
	call := command.NewCall(spec, args, 2)
	call.OnComplete = func(call *command.Call) {
		switch reply := string(call.Out.Buf); {
		case strings.HasPrefix(reply, "-OOM"):
			c.w.fail("a write to the cache got %q", reply)
		case reply[0] == '*':
			c.cachedBytes += cacheValueBytes
		}
	}
	c.w.after(0, p, func() { p.submit(call) })
}
