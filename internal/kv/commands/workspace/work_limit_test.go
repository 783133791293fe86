package workspace_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
)

// manyMatches is a path that does a tenth of a command's work in little time, because each match counts with its size.
var manyMatches = "$[0" + strings.Repeat(",0", 400) + "]"

func clusterWithDocument(t *testing.T, partitions uint32) *cluster {
	c := newCluster(t, partitions)
	c.direct(c.call(`JSON.SET a $ ["` + strings.Repeat("x", 100_000) + `"]`))
	return c
}

// afterIncrement returns a transaction that increments b, and then repeats a call.
func (c *cluster) afterIncrement(call *command.Call, times int) *command.Call {
	transaction := command.Transaction{OneSlot: true}
	increment := c.call("INCR b")
	transaction.Add(increment.Spec, increment.Args, 2)
	for range times {
		transaction.Add(call.Spec, call.Args, 2)
	}
	spec, args := transaction.Command(nil)
	return command.NewCall(spec, args, 2)
}

func (c *cluster) slowScript() *command.Call {
	return c.script("for i = 1, 3 do redis.call('json.type', 'a', ARGV[1]) end return 1", manyMatches)
}

func TestSlowScriptsOfATransactionShareOneLimitAcrossPartitions(t *testing.T) {
	c := clusterWithDocument(t, 4)
	var failure *workspace.Failure
	require.ErrorAs(t, c.execute(new(workspace.Cache), c.afterIncrement(c.slowScript(), 30)).Err, &failure)
	require.True(t, failure.IsFinal())
	require.Equal(t, "-"+command.ErrTransactionTooLong+"\r\n", string(failure.Reply))

	fits := c.afterIncrement(c.slowScript(), 2)
	require.Equal(t, []string{"*3 :1 :1 :1", "*3 :2 :1 :1", "*3 :3 :1 :1"}, c.commit(fits, fits, fits))
}

func TestATransactionThatTakesTooLongIsUndone(t *testing.T) {
	c := clusterWithDocument(t, 1)
	for _, slow := range []*command.Call{c.slowScript(), c.call("JSON.TOGGLE a " + manyMatches)} {
		require.Equal(t, "-"+command.ErrTransactionTooLong, c.direct(c.afterIncrement(slow, 30)))
		require.Equal(t, ":0", c.direct(c.call("EXISTS b")))
	}
	require.Equal(t, "*3 :1 :1 :1", c.direct(c.afterIncrement(c.slowScript(), 2)))
	require.Equal(t, ":1", c.direct(c.slowScript()))

	c.partitions[0].Format = formats.BoundedWork - 1
	require.Equal(t, "*6 :2 :1 :1 :1 :1 :1", c.direct(c.afterIncrement(c.slowScript(), 5)), "old entries have no such limit")
}

func TestReadsCannotUndoALoggedTransaction(t *testing.T) {
	c := clusterWithDocument(t, 1)
	reply := c.direct(c.afterIncrement(c.call("JSON.STRLEN a "+manyMatches), 30))
	require.True(t, strings.HasPrefix(reply, "*31 :1 *401 :100000"), "%.50s", reply)
	require.Contains(t, reply, "ERR the reads of the transaction would take too long")
	require.Equal(t, ":1", c.direct(c.call("EXISTS b")))
}

func TestManyShortScriptsFitIntoATransaction(t *testing.T) {
	c := newCluster(t, 1)
	c.direct(c.call("SET a " + strings.Repeat("x", 32_000)))
	short := c.script("return redis.call('bitcount', 'a')") // 4,000 steps
	require.Contains(t, c.direct(c.afterIncrement(short, 5000)), "*5001 :1 :128000")
}
