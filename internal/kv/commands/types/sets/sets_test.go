package sets_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
)

func TestAddRemoveAndMove(t *testing.T) {
	catalogtest.Script(t,
		"SADD s a b a", ":2",
		"SADD s b c", ":1",
		"SCARD s", ":3",
		"SMEMBERS s", "*3 $1 a $1 b $1 c",
		"SISMEMBER s b", ":1",
		"SISMEMBER s x", ":0",
		"SMISMEMBER s a x c", "*3 :1 :0 :1",
		"SMISMEMBER missing a", "*1 :0",
		"SREM s a x", ":1",
		"SMOVE s t b", ":1",
		"SMOVE s t b", ":0",
		"SMOVE t t b", ":1",
		"SMEMBERS t", "*1 $1 b",
		"SREM s c", ":1",
		"EXISTS s", ":0",
		"SMEMBERS s", "*0",
		"SMOVE missing str a", ":0",
		"SET str x", "+OK",
		"SMOVE missing str a", ":0",
		"SMOVE t str b", "-WRONGTYPE Operation against a key holding the wrong kind of value",
		"SADD str a", "-WRONGTYPE Operation against a key holding the wrong kind of value",
		"TYPE t", "+set",
	)
}

func TestSetsAreCombined(t *testing.T) {
	catalogtest.Script(t,
		"SADD a 1 2 3 4", ":4",
		"SADD b 3 4 5", ":3",
		"SADD c 4", ":1",
		"SINTER a b", "*2 $1 3 $1 4",
		"SINTER a b missing", "*0",
		"SUNION a b", "*5 $1 1 $1 2 $1 3 $1 4 $1 5",
		"SDIFF a b c", "*2 $1 1 $1 2",
		"SDIFF missing a", "*0",
		"SINTERSTORE a a b", ":2",
		"SMEMBERS a", "*2 $1 3 $1 4",
		"SUNIONSTORE str a c", ":2",
		"SDIFFSTORE str a a", ":0",
		"EXISTS str", ":0",
		"SINTERCARD 2 a b", ":2",
		"SINTERCARD 2 a b LIMIT 1", ":1",
		"SINTERCARD 2 a b LIMIT -1", "-ERR LIMIT can't be negative",
		"SINTERCARD 0 a", "-ERR numkeys should be greater than 0",
		"SINTERCARD 3 a b", "-ERR Number of keys can't be greater than number of args",
		"SET str x", "+OK",
		"SUNION missing str", "-WRONGTYPE Operation against a key holding the wrong kind of value",
		"SDIFFSTORE str a c", ":1",
		"SMEMBERS str", "*1 $1 3",
	)
}

func TestScanAndRandomMembers(t *testing.T) {
	c := catalogtest.NewContext()
	for i := range 1000 {
		catalogtest.Run(t, c, "SADD", "s", fmt.Sprint("member", i))
	}
	seen, cursor := map[string]bool{}, "0"
	for {
		words := strings.Fields(catalogtest.Run(t, c, "SSCAN", "s", cursor, "COUNT", "50", "MATCH", "member*"))
		for i := 5; i < len(words); i += 2 {
			seen[words[i]] = true
		}
		if cursor = words[2]; cursor == "0" {
			break
		}
	}
	require.Len(t, seen, 1000)
	require.Contains(t, seen, catalogtest.Run(t, c, "SRANDMEMBER", "s")[3:])
	for count, n := range map[string]int{"10": 10, "-10": 10, "900": 900} {
		words := strings.Fields(catalogtest.Run(t, c, "SRANDMEMBER", "s", count))
		require.Len(t, words, 1+2*n)
		for i := 2; i < len(words); i += 2 {
			require.Contains(t, seen, words[i])
		}
	}
	catalogtest.Script(t,
		"SRANDMEMBER s", "$-1",
		"SRANDMEMBER s 3", "*0",
		"SRANDMEMBER s -9223372036854775808", "-ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807",
		"SSCAN s 0 COUNT", "*2 $1 0 *0",
		"SADD s a b", ":2",
		"SSCAN s 0 COUNT", "-ERR syntax error",
		"SSCAN s x", "-ERR invalid cursor",
		"SSCAN s 0 MATCH b", "*2 $1 0 *1 $1 b",
		"SRANDMEMBER s 5", "*2 $1 a $1 b",
		"SRANDMEMBER s 5 5", "-ERR syntax error",
	)
}

func TestMembersArePoppedAtRandom(t *testing.T) {
	catalogtest.Script(t,
		"SPOP s", "$-1",
		"SPOP s 2", "*0",
		"SADD s a", ":1",
		"SPOP s", "$1 a",
		"EXISTS s", ":0",
		"SADD s a b", ":2",
		"SPOP s 0", "*0",
		"SPOP s -1", "-ERR value is out of range, must be positive",
		"SPOP s 1 2", "-ERR syntax error",
		"SPOP s 9", "*2 $1 a $1 b",
		"EXISTS s", ":0",
	)
	first := map[string]int{}
	for seed := range uint64(400) {
		c := catalogtest.NewContext()
		c.Begin(&batch.Batch{Now: catalogtest.Now, Proposer: 1, Seq: seed})
		for i := range 100 {
			catalogtest.Run(t, c, "SADD", "s", fmt.Sprint("member", i))
		}
		popped := map[string]bool{}
		for i, n := range []int{1, 2, 60} {
			words := strings.Fields(catalogtest.Run(t, c, "SPOP", "s", fmt.Sprint(n)))
			require.Len(t, words, 1+2*n)
			for j := 2; j < len(words); j += 2 {
				require.False(t, popped[words[j]])
				popped[words[j]] = true
			}
			if i == 0 {
				first[words[2]]++
			}
		}
		require.Equal(t, ":37", catalogtest.Run(t, c, "SCARD", "s"))
	}
	require.Greater(t, len(first), 90, "all members should be equally likely")
}
