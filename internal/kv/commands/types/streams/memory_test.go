package streams_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// A leader discards the reply and retries the read if its lease expired during the read.
func TestRetriedReadKeepsMemoryReservation(t *testing.T) {
	const entries, entryBytes = 10, 1 << 20
	ctx := catalogtest.NewContext()
	for range entries {
		catalogtest.Call(t, "XADD s * f "+strings.Repeat("v", entryBytes)).Run(ctx)
	}
	account := command.Account{Window: budget.Unlimited}
	account.Init(budget.New(1, func() uint64 { return 1 }), budget.Replies)
	var contexts command.ContextPool
	c := catalogtest.Call(t, "XREAD STREAMS s 0")
	c.Charge(&account, true)
	for range 2 {
		c.Out.Reset()
		contexts.Read(c, ctx.Store, catalogtest.Now, 0, 1, ring.Spread)
		_, _, deferred := c.Deferred()
		require.False(t, deferred)
		require.Greater(t, len(c.Out.Buf), entries*entryBytes)
	}
}

// Followers execute a group read with RESP2. The first entry exceeds the limit by one byte in that version, and is shorter in RESP3.
func TestAGroupReadEndsAtTheSameEntryInBothProtocolVersions(t *testing.T) {
	ctx := catalogtest.NewContext()
	catalogtest.Run(t, ctx, "XADD", "s", "1", "f", strings.Repeat("v", command.MaxStreamReadBytes-47))
	catalogtest.Run(t, ctx, "XADD", "s", "2", "f", "v")
	for proto, group := range map[uint8]string{2: "two", 3: "three"} {
		catalogtest.Run(t, ctx, "XGROUP", "CREATE", "s", group, "0")
		read := catalogtest.Call(t, "XREADGROUP GROUP "+group+" c STREAMS s >")
		read.Out.Proto = proto
		read.Run(ctx)
		require.NotContains(t, catalogtest.Run(t, ctx, "XPENDING", "s", group), "2-0", group)
	}
}
