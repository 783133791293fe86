package node

import (
	"bytes"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/service"
)

// script runs a script in the internal form that the RESP server submits.
func (s *testNode) script(text, keys string, args ...string) string {
	return flattenReply(s.do(append([]string{"ringkv.run", "eval", "", "", "", text, keys}, args...)...))
}

// changeLibraries runs a subcommand of FUNCTION as the RESP server does.
func (s *testNode) changeLibraries(args ...string) {
	parts, ok := command.Elements([]byte(s.do(append([]string{"ringkv.library", "function"}, args...)...)))
	require.True(s.t, ok)
	spread := []string{"ringkv.libraries"}
	for _, part := range parts[1:] {
		spread = append(spread, string(command.BulkText(part)))
	}
	require.Equal(s.t, "+OK", flattenReply(s.do(spread...)))
}

// Keys a to d belong to four partitions.
func TestScriptsAccessUndeclaredKeys(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	count := `for _, k in ipairs(ARGV) do redis.call('INCR', k) end return redis.call('MGET', unpack(ARGV))`
	require.Equal(t, "*4 $1 1 $1 1 $1 1 $1 1", nodes[0].script(count, "0", "a", "b", "c", "d"))
	require.Equal(t, "*2 $1 2 $1 2", nodes[1].script(count, "1", "c", "a", "b"), "with an unused declared key")

	// Writes made before the script reaches the undeclared key are not applied twice.
	next := `local n = redis.call('INCR', KEYS[1]) return {n, redis.pcall('INCR', 'b' .. n)}`
	require.Equal(t, "*2 :1 :1", nodes[2].script(next, "1", "e"))
	require.Equal(t, "$1 1", flattenReply(nodes[0].do("GET", "b1")))

	// The same holds if the script's own error looks like an internal one.
	for i, words := range []string{command.ErrNonLocalKey, "ERR " + command.ErrNonLocalKeysFragment} {
		fail := `redis.call('INCR', KEYS[1]) return redis.error_reply(ARGV[1])`
		require.Contains(t, nodes[i].script(fail, "1", "f", words), words)
		require.Equal(t, "$1 "+strconv.Itoa(i+1), flattenReply(nodes[0].do("GET", "f")))
	}

	var clients sync.WaitGroup
	for _, s := range nodes {
		clients.Go(func() {
			for range 10 {
				s.script(`redis.call('INCR', 'x' .. ARGV[1]) redis.call('INCR', 'y' .. ARGV[1])`, "0", "1")
			}
		})
	}
	clients.Wait()
	for _, key := range []string{"x1", "y1"} {
		require.Equal(t, "$2 30", flattenReply(nodes[0].do("GET", key)), key)
	}
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, service.RetryAfter)
}

// Like scripts, functions can access declared and undeclared keys in several partitions.
func TestFunctionsAccessKeysAcrossPartitions(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	library := `#!lua name=counting
		redis.register_function('count', function(keys, args)
			for _, k in ipairs(keys) do redis.call('INCR', k) end
			for _, k in ipairs(args) do redis.call('INCR', k) end
			return redis.call('MGET', unpack(keys))
		end)`
	nodes[0].changeLibraries("load", library)
	call := func(s *testNode, numkeys string, rest ...string) string {
		return flattenReply(s.do(append([]string{"ringkv.run", "fcall", "", "", "count", "", numkeys}, rest...)...))
	}
	require.Equal(t, "*3 $1 1 $1 1 $1 1", call(nodes[0], "3", "a", "b", "c"))
	require.Equal(t, "*1 $1 2", call(nodes[1], "1", "a", "d"))
	require.Equal(t, "$1 1", flattenReply(nodes[2].do("GET", "d")))
}

// A node has no replicas while it joins the cluster, and after it has been drained.
func TestNodeWithoutReplicasRunsStoredScripts(t *testing.T) {
	t.Parallel()
	nodes := []*testNode{startTestNode(t, "n1"), startTestNode(t, "n2")}
	m := testMap(nodes[:1], 8, 1)
	m.Members, m.BatchFormat = membersOf(nodes), formats.Latest
	publish(t, m, nodes...)
	waitReady(t, nodes...)
	require.Empty(t, nodes[1].node.replicas.All())
	call := func(how, name string) string {
		return flattenReply(nodes[1].do("ringkv.run", how, "", "", name, "", "2", "a", "b"))
	}
	body := func(result string) string { return "redis.call('MSET', KEYS[1], 1, KEYS[2], 1) return " + result }

	for _, version := range []string{"1", "2"} {
		nodes[0].changeLibraries("load", "replace", "#!lua name=lib\nredis.register_function('both', function(KEYS) "+body(version)+" end)")
		require.Equal(t, ":"+version, call("fcall", "both"))
		require.Equal(t, ":"+version, call("fcall", "both"), "from the node's copy")
	}
	nodes[0].changeLibraries("delete", "lib")
	require.Contains(t, call("fcall", "both"), "Function not found")

	digest := string(command.BulkText([]byte(nodes[0].do("SCRIPT", "LOAD", body("3")))))
	require.Equal(t, ":3", call("evalsha", digest))
	require.Equal(t, "+OK", flattenReply(nodes[0].do("SCRIPT", "FLUSH")))
	require.Contains(t, call("evalsha", digest), "NOSCRIPT")
}

func TestSortReadsKeysOfAllPartitions(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	require.Equal(t, ":4", flattenReply(nodes[0].do("RPUSH", "names", "a", "b", "c", "d")))
	require.Equal(t, "+OK", flattenReply(nodes[0].do("MSET", "w:a", "3", "w:b", "1", "w:c", "2", "t:b", "x")))
	sorted := "*8 $1 d $-1 $1 b $1 x $1 c $-1 $1 a $-1"
	for i, sort := range []string{"SORT", "SORT_RO"} {
		require.Equal(t, sorted, flattenReply(nodes[i].do(sort, "names", "BY", "w:*", "GET", "#", "GET", "t:*")), sort)
	}
	require.Equal(t, ":4", flattenReply(nodes[1].do("SORT", "names", "BY", "w:*", "DESC", "STORE", "order")))
	require.Equal(t, "*4 $1 a $1 c $1 b $1 d", flattenReply(nodes[2].do("LRANGE", "order", "0", "-1")))
	require.Equal(t, sorted, nodes[2].script(`return redis.call('SORT', KEYS[1], 'BY', 'w:*', 'GET', '#', 'GET', 't:*')`, "1", "names"))
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, service.RetryAfter)
}

func TestPatternAccessInScriptsAndTxns(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	fill := func() {
		for _, key := range []string{"a", "b", "c", "d", "dd"} {
			require.Equal(t, "+OK", flattenReply(nodes[0].do("SET", "p:"+key, key)))
		}
	}
	fill()
	clear := `local n = 0 for _, k in ipairs(redis.call('KEYS', ARGV[1])) do n = n + redis.call('DEL', k) end return n`
	require.Equal(t, ":4", nodes[1].script(clear, "0", "p:?"))
	require.Equal(t, "*1 $4 p:dd", flattenReply(nodes[0].do("KEYS", "*")))

	fill()
	scan := `redis.call('SET', 'p:new', '') return #redis.call('SCAN', 0, 'COUNT', 100, 'MATCH', 'p:*')[2]`
	require.Equal(t, ":6", nodes[2].script(scan, "0"))

	var tx command.Transaction
	for _, args := range []string{"KEYS p:d*", "DEL p:a p:d", "KEYS p:d*", "GET p:dd"} {
		words := bytes.Fields([]byte(args))
		tx.Add(catalog.Commands.Lookup(words[0]), words, 2)
	}
	spec, args := tx.Command(nil)
	require.Contains(t, []string{"*4 *2 $3 p:d $4 p:dd :2 *1 $4 p:dd $2 dd", "*4 *2 $4 p:dd $3 p:d :2 *1 $4 p:dd $2 dd"},
		flattenReply(nodes[1].submit(command.NewCall(spec, args, 2))))
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, service.RetryAfter)
}
