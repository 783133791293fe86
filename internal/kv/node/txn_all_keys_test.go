package node

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/txn"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// Keys a to d belong to four partitions.
func TestTxnWithKeyspaceWideCommands(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	for i, test := range []struct {
		lines []string
		reply string
	}{
		{
			[]string{"SET a 1", "SET b 2", "DBSIZE", "ringkv.flushdb", "DBSIZE", "SET c 3", "RANDOMKEY", "DBSIZE"},
			"*8 +OK +OK :2 +OK :0 +OK $1 c :1",
		},
		{[]string{"FLUSHALL", "DBSIZE"}, "*2 +OK :0"},
		{[]string{"FLUSHALL nonsense", "SET d 4"}, "*2 -ERR syntax error +OK"},
		{[]string{"SCAN 9999999999999999"}, "*1 -ERR invalid cursor"},
		{[]string{"SET " + inDatabase(1, "k") + " v", "DBSIZE"}, "*2 +OK :1"},
		{[]string{"ringkv.swapdb 0 1"}, "*1 +OK"},
		{[]string{"GET k", "GET " + inDatabase(1, "d"), "DBSIZE"}, "*3 $1 v $1 4 :1"},
		{[]string{"ringkv.swapdb 0 1", "DBSIZE"}, "*2 +OK :1"},
		// From here on, the transactions copy values between partitions.
		{[]string{"FLUSHALL"}, "*1 +OK"},
		{
			[]string{"SET a 1", "SET b 2", "RENAME a c", "DBSIZE", "ringkv.flushdb", "DBSIZE", "SET d 4", "RANDOMKEY"},
			"*8 +OK +OK +OK :2 +OK :0 +OK $1 d",
		},
		{[]string{"MGET a b c d"}, "*1 *4 $-1 $-1 $-1 $1 4"},
		{[]string{"RENAME d a", "FLUSHALL", "SET b 1", "RENAME b c"}, "*4 +OK +OK +OK +OK"},
		{[]string{"MGET a b c d"}, "*1 *4 $-1 $-1 $1 1 $-1"},
		{
			[]string{"RPUSH names a b c", "MSET w:a 3 w:b 1 w:c 2", "SORT names BY w:* GET # GET w:*", "SORT names BY w:* STORE d"},
			"*4 :3 +OK *6 $1 b $1 1 $1 c $1 2 $1 a $1 3 :3",
		},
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
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, service.RetryAfter)
}

// Some clients replace all keys, while others read them and write an unrelated key.
func TestFlushInTxnIsAtomic(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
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
	require.Eventually(t, func() bool { return lockCount(nodes) == 0 }, testTimeout, service.RetryAfter)
}

// sameReplies runs steps on one partition and on eight, and requires the same replies. It returns them.
func sameReplies(t *testing.T, steps func(s *testNode) []string) []string {
	one, many := startCluster(t, 1, 1, 1), startCluster(t, 2, 8, 1)
	want := steps(one[0])
	require.Equal(t, want, steps(many[0]))
	require.Eventually(t, func() bool { return lockCount(many) == 0 && !hasStaged(many...) }, testTimeout, service.RetryAfter)
	return want
}

func (s *testNode) multi(commands ...[]string) string {
	return flattenReply(s.do(multi(commands...)...))
}

func TestFlushesAndScriptLoadsWorkBesideLargeValues(t *testing.T) {
	t.Parallel()
	size := strconv.Itoa(command.MaxCopiedBytes + 1<<20)
	inOne := func(args ...string) []string {
		return append([]string{"ringkv.insidewrite", inDatabase(1, "")}, args...)
	}
	replies := sameReplies(t, func(s *testNode) []string {
		s.do("SETRANGE", "a", size, "x")
		s.do("SET", inDatabase(1, "k"), "v")
		return []string{
			s.multi([]string{"ringkv.script", "load", "return 1"}, []string{"RENAME", "c", "d"}, []string{"EXISTS", "a"},
				inOne("flushdb"), []string{"EXISTS", inDatabase(1, "k")}),
			flattenReply(s.do("ringkv.scripts", "script", "exists", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db")),
			s.multi([]string{"EXISTS", "a", inDatabase(1, "k")}, []string{"FLUSHALL", "nonsense"}, []string{"FLUSHALL"}, []string{"EXISTS", "a"},
				[]string{"SETRANGE", "b", "1000000", "x"}, []string{"RENAME", "b", "c"}, []string{"DBSIZE"}),
			s.multi([]string{"DBSIZE"}, []string{"GETRANGE", "c", "1000000", "-1"}),
		}
	})
	require.Equal(t, []string{"*1 :1", "*7 :1 -ERR syntax error +OK :0 :1000001 +OK :1", "*2 :1 $1 x"}, replies[1:])
}

func TestScriptsFlushAllPartitions(t *testing.T) {
	t.Parallel()
	script := func(text string) []string { return []string{"ringkv.run", "eval/6", "", "", "", text, "1", "a"} }
	replies := sameReplies(t, func(s *testNode) (replies []string) {
		for _, flush := range []string{"FLUSHALL", "FLUSHDB"} {
			s.do("MSET", "a", "1", "b", "2", "c", "3", inDatabase(1, "k"), "v")
			flushAndIncrement := "redis.call('GET', 'c') redis.call('" + flush + "') local n = redis.call('INCR', 'b') "
			stopped := s.multi(script(flushAndIncrement+"while true do end"), []string{"MGET", "a", "b", "c"})
			require.Contains(t, stopped, "-ERR")
			replies = append(replies, stopped[strings.LastIndex(stopped, "*3"):],
				flattenReply(s.do(script(flushAndIncrement+"return {n, redis.call('DBSIZE')}")...)),
				flattenReply(s.do("MGET", "a", "b", "c", inDatabase(1, "k"))))
		}
		return replies
	})
	require.Equal(t, []string{"*3 $1 1 $1 2 $1 3", "*2 :1 :1", "*4 $-1 $1 1 $-1 $-1"}, replies[:3])
}

func TestScriptsListAnyNumberOfKeys(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	const count = 100_001 // more than could be gathered
	set := []string{"MSET"}
	for i := range count {
		set = append(set, "k"+strconv.Itoa(i), "v")
	}
	require.Equal(t, "+OK\r\n", s.do(set...))
	s.do("RPUSH", "list", "x")
	require.Equal(t, fmt.Sprintf("*4 :%d :%d $1 v :1", count, count+1-100), s.script(`
		local keys = redis.call('KEYS', 'k*')
		for i = 1, 100 do redis.call('DEL', keys[i]) end
		local lists = redis.call('SCAN', 0, 'COUNT', 1000000, 'TYPE', 'list')[2]
		return {#keys, redis.call('DBSIZE'), redis.call('GET', keys[101]), #lists}`, "0"))
	require.Equal(t, fmt.Sprintf(":%d\r\n", count+1-100), s.do("DBSIZE"))
}

// The transaction already holds locks when it lists the keys.
func TestATransactionListsASinglePartitionDatabaseThatItHasLocked(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 8, 1)[0]
	var commands [][]string
	for database := 1; database <= 3; database++ { // at most one is in the primary partition
		s.do("SET", inDatabase(database, "k"), "v")
		commands = append(commands, []string{"ringkv.inside", inDatabase(database, ""), "keys", "*"})
	}
	commands = append(commands, []string{"ringkv.flushdb"}, []string{"RENAME", "a", "b"})
	require.Equal(t, "*5"+strings.Repeat(" *1 $1 k", 3)+" +OK -ERR no such key", s.multi(commands...))
}

func TestScriptsCountKeysWithoutListingThem(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	s.do("MSET", "a", "1", "b", "2", "c", "3", inDatabase(1, "k"), "v")
	c := s.coordinate(func(c *txn.Config) { c.Router = withoutListings{c.Router} }, scriptArgs("ringkv.run", `
		local before = redis.call('DBSIZE')
		redis.call('DEL', 'a', 'b', 'missing')
		redis.call('MSET', 'b', 1, 'c', 1, 'd', 1, 'e', 1)
		local after = redis.call('DBSIZE')
		redis.call('SELECT', 1)
		return {before, after, redis.call('DBSIZE')}`, "a")...)
	require.Equal(t, "*3 :3 :4 :1", flattenReply(fixture.Reply(t, c)))
}

// withoutListings is a txn.Router that refuses KEYS.
type withoutListings struct{ txn.Router }

func (r withoutListings) Submit(calls []*command.Call) {
	if calls[0].Spec.Name == "scan" {
		r.Router.Submit(calls)
	} else {
		calls[0].Fail("ERR the keys were listed")
	}
}

// A script fetches one page for each SCAN, and shares its cursors with clients and transactions.
func TestScriptsScanOnePageAtATime(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	split(t, 0, s)
	merge(t, 4, s) // cursors now have a stamp
	const count = 3000
	set := []string{"MSET"}
	for i := range count {
		set = append(set, "k"+strconv.Itoa(i), "v")
	}
	require.Equal(t, "+OK\r\n", s.do(set...))
	seen, cursor, pages := map[string]int{}, "0", 0
	for more := true; more; more, pages = cursor != "0", pages+1 {
		require.Less(t, pages, count)
		var page []string
		switch pages % 3 {
		case 0:
			script := latestScript("return redis.call('SCAN', '" + cursor + "')")
			c := s.coordinate(func(c *txn.Config) { c.Router = withoutListings{c.Router} }, script...)
			page = strings.Fields(fixture.Reply(t, c))
		case 1:
			page = strings.Fields(s.do("SCAN", cursor))
		case 2: // SUNION needs a workspace
			page = strings.Fields(s.multi([]string{"SUNION", "a", "b"}, []string{"SCAN", cursor}))[2:]
		}
		cursor = page[2]
		for i := 5; i < len(page); i += 2 {
			seen[page[i]]++
		}
	}
	require.Greater(t, pages, 3)
	require.Len(t, seen, count)
	require.Equal(t, 1, slices.Max(slices.Collect(maps.Values(seen))))
}

func TestAScanInAScriptSeesItsWrites(t *testing.T) {
	t.Parallel()
	replies := sameReplies(t, func(s *testNode) []string {
		s.do("MSET", "a", "1", "b", "2", "c", "3", "other", "4")
		return []string{flattenReply(s.do(latestScript(`
			local function scan(...)
				local page = redis.call('SCAN', 0, 'COUNT', 100, ...)
				table.sort(page[2])
				return page[1] .. table.concat(page[2])
			end
			redis.call('DEL', 'a', 'b') redis.call('RPUSH', 'b', 1) redis.call('MSET', 'd', 1, 'long', 1)
			local seen = {scan('MATCH', '?'), scan('TYPE', 'list'), scan('MATCH', '?', 'TYPE', 'string'), redis.pcall('SCAN', 0, 'x').err}
			redis.call('FLUSHDB') redis.call('MSET', 'c', 1, 'e', 1)
			return table.concat(seen, ',') .. ',' .. scan()`)...))}
	})
	require.Contains(t, replies[0], " 0bcd,0b,0cd,ERR syntax error,0ce")
}

// One key moves between partitions all the time.
func TestKeysInATransactionIsASnapshot(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	s.do("SET", "a", "v")
	var done atomic.Bool
	var mover sync.WaitGroup
	mover.Go(func() {
		for i, names := 0, []string{"a", "b", "c", "d"}; !done.Load(); i++ {
			s.do("RENAME", names[i%4], names[(i+1)%4])
		}
	})
	defer mover.Wait()
	defer done.Store(true)
	for range 30 {
		require.Regexp(t, `^\*1 \*1 \$1 [a-d]$`, s.multi([]string{"KEYS", "*"}))
	}
}

// Each client takes a semaphore if it finds no holder.
func TestScriptsThatListKeysAreSerializable(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	for _, isHeld := range []string{"redis.call('KEYS', '*')[1]", "redis.call('SCAN', 0)[2][1]", "redis.call('RANDOMKEY')"} {
		s.do("FLUSHALL")
		script := "if " + isHeld + " then return 0 end return redis.call('INCR', KEYS[1])"
		var calls []*command.Call
		for _, key := range []string{"a", "b", "c", "d"} {
			calls = append(calls, s.coordinate(func(*txn.Config) {}, latestScript(script, key)...))
		}
		replies := strings.Split(repliesOf(calls), ", ")
		require.ElementsMatch(t, []string{":1", ":0", ":0", ":0"}, replies, isHeld)
	}
}
