package node

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
)

// Keys a to d belong to four partitions.
func TestTxnWithKeyspaceWideCommands(t *testing.T) {
	t.Parallel()
	nodes := startTxnCluster(t, 3, 8, 3)
	for i, test := range []struct {
		lines []string
		reply string
	}{
		{[]string{"SET a 1", "SET b 2", "DBSIZE", "ringkv.flushdb", "DBSIZE", "SET c 3", "RANDOMKEY", "DBSIZE"}, "*8 +OK +OK :2 +OK :0 +OK $1 c :1"},
		{[]string{"FLUSHALL", "DBSIZE"}, "*2 +OK :0"},
		{[]string{"FLUSHALL nonsense", "SET d 4"}, "*2 -ERR syntax error +OK"},
		{[]string{"SCAN 9999999999999999"}, "*1 -ERR invalid cursor"},
		{[]string{"SET " + inDatabase(1, "k") + " v", "DBSIZE"}, "*2 +OK :1"},
		{[]string{"ringkv.swapdb 0 1"}, "*1 +OK"},
		{[]string{"GET k", "GET " + inDatabase(1, "d"), "DBSIZE"}, "*3 $1 v $1 4 :1"},
		{[]string{"ringkv.swapdb 0 1", "DBSIZE"}, "-ERR SWAPDB must be the only command in its transaction"},
		// From here on, the transactions copy values between partitions.
		{[]string{"FLUSHALL"}, "*1 +OK"},
		{[]string{"SET a 1", "SET b 2", "RENAME a c", "DBSIZE", "ringkv.flushdb", "DBSIZE", "SET d 4", "RANDOMKEY"}, "*8 +OK +OK +OK :2 +OK :0 +OK $1 d"},
		{[]string{"MGET a b c d"}, "*1 *4 $-1 $-1 $-1 $1 4"},
		{[]string{"RENAME d a", "FLUSHALL"}, "-ERR 'flushall' affects all keys, and"},
		{[]string{"RPUSH names a b c", "MSET w:a 3 w:b 1 w:c 2", "SORT names BY w:* GET # GET w:*", "SORT names BY w:* STORE d"}, "*4 :3 +OK *6 $1 b $1 1 $1 c $1 2 $1 a $1 3 :3"},
		{[]string{"LRANGE d 0 -1"}, "*1 *3 $1 b $1 c $1 a"},
	} {
		require.Contains(t, flattenReply(nodes[i%3].exec(nil, test.lines...)), test.reply, "%q", test.lines)
	}
	// A script in a transaction can access undeclared keys, regardless of the other commands.
	script := func(text string) [][]byte {
		return [][]byte{[]byte("ringkv.run"), []byte("eval"), nil, nil, nil, []byte(text), []byte("1"), []byte("a"), []byte("b")}
	}
	for text, reply := range map[string]string{
		"redis.call('SET', ARGV[1], 'reached') return redis.call('GET', ARGV[1])": "*2 +OK $7 reached",
		"return redis.call('INCR', KEYS[1])":                                      "*2 +OK :2",
	} {
		var tx command.Transaction
		tx.Add(catalog.Commands.Lookup([]byte("set")), [][]byte{[]byte("set"), []byte("a"), []byte("1")}, 2)
		tx.Add(catalog.Commands.Lookup([]byte("ringkv.run")), script(text), 2)
		spec, args := tx.Command(nil)
		require.Equal(t, strings.Contains(text, "ARGV"), spec.NodeCoordinated, "a script that uses only declared keys needs no coordination")
		require.Equal(t, reply, flattenReply(nodes[1].call(spec, args)), text)
	}
	watched := nodes[0].watch("a")
	require.Equal(t, "+OK", flattenReply(nodes[1].do("SET", "a", "x")))
	require.Equal(t, "*-1", flattenReply(nodes[0].exec(watched, "FLUSHALL")))
	require.Equal(t, "$1 x", flattenReply(nodes[2].do("GET", "a")))
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, retryAfter)
}

// Some clients replace all keys, while others read them and write an unrelated key.
func TestFlushInTxnIsAtomic(t *testing.T) {
	t.Parallel()
	nodes := startTxnCluster(t, 3, 8, 3)
	var replaced, readCount atomic.Int64
	var clients sync.WaitGroup
	shouldContinue := func() bool { return !t.Failed() && (replaced.Load() < 20 || readCount.Load() < 20) }
	for i, value := range []string{"x", "y"} {
		clients.Go(func() {
			for shouldContinue() {
				reply := flattenReply(nodes[i].exec(nil, "ringkv.flushdb", "SET a "+value, "SET b "+value, "SET c "+value, "SET d "+value, "DBSIZE"))
				if reply != "*6 +OK +OK +OK +OK +OK :4" {
					t.Errorf("replace: %q", reply)
				}
				replaced.Add(1)
			}
		})
		clients.Go(func() {
			for shouldContinue() {
				reply := nodes[i+1].exec(nil, "GET a", "GET b", "GET c", "GET d")
				values, ok := command.Elements([]byte(reply))
				if !ok || strings.Count(reply, string(values[0])) != 4 {
					t.Errorf("look: %q", reply)
				}
				nodes[i+1].do("SET", "other", value)
				readCount.Add(1)
			}
		})
	}
	clients.Wait()
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, retryAfter)
}
