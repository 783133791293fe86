package server_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/nodetest"
)

// Keys in different partitions of a cluster that has four.
var keyA, keyB = nodetest.KeyOf(0, 4), nodetest.KeyOf(3, 4)

// onEveryPath runs a test on each node of two clusters, with one partition and with four. So commands run locally, on another
// node, and across partitions.
func onEveryPath(t *testing.T, test func(t *testing.T, n *nodetest.Node)) {
	t.Parallel()
	for _, partitions := range []int{1, 4} {
		t.Run(fmt.Sprint(partitions, " partitions"), func(t *testing.T) {
			t.Parallel()
			for _, n := range nodetest.Start(t, nodetest.Options{Nodes: 2, Partitions: partitions}) {
				dial(t, n, "FLUSHALL")
				test(t, n)
			}
		})
	}
}

func TestObjectIdleTimeIsAnError(t *testing.T) {
	t.Parallel()
	c := dial(t, startCluster(t)[0], "SET k v")
	const notTracked = "idle time not tracked"
	require.Contains(t, c.do("OBJECT", "IDLETIME", "k"), notTracked)
	require.Equal(t, "(nil)", c.do("OBJECT", "IDLETIME", "missing"))
	require.Contains(t, c.pipeline([]string{"SET", "k", "v"}, []string{"OBJECT", "IDLETIME", "k"})[1], notTracked)
	require.Contains(t, c.exec("SET k v", "OBJECT IDLETIME k"), notTracked)
	require.Contains(t, c.do("EVAL_RO", "return redis.call('OBJECT', 'IDLETIME', KEYS[1])", "1", "k"), notTracked)
	require.Contains(t, c.do("EVAL", "redis.call('SET', KEYS[1], 1) return redis.call('OBJECT', 'IDLETIME', KEYS[1])", "1", "k"), notTracked)
}

// pipeline sends the commands in one write and returns their replies.
func (c client) pipeline(commands ...[]string) (replies []string) {
	var request []byte
	for _, words := range commands {
		request = respclient.AppendCommand(request, words...)
	}
	require.NoError(c.t, c.Write(request))
	for range commands {
		replies = append(replies, c.next())
	}
	return replies
}

func TestEachScriptSeesALaterMicrosecond(t *testing.T) {
	const now = "local t = redis.call('time') local now = t[1] * 1000000 + t[2] "
	const record = now + "for _, key in ipairs(KEYS) do redis.call('zadd', key, now, string.format('%d', now)) end return now"
	onEveryPath(t, func(t *testing.T, n *nodetest.Node) {
		c := dial(t, n)
		for _, keys := range [][]string{{"1", keyA}, {"2", keyA, keyB}} {
			c.do("DEL", keyA)
			var commands [][]string
			for range 50 {
				commands = append(commands, append([]string{"EVAL", record}, keys...))
			}
			last := time.Now().UnixMicro() - 1
			for _, reply := range c.pipeline(commands...) {
				micros, err := strconv.ParseInt(strings.TrimPrefix(reply, "(integer) "), 10, 64)
				require.NoError(t, err)
				require.Greater(t, micros, last, keys)
				last = micros
			}
			c.pipeline(append(append([][]string{{"MULTI"}}, commands...), []string{"EXEC"})...)
			require.Equal(t, 100, c.number("ZCARD", keyA), keys)

			before := time.Now().UnixMicro()
			read := int64(c.number(append([]string{"EVAL_RO", now + "return now"}, keys...)...))
			require.GreaterOrEqual(t, read, before, keys)
			require.LessOrEqual(t, read, time.Now().UnixMicro(), keys)
		}
	})
}

func TestDenialsInScriptsReachTheACLLog(t *testing.T) {
	onEveryPath(t, func(t *testing.T, n *nodetest.Node) {
		admin := dial(t, n, "ACL SETUSER app reset on >pw ~"+keyA+" ~"+keyB+" &open +@all -incr db=0")
		app := dial(t, n, "AUTH app pw")
		for _, denial := range []struct{ call, reason, object string }{
			{"'incr','" + keyA + "'", "command", "incr"},
			{"'get','secret'", "key", "secret"},
			{"'publish','closed','x'", "channel", "closed"},
			{"'select','2'", "database", "2"},
		} {
			caught := "EVAL redis.pcall(" + denial.call + ")return(redis.call('exists',unpack(KEYS))) "
			single, both := "1 "+keyA, "2 "+keyA+" "+keyB
			alone := func(line string) func() { return func() { app.do(strings.Fields(line)...) } }
			for name, run := range map[string]func(){
				"uncaught, no keys":  alone("EVAL redis.call(" + denial.call + ") 0"),
				"one key":            alone(caught + single),
				"two keys":           alone(caught + both),
				"an undeclared key":  alone("EVAL redis.pcall(" + denial.call + ")redis.call('del','" + keyB + "') " + single),
				"a transaction":      func() { app.exec(caught+single, "DEL "+keyB) },
				"beside SCRIPT LOAD": func() { app.exec(caught+single, "SCRIPT LOAD return(1)") },
			} {
				admin.do("ACL", "LOG", "RESET")
				run()
				entries := strings.Join(strings.Fields(admin.do("ACL", "LOG")), " ")
				require.Contains(t, entries, fmt.Sprintf(`1) 1) "count" 2) (integer) 1 3) "reason" 4) %q 5) "context" 6) "lua" 7) "object" 8) %q `+
					`9) "username" 10) "app"`, denial.reason, denial.object), name)
				require.Equal(t, 1, strings.Count(entries, `"count"`), name)
			}
		}
		admin.do("ACL", "LOG", "RESET")
		app.do("EVAL", "return redis.acl_check_cmd('incr', 'x')", "0")
		require.NotContains(t, admin.do("ACL", "LOG"), "incr", "asking is no denial")
		app.do("EVAL_RO", "return redis.pcall('get', 'secret')", "1", keyB)
		require.Contains(t, admin.do("ACL", "LOG"), "secret")
	})
}

func TestFullNodeRunsTransactionsWhoseScriptsOnlyDelete(t *testing.T) {
	t.Parallel()
	for _, partitions := range []int{1, 4} {
		t.Run(fmt.Sprint(partitions, " partitions"), func(t *testing.T) {
			t.Parallel()
			n := nodetest.Start(t, nodetest.Options{Partitions: partitions})[0]
			dial(t, n, "SETRANGE ballast "+strconv.Itoa(16*mib)+" x", "RPUSH "+keyA+" 1 2 3 4 5", "RPUSH "+keyB+" 1 2 3 4 5 6 7 8 9 10")
			n.Stop()
			n.Options.MemoryLimit = 8 * mib
			n.Start()
			nodetest.WaitReady(t, n)
			c := dial(t, n)
			require.Contains(t, c.do("SET", "k", "v"), "OOM")

			pop, set := "EVAL return(redis.call('lpop',KEYS[1])) 1 "+keyA, "EVAL return(redis.call('set',KEYS[1],1)) 1 {"+keyA+"}new"
			for i, more := range [][]string{nil, {"DBSIZE"}, {"SCRIPT LOAD return(1)"}} {
				popped := c.exec(append([]string{pop, "LPOP " + keyB}, more...)...)
				require.Contains(t, popped, fmt.Sprintf("1) \"%d\"\n2) \"%d\"", i+1, 2*i+1), more)
				refused := c.exec(append([]string{set, "LPOP " + keyB}, more...)...)
				require.Regexp(t, fmt.Sprintf(`^1\) \(error\) OOM .*\n2\) "%d"`, 2*i+2), refused, more)
			}
			require.Contains(t, c.exec(pop, "SET "+keyB+"new 1"), "EXECABORT")
			require.Equal(t, 2, c.number("LLEN", keyA))
			require.Equal(t, 3, c.number("DBSIZE"))
		})
	}
}
