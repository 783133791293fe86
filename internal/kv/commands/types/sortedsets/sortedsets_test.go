package sortedsets_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/sortedsets"
)

func TestZAddOptions(t *testing.T) {
	catalogtest.Script(t,
		"ZADD z 1 a 2 b", ":2",
		"ZADD z 3 a 4 c", ":1",
		"ZADD z CH 3 a 5 c", ":1",
		"ZADD z NX 9 a 9 d", ":1",
		"ZADD z XX 1 a 1 x", ":0",
		"ZADD z GT CH 0 a 7 b 1 e", ":2",
		"ZADD z LT CH 9 a 6 b", ":1",
		"ZADD z INCR 2 a", "$1 3",
		"ZADD z NX INCR 2 a", "$-1",
		"ZADD z GT INCR -2 a", "$-1",
		"ZINCRBY z 0.1 a", "$3 3.1",
		"ZINCRBY z 1 new", "$1 1",
		"ZADD z inf a", ":0",
		"ZINCRBY z -inf a", "-ERR resulting score is not a number (NaN)",
		"ZRANGE z 0 -1 WITHSCORES", "*12 $1 e $1 1 $3 new $1 1 $1 c $1 5 $1 b $1 6 $1 d $1 9 $1 a $3 inf",
		"ZADD z NX XX 1 a", "-ERR XX and NX options at the same time are not compatible",
		"ZADD z GT LT 1 a", "-ERR GT, LT, and/or NX options at the same time are not compatible",
		"ZADD z INCR 1 a 1 b", "-ERR INCR option supports a single increment-element pair",
		"ZADD z 1 a 2", "-ERR syntax error",
		"ZADD z 1 a x b", "-ERR value is not a valid float",
		"ZADD none XX 1 a", ":0",
		"EXISTS none", ":0",
		"ZREM z a b x", ":2",
		"ZCARD z", ":4",
		"ZREM z c d e new", ":4",
		"EXISTS z", ":0",
	)
}

func TestRankAndScore(t *testing.T) {
	catalogtest.Script(t,
		"ZADD z 1 a 2 b 3 c", ":3",
		"ZSCORE z b", "$1 2",
		"ZSCORE z x", "$-1",
		"ZMSCORE z a x", "*2 $1 1 $-1",
		"ZRANK z c", ":2",
		"ZREVRANK z c", ":0",
		"ZRANK z c WITHSCORE", "*2 :2 $1 3",
		"ZRANK z x", "$-1",
		"ZRANK z x WITHSCORE", "*-1",
		"ZRANK z x WITHSCORES", "-ERR syntax error",
		"ZREVRANK z x 1 2", "-ERR wrong number of arguments for 'zrevrank' command",
		"ZSCAN z 0 MATCH [ab]", "*2 $1 0 *4 $1 a $1 1 $1 b $1 2",
		"ZSCAN z 0 noscores MATCH [ab]", "*2 $1 0 *2 $1 a $1 b",
		"ZRANDMEMBER z 5 WITHSCORES", "*6 $1 a $1 1 $1 b $1 2 $1 c $1 3",
		"ZRANDMEMBER z -5000000000000000000 WITHSCORES", "-ERR value is out of range",
		"SET str x", "+OK",
		"ZRANK str a", "-WRONGTYPE Operation against a key holding the wrong kind of value",
	)
}

func TestRangeByRankScoreAndLex(t *testing.T) {
	catalogtest.Script(t,
		"ZADD z 1 a 2 b 2 c 3 d", ":4",
		"ZRANGE z 1 -2", "*2 $1 b $1 c",
		"ZRANGE z 0 0 REV WITHSCORES", "*2 $1 d $1 3",
		"ZRANGE z 5 9", "*0",
		"ZRANGE z (1 2 BYSCORE", "*2 $1 b $1 c",
		"ZRANGE z +inf (2 BYSCORE REV", "*1 $1 d",
		"ZRANGE z -inf inf BYSCORE LIMIT 1 2", "*2 $1 b $1 c",
		"ZREVRANGEBYSCORE z inf -inf LIMIT 1 -1", "*3 $1 c $1 b $1 a",
		"ZREVRANGE z 0 1", "*2 $1 d $1 c",
		"ZRANGEBYSCORE z x 1", "-ERR min or max is not a float",
		"ZRANGE z 0 1 LIMIT 0 1", "-ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX",
		"ZCOUNT z 2 (3", ":2",
		"ZRANGE z [b + BYLEX", "*3 $1 b $1 c $1 d",
		"ZRANGESTORE to z [b (d BYLEX", ":2",
		"ZRANGESTORE to z 1 2", ":2",
		"ZRANGESTORE z z 1 2", ":2",
		"ZRANGE z 0 -1 WITHSCORES", "*4 $1 b $1 2 $1 c $1 2",
		"ZRANGESTORE z z 5 6", ":0",
		"EXISTS z", ":0",
		"ZADD n 0 a 0 b 0 c 0 d", ":4",
		"ZRANGEBYLEX n [b (d", "*2 $1 b $1 c",
		"ZREVRANGEBYLEX n + (b", "*2 $1 d $1 c",
		"ZLEXCOUNT n - +", ":4",
		"ZRANGEBYLEX n b c", "-ERR min or max not valid string range item",
		"ZREMRANGEBYLEX n - (b", ":1",
		"ZREMRANGEBYRANK n -1 -1", ":1",
		"ZREMRANGEBYSCORE n -1 1", ":2",
		"EXISTS n", ":0",
	)
}

func TestMembersArePoppedFromTheEnds(t *testing.T) {
	catalogtest.Script(t,
		"ZADD z 1 a 2 b 3 c 4 d 5 e", ":5",
		"ZPOPMIN z", "*2 $1 a $1 1",
		"ZPOPMAX z 2", "*4 $1 e $1 5 $1 d $1 4",
		"ZPOPMIN z 0", "*0",
		"ZPOPMIN z -1", "-ERR value is out of range, must be positive",
		"ZMPOP 2 none z MIN COUNT 5", "*2 $1 z *2 *2 $1 b $1 2 *2 $1 c $1 3",
		"EXISTS z", ":0",
		"ZMPOP 1 z MAX", "*-1",
		"ZPOPMAX z", "*0",
		"ZMPOP 1 z MAX COUNT 0", "-ERR count should be greater than 0",
		"ZMPOP 1 z MAX COUNT 1 COUNT 1", "-ERR syntax error",
		"ZMPOP 2 z MAX", "-ERR syntax error",
	)
}

func TestSortedSetsAndSetsAreCombined(t *testing.T) {
	catalogtest.Script(t,
		"ZADD a 1 x 2 y 3 z", ":3",
		"ZADD b 10 y 20 z 30 w", ":3",
		"SADD s x z", ":2",
		"ZUNION 2 a b WITHSCORES", "*8 $1 x $1 1 $1 y $2 12 $1 z $2 23 $1 w $2 30",
		"ZINTER 3 a b s WITHSCORES", "*2 $1 z $2 24",
		"ZINTER 2 a b WEIGHTS 2 1 AGGREGATE MAX WITHSCORES", "*4 $1 y $2 10 $1 z $2 20",
		"ZDIFF 2 a s WITHSCORES", "*2 $1 y $1 2",
		"ZINTERCARD 2 a b LIMIT 1", ":1",
		"ZUNIONSTORE a 2 a b AGGREGATE MIN", ":4",
		"ZRANGE a 0 -1 WITHSCORES", "*8 $1 x $1 1 $1 y $1 2 $1 z $1 3 $1 w $2 30",
		"ZDIFFSTORE a 2 a a", ":0",
		"EXISTS a", ":0",
		"ZADD i inf x", ":1",
		"ZADD j -inf x", ":1",
		"ZINTERSTORE k 2 i j", ":1",
		"ZSCORE k x", "$1 0",
		"ZUNION 0 a", "-ERR at least 1 input key is needed for 'zunion' command",
		"ZUNION 2 a", "-ERR syntax error",
		"ZUNION 1 a WEIGHTS x", "-ERR weight value is not a float",
		"SET str x", "+OK",
		"ZUNION 1 str FOO", "-WRONGTYPE Operation against a key holding the wrong kind of value",
	)
}

func TestScoresAreDoublesInRESP3(t *testing.T) {
	c := catalogtest.NewContext()
	for _, test := range [][2]string{
		{"ZADD z 1.5 a 2 b", ":2"},
		{"ZSCORE z a", ",1.5"},
		{"ZSCORE z x", "_"},
		{"ZRANGE z 0 -1 WITHSCORES", "*2 *2 $1 a ,1.5 *2 $1 b ,2"},
		{"ZPOPMIN z", "*2 $1 a ,1.5"},
		{"ZPOPMIN z 1", "*1 *2 $1 b ,2"},
	} {
		args := catalogtest.Args(test[0])
		call := command.NewCall(catalog.Commands.Lookup(args[0]), args, 3)
		call.Run(c)
		require.Equal(t, test[1], strings.TrimSpace(strings.ReplaceAll(string(call.Out.Buf), "\r\n", " ")), test[0])
	}
}

func TestParseScoreMatchesRedis(t *testing.T) {
	for text, ok := range map[string]bool{
		"1": true, "+1.5e3": true, "0x10": true, "0x1p-3": true, "INF": true, "-infinity": true, "0e999": true, "5.": true,
		"": false, " 1": false, "1 ": false, "nan": false, "1e400": false, "1e-400": false, "0x": false, "1_0": false,
		"0x1_0": false, "--1": false, "e": false,
	} {
		_, is := sortedsets.ParseScore([]byte(text))
		require.Equal(t, ok, is, "%q", text)
	}
}

func TestLargeSortedSet(t *testing.T) {
	c := catalogtest.NewContext()
	const n = 3000
	for i := range n {
		catalogtest.Run(t, c, "ZADD", "z", fmt.Sprint(i*7%n), fmt.Sprint("m", i*7%n))
	}
	require.Equal(t, ":1234", catalogtest.Run(t, c, "ZRANK", "z", "m1234"))
	require.Equal(t, ":100", catalogtest.Run(t, c, "ZCOUNT", "z", "(99", "199"))
	require.Equal(t, "*2 $4 m500 $4 m501", catalogtest.Run(t, c, "ZRANGE", "z", "500", "501"))
	require.Equal(t, ":2900", catalogtest.Run(t, c, "ZREMRANGEBYSCORE", "z", "100", "inf"))
	require.Equal(t, "$3 m99", catalogtest.Run(t, c, "ZRANGE", "z", "-1", "-1")[3:])
	require.Equal(t, "$-1", catalogtest.Run(t, c, "ZSCORE", "z", "m100"))
	require.Equal(t, ":100", catalogtest.Run(t, c, "ZUNIONSTORE", "to", "2", "z", "z"))
}
