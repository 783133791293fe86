package node

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/txn"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// These tests compare one partition with several, in which keys a to d belong to four different ones.

// latestScript is like scriptArgs for a script of the latest batch format.
func latestScript(text string, keys ...string) []string {
	return append([]string{"ringkv.run", "eval/6", "", "", "", text, strconv.Itoa(len(keys))}, keys...)
}

// fill makes the nodes refuse writes that add data.
func fill(t *testing.T, nodes ...*testNode) {
	nodes[0].do("SETRANGE", "ballast", strconv.Itoa(2*mib), "x")
	for _, s := range nodes {
		s.node.admission.ledger.SetMemoryLimit(mib)
	}
	for _, s := range nodes {
		fixture.WaitFor(t, "a refusal", func() bool { return strings.HasPrefix(s.do("SET", "ballast2", "v"), "-OOM ") })
	}
}

func TestAFullNodeServesBlockedMovesAndRefusesNewOnes(t *testing.T) {
	t.Parallel()
	for _, partitions := range []int{1, 8} {
		s := startCluster(t, 1, partitions, 1)[0]
		s.do("RPUSH", "c", "1", "2", "3")
		blocked := []*command.Call{
			s.startBlocked("BLMOVE", "a", "b", "LEFT", "LEFT", "0"), s.startBlocked("BRPOPLPUSH", "a", "d", "0"),
			s.startBlocked("BLMOVE", "b", "e", "LEFT", "LEFT", "0"),
		}
		fill(t, s)
		require.Contains(t, s.do("BLMOVE", "a", "b", "LEFT", "LEFT", "0.01"), "-OOM ", "%d partitions", partitions)
		require.Equal(t, "+OK\r\n", s.do("RENAME", "c", "a"))
		require.Equal(t, "$1 1, $1 3, $1 1", repliesOf(blocked), "%d partitions", partitions)
		require.Contains(t, s.do("BLMOVE", "a", "b", "LEFT", "LEFT", "0"), "-OOM ")
		require.Equal(t, ":1\r\n", s.do("LLEN", "a"))
	}
}

func TestABlockedMoveOnAFullNodeSurvivesASplit(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	lower, upper := keyOf(0, 2), keyOf(1, 2)
	s.do("RPUSH", "source", "1", "2")
	blocked := []*command.Call{
		s.startBlocked("BLMOVE", lower, upper, "LEFT", "LEFT", "0"), s.startBlocked("BLMOVE", lower, "{"+lower+"}2", "LEFT", "LEFT", "0"),
	}
	fill(t, s)
	split(t, 0, s)
	require.Equal(t, "+OK\r\n", s.do("RENAME", "source", lower))
	require.Regexp(t, `^\$1 \d, \$1 \d$`, repliesOf(blocked))
}

func TestScriptsUseAllKeysOfOtherDatabases(t *testing.T) {
	t.Parallel()
	replies := sameReplies(t, func(s *testNode) (replies []string) {
		for database := 1; database <= 3; database++ { // at most one is in the partition of the script
			for _, anchor := range []string{"a", inDatabase(4, "")} {
				for _, line := range []string{"'DBSIZE'", "'KEYS', '*'", "'RANDOMKEY'", "'SCAN', 0", "'FLUSHDB'", "'GET', 'k'", "'SWAPDB', 0, 1"} {
					s.do("SET", inDatabase(database, "k"), "v")
					script := latestScript(fmt.Sprintf("redis.call('SELECT', %d) return {redis.pcall(%s)}", database, line), anchor)
					replies = append(replies, s.multi(script), flattenReply(s.do(script...)), s.do("EXISTS", inDatabase(database, "k")))
				}
			}
		}
		return replies
	})
	require.Equal(t, []string{"*1 *1 :1", "*1 :1"}, replies[:2])
}

func TestAScriptInATransactionComputesTheNamesOfItsCommands(t *testing.T) {
	t.Parallel()
	counter, anchor := inDatabase(4, "n"), inDatabase(4, "")
	replies := sameReplies(t, func(s *testNode) (replies []string) {
		run := func(commands ...[]string) {
			replies = append(replies, flattenReply(s.do(multi(commands...)...)))
		}
		for database := 1; database <= 4; database++ {
			selects := fmt.Sprintf("redis.call('SEL' .. 'ECT', %d) ", database)
			write := latestScript(selects+"return redis.call('INCR', 'k')", anchor)
			read := append([]string{"ringkv.runread", "eval_ro/6"}, latestScript(selects+"return redis.call('GET', 'k')", anchor)[2:]...)
			run([]string{"INCR", counter}, write, []string{"INCR", counter})
			run([]string{"GET", counter}, read)
			run([]string{"DEL", counter}, read)
			run([]string{"GET", "a"}, read)
			run([]string{"DBSIZE"}, write)
		}
		return replies
	})
	for transactions := range slices.Chunk(replies, 5) {
		require.Equal(t, []string{"*3 :1 :1 :2", "*2 $1 2 $1 1", "*2 :1 $1 1", "*2 $-1 $1 1", "*2 :0 :2"}, transactions)
	}
}

func TestATransactionThatStaysInItsDatabaseNeedsNoCoordinator(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	script := latestScript("return redis.call('IN' .. 'CR', 'k')", inDatabase(1, ""))
	require.Equal(t, "*2 :1 :2", flattenReply(s.do(multi(script, script)...)))
	require.Zero(t, s.node.txns.Stats().Calls.Load())
}

func TestScriptsSwapDatabases(t *testing.T) {
	t.Parallel()
	replies := sameReplies(t, func(s *testNode) (replies []string) {
		s.do("MSET", "a", "zero", "b", "zero", inDatabase(1, "a"), "one")
		for _, text := range []string{
			"redis.call('SWAPDB', 0, 1) return redis.call('MGET', 'a', 'b')",
			"redis.call('SET', 'b', 'new') redis.call('SWAPDB', 1, 0) redis.call('SELECT', 1) return redis.call('MGET', 'a', 'b')",
			"return redis.pcall('SWAPDB', 0, 'x')",
		} {
			replies = append(replies, flattenReply(s.do(latestScript(text, "a")...)))
		}
		stopped := latestScript("redis.call('SWAPDB', 0, 1) redis.call('SET', 'c', 'lost') while true do end", "a")
		_, afterRollback, _ := strings.Cut(s.multi(stopped, []string{"MGET", "a", "b", "c"}), "*3 ")
		return append(replies, afterRollback, flattenReply(s.do("MGET", "a", "b", "c", inDatabase(1, "a"), inDatabase(1, "b"))))
	})
	require.Equal(t, []string{
		"*2 $3 one $-1", "*2 $3 one $3 new", "-ERR invalid second DB index",
		"$4 zero $4 zero $-1", "*5 $4 zero $4 zero $-1 $3 one $3 new",
	}, replies)
}

func TestTheWritesOfAScriptNeedNotFitIntoItsCommit(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	pop := s.startBlocked("BLPOP", "d", "0")
	const blockBytes = 2 << 10
	limited := func(c *txn.Config) {
		c.BlockBytes = blockBytes
		intercepting(func(req *replica.Request) bool {
			tooLong := batch.CommandSize(req.Call.Args) > 2*blockBytes
			if tooLong {
				req.Call.Fail("ERR the step is too long")
			}
			return tooLong
		})(c)
	}
	const writes = `for i = 1, 100 do redis.call('APPEND', 'a', ('a'):rep(500)) redis.call('RPUSH', 'b', ('b'):rep(500) .. i) end
		redis.call('SET', 'c', ('c'):rep(9000)) redis.call('RPUSH', 'd', 'job') return 1`
	for _, first := range []string{"", "redis.call('FLUSHALL') "} { // which locks all partitions
		require.Equal(t, ":1\r\n", string(s.coordinate(limited, latestScript(first+writes, "a")...).Wait()))
		require.Equal(t, "*3 :50000 :100 :9000", flattenReply(s.exec(nil, "STRLEN a", "LLEN b", "STRLEN c")))
		require.Equal(t, popped("d", "job"), string(pop.Wait()))
	}
	require.Eventually(t, func() bool { return !hasStaged(s) && lockCount([]*testNode{s}) == 0 }, testTimeout, service.RetryAfter)
}

func TestATransactionSwapsLargeDatabases(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	size := s.do("SETRANGE", "long", strconv.Itoa(command.MaxCopiedBytes), "x")
	require.Equal(t, "*1\r\n+OK\r\n", s.exec(nil, "ringkv.swapdb 0 1"))
	require.Equal(t, size, s.do("STRLEN", inDatabase(1, "long")))
	require.Equal(t, "*2\r\n+OK\r\n:1\r\n", s.exec(nil, "ringkv.swapdb 0 1", "EXISTS long"))
	require.Equal(t, size, s.do("STRLEN", "long"))
}

func TestATransactionSeesTheResultOfItsSwap(t *testing.T) {
	t.Parallel()
	in1, members := func(key string) string { return inDatabase(1, key) }, ""
	for i := range 3000 {
		members += fmt.Sprintf(" %0100d", i)
	}
	replies := sameReplies(t, func(s *testNode) (replies []string) {
		run := func(lines ...string) { replies = append(replies, flattenReply(s.exec(nil, lines...))) }
		run("SET a 5", "ringkv.swapdb 0 1", "GET a", "GET "+in1("a"))
		run("SET a zero EXAT 9999999999", "SETRANGE long 400000 x", "SADD set"+members, "RPUSH list"+members, "HSET "+in1("set")+" f v")
		check := []string{"DBSIZE"}
		for _, key := range []func(string) string{func(key string) string { return key }, in1} {
			check = append(check, "GET "+key("a"), "EXPIRETIME "+key("a"), "GETRANGE "+key("long")+" 400000 -1", "LLEN "+key("list"),
				"LINDEX "+key("list")+" 1500", "SISMEMBER "+key("set")+fmt.Sprintf(" %0100d", 7), "SCARD "+key("set"), "GET "+key("gone"))
		}
		for _, lines := range [][]string{
			{"ringkv.swapdb 0 1", "EXISTS a"},
			{"LPOP " + in1("list"), "ringkv.swapdb 1 0", "RPOP list", "APPEND long y", "SADD set new", "KEYS l?st", "SCAN 0 MATCH set COUNT 1000"},
			{"ringkv.swapdb 0 1", "INCR a", "ringkv.swapdb 1 2", "ringkv.swapdb 0 0", "ringkv.swapdb 0 2", "ringkv.swapdb 2 1"},
			append([]string{"SET gone v PXAT 1", "ringkv.swapdb 0 1"}, check...),
			{"ringkv.flushdb", "SET b 1", "ringkv.swapdb 0 1", "DBSIZE", "GET " + in1("b")},
		} {
			run(lines...)
			run(check...)
		}
		for key, last := range map[string]string{in1("queue"): "ringkv.swapdb 0 1", "queue": "DBSIZE"} { // both lock all partitions
			pop := s.startBlocked("BLPOP", key, "0")
			s.exec(nil, "RPUSH queue job", last)
			require.Equal(t, popped("queue", "job"), fixture.Reply(t, pop))
		}
		require.Eventually(t, func() bool { return !hasStaged(s) && lockCount([]*testNode{s}) == 0 }, testTimeout, service.RetryAfter)
		return replies
	})
	require.Equal(t, "*4 +OK +OK $-1 $1 5", replies[0])
}

func TestAStreamedSwapChecksWatchedKeys(t *testing.T) {
	t.Parallel()
	s := startStreamingCluster(t, 1, 4)[0]
	s.do("SET", inDatabase(1, "k"), "v")
	keys := []string{inDatabase(1, "other"), "a", "b", inDatabase(3, "k")}
	for _, key := range keys {
		s.do("SET", key, "old")
	}
	for _, key := range keys {
		watched := s.watch(keys...)
		s.do("SET", key, "new")
		require.Equal(t, "*-1\r\n", s.exec(watched, "ringkv.swapdb 1 2"))
	}
	require.Equal(t, "*1\r\n+OK\r\n", s.exec(s.watch(keys...), "ringkv.swapdb 1 2"))
	require.Equal(t, bulk("v"), s.do("GET", inDatabase(2, "k")))
	require.Eventually(t, func() bool { return lockCount([]*testNode{s}) == 0 }, testTimeout, service.RetryAfter)
}

// The streams hold more than could be gathered. A read ends within b, and leaves c without entries.
func TestStreamReadsOfSeveralPartitionsEndAtTheSizeLimit(t *testing.T) {
	t.Parallel()
	value := strings.Repeat("v", 4*mib)
	replies := sameReplies(t, func(s *testNode) (replies []string) {
		for key, entries := range map[string]int{"a": 5, "b": 4, "c": 1} {
			s.do("XGROUP", "CREATE", key, "g", "0", "MKSTREAM")
			for i := range entries {
				s.do("XADD", key, strconv.Itoa(i+1), "f", value)
			}
		}
		require.True(t, strings.HasPrefix(s.do("XREAD", "STREAMS", "a", "b", "c", "0", "0", "0"), "*2\r\n"))
		reply := s.do("XREADGROUP", "GROUP", "g", "me", "STREAMS", "a", "b", "c", ">", ">", ">")
		replies = append(replies, fmt.Sprintf("%.4q %x", reply, sha256.Sum256([]byte(reply))))
		for _, key := range []string{"a", "b", "c"} {
			replies = append(replies, s.multi([]string{"XPENDING", key, "g"}, []string{"XGROUP", "CREATECONSUMER", key, "g", "me"}))
		}
		return replies
	})
	require.Equal(t, []string{"*2 *4 :3 $3 1-0 $3 3-0 *1 *2 $2 me $1 3 :0", "*2 *4 :0 $-1 $-1 *-1 :0"}, replies[2:])
}

// Each stream could fill the reply, and the client has memory for only one reply.
func TestXReadOfSeveralPartitionsNeedsMemoryForOneReply(t *testing.T) {
	t.Parallel()
	s, value := startCluster(t, 1, 8, 1)[0], strings.Repeat("v", 4*mib)
	for _, key := range []string{"a", "b", "c"} {
		for i := range 8 {
			s.do("XADD", key, strconv.Itoa(i+1), "f", value)
		}
	}
	want, read := s.do("XREAD", "STREAMS", "a", "0"), strings.Fields("XREAD STREAMS a b c 0 0 0")
	for header, args := range map[string][]string{"": read, "*1\r\n": multi(read)} {
		account := &command.Account{Window: 5 * command.MaxStreamReadBytes}
		account.Init(budget.New(0, nil), budget.Replies)
		call := s.newCall(args...)
		call.Atomic = header == ""
		call.Charge(account, true)
		reply := s.submit(call)
		require.True(t, reply == header+want, "%s: %.100q", args[0], reply)
	}
}

// A partition's reply omits the IDs that have no entries, so a stream's name does not tell its position in the merged reply.
func TestStreamThatIsNamedTwiceKeepsItsPositionInTheReply(t *testing.T) {
	t.Parallel()
	sameReplies(t, func(s *testNode) (replies []string) {
		for _, key := range []string{"a", "b"} {
			for _, id := range []string{"1", "2", "3"} {
				s.do("XADD", key, id, "f", "v")
			}
			s.do("XDEL", key, "3")
			s.do("XGROUP", "CREATE", key, "g", "$")
		}
		ids := []string{"0", "1", "2", "2-1", "3", "$", "+"}
		for _, first := range ids {
			for _, second := range ids {
				line := "XREAD COUNT 1 STREAMS a b a " + first + " 0 " + second
				read := strings.Fields(line)
				resp3 := s.newCall(read...)
				resp3.Out.Proto = 3
				replies = append(replies, line, s.do(read...), s.submit(resp3), s.doAtomic(line), s.multi(read))
			}
		}
		read := strings.Fields("XREADGROUP GROUP g me STREAMS a b a > 0 0")
		return append(replies, s.do(read...), s.multi(read))
	})
}
