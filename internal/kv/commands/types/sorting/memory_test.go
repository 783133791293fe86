package sorting_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

func TestSortIsDeferredWithoutMemory(t *testing.T) {
	const elements = 20_000
	ctx := catalogtest.NewContext()
	catalogtest.Call(t, "RPUSH l"+strings.Repeat(" 2 1", elements/2)).Run(ctx)
	b := budget.New(1, func() uint64 { return 1 })
	var account command.Account
	account.Init(b, budget.Replies)
	var contexts command.ContextPool
	sort := func() *command.Call {
		c := catalogtest.Call(t, "SORT_RO l LIMIT 0 1")
		c.Charge(&account, true)
		contexts.Read(c, ctx.Store, catalogtest.Now, 0, 1, ring.Spread)
		return c
	}

	b.Add(budget.Requests, b.Capacity())
	_, need, deferred := sort().Deferred()
	require.True(t, deferred)
	require.EqualValues(t, elements*88, need)

	b.Add(budget.Requests, -b.Capacity())
	require.Equal(t, "*1\r\n$1\r\n1\r\n", string(sort().Out.Buf))
	require.Zero(t, b.Used())
}
