package workspace_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
)

func TestLongStringsBehaveAsInOnePartition(t *testing.T) {
	partial := []string{
		"STRLEN %K", "APPEND %K %m", "GETRANGE %K %n %n0", "SUBSTR %K -%n0 -%n", "SETRANGE %K %n %m", "SETRANGE %K 6000%n0 %m",
		"GETBIT %K %n%n", "SETBIT %K %n%n 1", "SETBIT %K 4800%n00 0", "BITFIELD %K INCRBY i37 %n%n 1%n GET u13 4799999",
		"BITFIELD_RO %K GET i64 %n%n", "BITCOUNT %K %n%n %n00 BIT", "BITCOUNT %K -%n0 -1", "BITPOS %K 1 -%n%n", "BITPOS %K 0 %n%n 200 BIT",
	}
	others := []string{"COPY %K %K REPLACE", "RENAMENX %K %K", "BITCOUNT %K", "BITOP XOR %K %K %K", "PEXPIRE %K %n0", "stop", "stop"}
	for seed := range uint64(8) {
		one, many := newCluster(t, 1), newCluster(t, 3)
		for _, key := range []string{"aK", "bK", "cK"} {
			set := "SET " + key + " " + strings.Repeat(key+"012", 120_000)
			one.direct(one.call(set))
			many.direct(many.call(set))
		}
		compareScripts(t, one, many, seed, slices.Concat(partial, partial, others))
	}
}

func TestOnlyTheBytesThatAScriptReadsAreFetched(t *testing.T) {
	c := newCluster(t, 4)
	c.direct(c.call("SETRANGE a 15999999 x"))
	c.memory = 1 << 20
	script := c.script(runLines, "SETBIT a 100000001 1", "GETBIT a 100000001", "BITFIELD a INCRBY u8 100000000 1", "APPEND a yz", "STRLEN a",
		"SETRANGE a 15999998 w", "GETRANGE a -4 -1", "BITCOUNT a 12500000 12500009", "BITPOS a 1 12499990 12500009", "INCR b")
	require.Equal(t, "*10 :0 :1 *1 :65 :16000002 :16000002 :16000002 $4 wxyz :2 :100000001 :1", c.commit(script)[0])
	require.Less(t, c.fetched, 1<<10)
	require.Equal(t, "$1 A", c.direct(c.call("GETRANGE a 12500000 12500000")))

	require.Equal(t, ":1", c.commit(c.script(`for i = 1, 100 do redis.call('SETBIT', 'a', 127000000 + i, 1) end return 1`))[0],
		"bits within the string do not count towards the script's growth limit")
	require.EqualValues(t, 4_000_000, c.execute(new(workspace.Cache), c.call("SETRANGE a 20000001 x")).Growth[0])
}

func TestAStringIsFetchedWholeAfterManyRanges(t *testing.T) {
	c := newCluster(t, 4)
	c.direct(c.call("SETRANGE a 1000000 x"))
	require.Equal(t, ":104", c.commit(c.script(`for i = 1, 100 do redis.call('SETBIT', 'a', 1000 * i, 1) end
		return redis.call('BITCOUNT', 'a')`))[0])
	require.Less(t, c.rounds, 20)
}
