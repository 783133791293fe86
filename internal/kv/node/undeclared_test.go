package node

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func scriptArgs(name, text string, keys ...string) []string {
	return append([]string{name, "eval", "", "", "", text, string(rune('0' + len(keys)))}, keys...)
}

// multi returns the internal command for MULTI, the given commands, and EXEC.
func multi(commands ...[]string) (args []string) {
	var tx command.Transaction
	for _, c := range commands {
		words := bytes.Split([]byte(strings.Join(c, "\xff\xff")), []byte("\xff\xff"))
		tx.Add(catalog.Commands.Executable(words), words, 2)
	}
	_, raw := tx.Command(nil)
	for _, a := range raw {
		args = append(args, string(a))
	}
	return args
}

// lockKey locks a key as a cross-partition transaction would, and returns the function that sets it to 100 and unlocks it.
func lockKey(t *testing.T, s *testNode, key string) (finish func()) {
	router := s.node.router.View().Keys
	other := "x"
	for router.Partition(router.Slot([]byte(other))) <= router.Partition(router.Slot([]byte(key))) {
		other += "x"
	}
	plan := s.newPlan(s.newCall("MSET", key, "100", other, "100"), s.node.id)
	at := plan.Participants[0]
	require.Regexp(t, `^\*\d`, s.step(plan.Lock(at, false)))
	return func() { require.Regexp(t, `^\*\d`, s.step(plan.Finish(at))) }
}

// Each command is submitted while a transaction that will set the key to 100 holds its lock, and must take effect after it.
func TestUndeclaredKeysWaitForTransactionLocks(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	anchor, inOne := string(ring.Anchor(1)), string(ring.Spread.AppendStoredKey(nil, 1, []byte("k")))
	for _, test := range []struct {
		name, key    string
		args         []string
		reply, after string
	}{
		{"script", "b", scriptArgs("ringkv.run", `return redis.call('INCR', 'b')`, "{b}x"), ":101", "$3 101"},
		{"aliased KEYS", "b", scriptArgs("ringkv.run", `local t = KEYS t[1] = 'b' return redis.call('INCR', KEYS[1])`, "{b}x"), ":101", "$3 101"},
		{
			"inserted into KEYS", "b", scriptArgs("ringkv.run", `table.insert(KEYS, 'b') return redis.call('INCR', KEYS[2])`, "{b}x"),
			":101", "$3 101",
		},
		{
			"shadowed unpack", "b", scriptArgs("ringkv.run", `local function unpack() return 'b' end return redis.call('INCR', unpack(KEYS))`,
				"{b}x"), ":101", "$3 101",
		},
		{"read-only script", "b", scriptArgs("ringkv.runread", `return redis.call('GET', 'b')`, "{b}x"), "$3 100", "$3 100"},
		{"SORT_RO", "b", []string{"SORT_RO", "{b}list", "GET", "{b}*"}, "*1 $3 100", "$3 100"},
		{"script in database 1", inOne, scriptArgs("ringkv.run", `return redis.call('INCR', 'k')`, anchor), ":101", "$3 101"},
		{"script in MULTI", inOne, multi(scriptArgs("ringkv.run", `return redis.call('INCR', 'k')`, anchor)), "*1 :101", "$3 101"},
		{
			"script in cross-partition MULTI", inOne,
			multi(scriptArgs("ringkv.run", `return redis.call('INCR', 'k')`, anchor), []string{"SET", "a", "1"}), "*2 :101 +OK", "$3 101",
		},
		{"FLUSHDB in MULTI", inOne, multi([]string{"ringkv.insidewrite", anchor, "FLUSHDB"}), "*1 +OK", "$-1"},
		{"DBSIZE", inOne, []string{"ringkv.inside", anchor, "DBSIZE"}, ":1", "$3 100"},
	} {
		if test.name == "SORT_RO" {
			test.key = "{b}1"
			s.do("RPUSH", "{b}list", "1")
		}
		s.do("DEL", test.key)
		finish := lockKey(t, s, test.key)
		c := s.newCall(test.args...)
		s.node.Submit([]*command.Call{c})
		// A write is queued ahead of the finishing step. A read runs in the background, and gets a head start from this one.
		s.do(scriptArgs("ringkv.runread", `return 1`, test.key+"{b}")...)
		finish()
		require.Equal(t, test.reply, flattenReply(string(c.Wait())), test.name)
		require.Equal(t, test.after, flattenReply(s.do("GET", test.key)), test.name)
	}
}

func TestScriptsWithDeclaredKeysDoNotWaitForOtherLocks(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 4)[0]
	finish := lockKey(t, s, "b")
	count := `for i = 1, #KEYS do redis.call('INCR', KEYS[i]) end for _, k in ipairs(KEYS) do redis.call('INCR', ` +
		`k) end return redis.call('MGET', unpack(KEYS))`
	require.Equal(t, "*1 $1 2", flattenReply(s.do(scriptArgs("ringkv.run", count, "{b}x")...)))
	require.Equal(t, 1, lockCount([]*testNode{s}))
	finish()
}

func TestPipelinedWritesDoNotOvertakeOneThatWaitsForALock(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 4, 2)
	for _, s := range nodes { // one leads the partition, the other forwards
		finish := lockKey(t, s, "b")
		client, first, second := new(command.Client), s.newCall("SET", "b", "1"), s.newCall("SET", "{b}"+s.name, "2")
		first.Client, second.Client, second.Ordered = client, client, true
		s.node.Submit([]*command.Call{first, second})
		require.Equal(t, "+OK\r\n", s.do("SET", "{b}3", "3"), "a write that is not pipelined does not wait")
		require.Equal(t, "$-1\r\n", s.do("GET", "{b}"+s.name))
		finish()
		require.Equal(t, "+OK\r\n", string(first.Wait()))
		require.Equal(t, "+OK\r\n", string(second.Wait()))
	}
}
