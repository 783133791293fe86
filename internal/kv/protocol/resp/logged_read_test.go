package resp

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// countingBackend counts calls to Submit.
type countingBackend struct {
	*fakeBackend
	n atomic.Int64
}

func (b *countingBackend) Submit(calls []*command.Call) {
	b.n.Add(1)
	b.fakeBackend.Submit(calls)
}

// A pipeline of interleaved reads and writes waits for the log once per group, not once per write.
func TestReadsAreBatchedWithPrecedingWrites(t *testing.T) {
	b := &countingBackend{fakeBackend: newFakeBackend()}
	_, address := startServer(t, b, Options{})
	c := dial(t, address)
	const times = 100
	c.sendAsync(strings.Repeat("SELECT 1\r\nSET k 1\r\nGET k\r\nINCR k\r\nEXISTS k\r\nZADD z 1 a\r\nZSCORE z a\r\nSELECT 0\r\nGET k\r\n",
		times))
	c.expect(strings.Repeat("+OK\r\n+OK\r\n$1\r\n1\r\n:2\r\n:1\r\n", 1) + ":1\r\n$1\r\n1\r\n+OK\r\n$-1\r\n" +
		strings.Repeat("+OK\r\n+OK\r\n$1\r\n1\r\n:2\r\n:1\r\n:0\r\n$1\r\n1\r\n+OK\r\n$-1\r\n", times-1))
	require.Less(t, b.n.Load(), int64(times/2), "the 300 reads should be batched with the preceding writes")
	all := infoOf(t, c, "commandstats")
	require.Contains(t, all, "cmdstat_get:calls=200,")
	require.Contains(t, all, "cmdstat_zscore:calls=100,")
	require.NotContains(t, all, "ringkv.")
	require.Contains(t, infoOf(t, c, "stats"), "keyspace_hits:100\r\nkeyspace_misses:100\r\n")
}

// Such a script may share keys with any earlier or later command, so it shares a group only with scripts, which the backend orders.
func TestScriptsWithUndeclaredKeysAreBarriers(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		rounds int64
	}{
		"script with declared keys":     {"return redis.call('RPUSH', KEYS[1], 'x')", 1},
		"script with an undeclared key": {"return redis.call('RPUSH', KEYS[1] .. '2', 'x')", 3},
	} {
		t.Run(name, func(t *testing.T) {
			b := &countingBackend{fakeBackend: newFakeBackend()}
			_, address := startServer(t, b, Options{})
			client := dial(t, address)
			eval := string(appendCommand(nil, []string{"EVAL", c.script, "1", "list"}))
			client.send("INCR n\r\n" + eval + eval + eval + "INCR n\r\n")
			client.expect(":1\r\n:1\r\n:2\r\n:3\r\n:2\r\n")
			require.Equal(t, c.rounds, b.n.Load())
		})
	}
}
