package command_test

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestCallWakesWaiter(t *testing.T) {
	c := command.NewCall(catalog.Commands.Lookup([]byte("get")), catalogtest.Args("GET k"), 2)
	for i := range 1000 {
		c.Reset(c.Spec, c.Args, 2)
		var wg sync.WaitGroup
		wg.Go(func() { c.Complete([]byte("+OK\r\n")) })
		if i%2 == 0 {
			require.Equal(t, "+OK\r\n", string(c.Wait()))
		} else {
			<-c.Done()
		}
		wg.Wait()
		require.True(t, c.IsComplete())
		require.Equal(t, "+OK\r\n", string(c.Wait()))
	}
}

func TestCallCompletesOnce(t *testing.T) {
	c := command.NewCall(catalog.Commands.Lookup([]byte("get")), catalogtest.Args("GET k"), 2)
	c.Fail(command.ErrOOM)
	require.Panics(t, c.Finish)
}

func BenchmarkRead(b *testing.B) {
	var contexts command.ContextPool
	st := store.New(1)
	st.Set([]byte("k"), []byte("value"), 0)
	c := catalogtest.Call(b, "GET k")
	b.ReportAllocs()
	for b.Loop() {
		c.Reset(c.Spec, c.Args, 2)
		contexts.Read(c, st, catalogtest.Now, 0, 1, ring.Spread)
	}
}

func TestReadUsesGivenTime(t *testing.T) {
	var contexts command.ContextPool
	st := store.New(1)
	st.Set([]byte("k"), []byte("value"), catalogtest.Now+1)
	for now, want := range map[int64]string{catalogtest.Now: "$5\r\nvalue\r\n", catalogtest.Now + 2: "$-1\r\n"} {
		c := catalogtest.Call(t, "GET k")
		contexts.Read(c, st, now, 0, 1, ring.Spread)
		require.False(t, c.IsComplete())
		c.Finish()
		require.Equal(t, want, string(c.Wait()))
	}
}
