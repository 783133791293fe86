package command_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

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

func TestMergedRepliesMatchSinglePartition(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		one, many := catalogtest.NewCluster(1), catalogtest.NewCluster(rapid.SampledFrom([]uint32{2, 16}).Draw(t, "partitions"))
		key := rapid.Custom(func(t *rapid.T) string { return fmt.Sprintf("k%d", rapid.IntRange(0, 30).Draw(t, "k")) })
		for range rapid.IntRange(1, 20).Draw(t, "commands") {
			keys := rapid.SliceOfN(key, 1, 10).Draw(t, "keys")
			line := rapid.SampledFrom([]string{"MSET", "MGET", "DEL", "UNLINK", "EXISTS", "TOUCH", "MSETEX", "DBSIZE", "FLUSHALL", "GET"}).
				Draw(t, "name")
			switch line {
			case "MSET":
				for i, k := range keys {
					line += fmt.Sprintf(" %s v%d", k, i)
				}
			case "MSETEX":
				line += fmt.Sprintf(" %d", len(keys))
				for i, k := range keys {
					line += fmt.Sprintf(" %s w%d", k, i)
				}
				line += rapid.SampledFrom([]string{"", " EX 100", " KEEPTTL", " EX 0", " FOO"}).Draw(t, "options")
			case "GET":
				line += " " + keys[0]
			case "DBSIZE", "FLUSHALL":
			default:
				line += " " + strings.Join(keys, " ")
			}
			proto := rapid.SampledFrom([]uint8{2, 3}).Draw(t, "proto")
			a, b := catalogtest.Call(t, line), catalogtest.Call(t, line)
			a.Out.Proto, b.Out.Proto = proto, proto
			require.Equal(t, one.Do(a), many.Do(b), line)
		}
	})
}

func TestPartialWriteErrorIsNotRetriable(t *testing.T) {
	const unavailable, unknown = command.ClusterDown + " there is no leader", command.UnknownResult + " nobody knows"
	c := catalogtest.NewCluster(16)
	for _, test := range []struct {
		line string
		fail func(part int) string // "" runs the part
		want string
	}{
		{"MSET a 1 b 2 c 3", func(int) string { return unavailable }, "-" + unavailable},
		{"MSET a 1 b 2 c 3", func(i int) string { return []string{"", unavailable, ""}[i] },
			"-UNKNOWNRESULT some of the keys were written, others were not: " + unavailable},
		{"MSET a 1 b 2 c 3", func(i int) string { return []string{"", command.ErrOOM, ""}[i] },
			"-UNKNOWNRESULT some of the keys were written, others were not: " + command.ErrOOM},
		{"DEL a b c", func(i int) string { return []string{"DISKFULL no space", "", ""}[i] },
			"-UNKNOWNRESULT some of the keys were written, others were not: DISKFULL no space"},
		{"MSET a 1 b 2 c 3", func(int) string { return command.ErrOOM }, "-" + command.ErrOOM},
		{"MSET a 1 b 2 c 3", func(i int) string { return []string{unavailable, unknown, command.ErrOOM}[i] }, "-" + unknown},
		{"MGET a b c", func(i int) string { return []string{"", unavailable, ""}[i] }, "-" + unavailable},
	} {
		call := catalogtest.Call(t, test.line)
		parts := c.Router.Route(nil, call)
		require.Len(t, parts, 3, "the keys must map to three partitions")
		command.Gather(call, parts)
		for i, p := range parts {
			if e := test.fail(i); e != "" {
				p.Call.Fail(e)
				continue
			}
			p.Call.Run(c.Stores[p.Partition])
			p.Call.Finish()
		}
		require.Equal(t, test.want+"\r\n", string(call.Wait()), test.line)
	}
}

func TestInvalidCallIsRejectedBeforeSplitting(t *testing.T) {
	c := catalogtest.NewCluster(16)
	require.Equal(t, "-ERR wrong number of arguments for 'mset' command\r\n", c.Do(catalogtest.Call(t, "MSET a 1 b 2 c")))
	require.Equal(t, ":0\r\n", c.Do(catalogtest.Call(t, "DBSIZE")))
}

func TestInterdependentKeysRequireOneSlot(t *testing.T) {
	c := catalogtest.NewCluster(16)
	for _, line := range []string{
		"MSETNX a 1 b 2", "MSETEX 2 a 1 b 2 NX", "MSETEX 2 a 1 b 2 EX 10 xx", "RENAME a b", "RENAMENX a b", "COPY a b", "LCS a b", "BITOP OR a b",
		"BITOP OR a a b",
	} {
		require.Equal(t, "-"+command.ErrCrossSlotPlain+"\r\n", c.Do(catalogtest.Call(t, line)), line)
	}
	require.Equal(t, ":1\r\n", c.Do(catalogtest.Call(t, "MSETEX 3 a 1 b 2 c 3 EX 10")))
	require.Equal(t, "*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n3\r\n", c.Do(catalogtest.Call(t, "MGET a b c")))
	require.Equal(t, ":10\r\n", c.Do(catalogtest.Call(t, "TTL c")))
	require.Equal(t, "-ERR syntax error\r\n", c.Do(catalogtest.Call(t, "MSETEX 2 a 1 b 2 FOO")))
	require.Equal(t, "-ERR wrong number of key-value pairs\r\n", c.Do(catalogtest.Call(t, "MSETEX 3 a 1 b 2")))
}

// TestSinglePartitionAllowsCrossSlotKeys checks that with a single partition, atomic commands accept keys in any slots, except
// from cluster clients.
func TestSinglePartitionAllowsCrossSlotKeys(t *testing.T) {
	c := catalogtest.NewCluster(1)
	require.Equal(t, ":1\r\n", c.Do(catalogtest.Call(t, "MSETNX a 1 b 2")))
	require.Equal(t, "+OK\r\n", c.Do(catalogtest.Call(t, "RENAME a c")))
	call := catalogtest.Call(t, "RENAME c b")
	call.Cluster = true
	require.Equal(t, "-"+command.ErrCrossSlot+"\r\n", c.Do(call))
}

func TestRoutingOneKeyAllocatesNothing(t *testing.T) {
	r, call := catalogtest.Router(16), catalogtest.Call(t, "GET k")
	parts := make([]command.Part, 0, 1)
	require.Zero(t, testing.AllocsPerRun(100, func() {
		call.Reset(call.Spec, call.Args, 2)
		parts = r.Route(parts, call)
		command.Gather(call, parts)
	}))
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
