package server_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/test/nodetest"
)

// exec runs commands, whose arguments are separated by spaces, as a transaction.
func (c client) exec(lines ...string) string {
	c.do("MULTI")
	for _, line := range lines {
		require.Equal(c.t, "QUEUED", c.do(strings.Fields(line)...), line)
	}
	return c.do("EXEC")
}

// keyBesideDatabase1 returns a key of database 0 that shares its partition with database 1.
func keyBesideDatabase1(partitions int) string {
	return nodetest.KeyOf(uint32(int(ring.Slot(ring.Anchor(1)))*partitions/ring.Slots), partitions)
}

// Commands that a node rewrites, or that affect all partitions, are paired in both orders with each other and with commands whose
// keys are in one partition or in two. That is done in a spread database and in a single-partition one.
func TestCommandPairsInTransactionsAreAlikeOnAllPartitionCounts(t *testing.T) {
	t.Parallel()
	const partitions = 4
	near, far := keyBesideDatabase1(partitions), nodetest.KeyOf(partitions-1, partitions)
	const script, digest = "return(1)", "930269f31393d0be681588b6ab08dccee7d6bb67"
	commands := []string{
		"MOVE " + near + " 1", "MOVE " + far + " 1", "COPY " + near + " copy DB 1", "SET " + far + " 3", "RENAME " + near + " " + far,
		"PING", "DBSIZE", "KEYS oth*", "FLUSHDB", "FLUSHALL", "SCRIPT LOAD " + script, "SCRIPT FLUSH", "FUNCTION FLUSH",
		"EVAL return(redis.call('incr','" + far + "')) 0", "EVAL return{redis.call('move','" + far + "',1),redis.call('dbsize')} 0",
	}
	one, many := dial(t, nodetest.Start(t, nodetest.Options{})[0]), dial(t, nodetest.Start(t, nodetest.Options{Partitions: partitions})[0])
	for _, database := range []string{"0", "15"} {
		run := func(c client, pair ...string) string {
			c.exec("SELECT "+database, "FLUSHALL", "SCRIPT FLUSH", "MSET other 0 "+near+" 1 "+far+" 2")
			reply := c.exec(pair...)
			require.False(t, strings.HasPrefix(reply, "(error)"), "%q: %s", pair, reply)
			state := c.exec("MGET other "+near+" "+far, "SELECT 1", "MGET copy "+near+" "+far)
			return fmt.Sprintln(reply, state, c.do("SCRIPT", "EXISTS", digest))
		}
		for _, first := range commands {
			for _, second := range commands {
				require.Equal(t, run(one, first, second), run(many, first, second), "database %s: %s; %s", database, first, second)
			}
		}
	}
}

func TestKeylessCommandsOfACrossPartitionTransactionRunAndReply(t *testing.T) {
	onEveryPath(t, func(t *testing.T, n *nodetest.Node) {
		channel := n.Options.Name // the subscribers of the other nodes stay connected
		publish := "return(redis.call('publish','" + channel + "','x'))"
		c, subscriber := dial(t, n), dial(t, n, "SUBSCRIBE "+channel)
		digest := strings.Trim(c.do("SCRIPT", "LOAD", publish), `"`)
		for _, keyless := range []string{"EVAL " + publish + " 0", "EVALSHA " + digest + " 0", "EVAL_RO return(1) 0", "SCRIPT EXISTS " + digest} {
			for _, keyed := range []string{"GET", "DEL", "INCR"} {
				require.Regexp(t, `^1\) .*\n2\) .*\n3\) (1\) )?\(integer\) 1$`, c.exec(keyed+" "+keyA, keyed+" "+keyB, keyless), keyless)
				if strings.HasPrefix(keyless, "EVAL ") || strings.HasPrefix(keyless, "EVALSHA ") {
					require.Contains(t, subscriber.next(), `"x"`, keyless)
				}
			}
		}
	})
}

// After two splits of partition 0, the order of the partitions' slots is 0, 2, 1.
func TestSwapDatabasesAfterSplits(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{})
	nodetest.Split(t, 0, nodes...)
	nodetest.Split(t, 0, nodes...)
	c, exists := dial(t, nodes[0]), []string{"EXISTS"}
	for p := range uint32(4) {
		exists = append(exists, nodetest.KeyOf(p, 4))
	}
	for _, swap := range []func() string{func() string { return c.do("SWAPDB", "0", "1") }, func() string { return c.exec("SWAPDB 1 0") }} {
		c.do("FLUSHALL")
		c.do("SELECT", "1")
		for _, key := range exists[1:] {
			c.do("SET", key, "v")
		}
		require.Contains(t, swap(), "OK")
		c.do("SELECT", "0")
		require.Equal(t, 4, c.number(exists...))
	}
}

func TestScriptInTransactionCopiesFromSinglePartitionDatabase(t *testing.T) {
	t.Parallel()
	c := dial(t, nodetest.Start(t, nodetest.Options{Partitions: 4})[0], "SELECT 1", "SET k v")
	require.Equal(t, "1) (integer) 1\n2) (integer) 1", c.exec("INCR n", "EVAL return(redis.call('COPY','k','k','DB',15)) 0"))
	c.do("SELECT", "15")
	require.Equal(t, `"v"`, c.do("GET", "k"))
}
