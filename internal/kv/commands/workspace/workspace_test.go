package workspace_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
)

// runLines runs each argument as a command line. After the line "stop", it exceeds the memory limit and is rolled back.
const runLines = `local replies = {}
	for i, line in ipairs(ARGV) do
		if line == 'stop' then string.rep('x', 1e9) end
		local words = {}
		for word in string.gmatch(line, '%S+') do words[#words + 1] = word end
		replies[i] = redis.pcall(unpack(words))
	end
	return replies`

// In a template, a capital letter after % is a key of that type, %n a small number, and %m a member.
var templates = []string{
	"SET %K %m", "SET %K %m PX 5", "SET %K %m GET", "APPEND %K x", "STRLEN %K", "GETDEL %K", "GETEX %K PX 500", "SETBIT %K %n 1",
	"MSET %K 1 %K 2", "MSETNX %K 1 %K 2", "BITOP OR %K %K %K", "INCR %K", "DEL %K %L", "EXISTS %K %L %S", "PEXPIRE %H 50000",
	"PEXPIRE %K 50000", "PERSIST %K", "PTTL %K", "RENAME %K %K", "RENAME %L %L", "RENAMENX %S %S", "COPY %Z %Z REPLACE",
	"COPY %S %S REPLACE", "RENAME %H %H", "COPY %X %X REPLACE",
	"LPUSH %L %m %m", "RPUSH %L %m", "LPOP %L", "RPOP %L %n", "LINDEX %L %n0", "LSET %L %n0 x", "LREM %L 1 %m", "LTRIM %L %n -%n",
	"LTRIM %L 0 -1", "LINSERT %L BEFORE %m y", "LRANGE %L -%n -1", "RPOPLPUSH %L %L", "LMOVE %L %L LEFT RIGHT", "RPOPLPUSH %L %K",
	"LMPOP 2 %L %L RIGHT COUNT %n", "BLPOP %L %L 1", "BLMOVE %L %L LEFT LEFT 1", "BLMPOP 1 2 %L %L LEFT", "LPOS %L %m",
	"SORT %S ALPHA LIMIT 0 %n STORE %L",
	"SADD %S %m %m", "SREM %S %m", "SISMEMBER %S %m", "SMOVE %S %S %m", "SINTERCARD 2 %S %S", "SUNIONSTORE %S %S %S",
	"SDIFFSTORE %S %S %S",
	"HSET %H %m %n", "HGET %H %m", "HDEL %H %m", "HPEXPIRE %H 30 FIELDS 1 %m", "HLEN %H",
	"ZADD %Z %n %m", "ZINCRBY %Z %n %m", "ZRANK %Z %m", "ZPOPMIN %Z %n", "ZREMRANGEBYRANK %Z %n %n0", "ZMPOP 2 %Z %Z MAX", "BZPOPMIN %Z %Z 1",
	"ZUNIONSTORE %Z 2 %Z %S", "ZRANGESTORE %Z %Z 0 %n00", "ZRANGEBYSCORE %Z %n +inf LIMIT 0 3",
	"XADD %X * f %m", "XADD %X MAXLEN %n00 * f v", "XREADGROUP GROUP g c%n COUNT 2 STREAMS %X %X > >", "XREVRANGE %X + - COUNT 1",
	"stop",
}

func randomLine(random *rand.Rand, templates []string) string {
	var line strings.Builder
	for i, part := range strings.Split(templates[random.IntN(len(templates))], "%") {
		switch {
		case i == 0:
			line.WriteString(part)
			continue
		case part[0] == 'n':
			line.WriteString(strconv.Itoa(1 + random.IntN(9)))
		case part[0] == 'm':
			line.WriteString(member(random.IntN(900)))
		default:
			line.WriteString(string(rune('a'+random.IntN(4))) + part[:1])
		}
		line.WriteString(part[1:])
	}
	return line.String()
}

func member(i int) string { return fmt.Sprintf("member-%024d", i) }

// fill gives partitions a and b large values of each type, and c small ones.
func fill(c *cluster) {
	for prefix, count := range map[string]int{"a": 700, "b": 400, "c": 3} {
		c.direct(c.call("SET " + prefix + "K " + strings.Repeat("v", 10*count)))
		c.direct(c.call("XGROUP CREATE " + prefix + "X g 0 MKSTREAM"))
		for i := range count {
			for _, line := range []string{"RPUSH %sL %s", "SADD %sS %s", "HSET %sH %s v", "ZADD %sZ 5 %s", "XADD %sX * f %s"} {
				c.direct(c.call(fmt.Sprintf(line, prefix, member(i))))
			}
		}
	}
}

func TestCallsBehaveAsInOnePartition(t *testing.T) {
	for seed := range uint64(6) {
		one, many := newCluster(t, 1), newCluster(t, 4)
		many.blockBytes = int(seed/3) * 3000
		fill(one)
		fill(many)
		compareScripts(t, one, many, seed, templates)
	}
}

// compareScripts runs the same random scripts directly in one partition and through workspaces.
func compareScripts(t *testing.T, one, many *cluster, seed uint64, templates []string) {
	random := rand.New(rand.NewPCG(seed, 0))
	for range 40 {
		var want []string
		var calls []*command.Call
		var all [][]string
		for range 1 + random.IntN(3) {
			lines := make([]string, 1+random.IntN(5))
			for i := range lines {
				lines[i] = randomLine(random, templates)
			}
			want, calls = append(want, one.direct(one.script(runLines, lines...))), append(calls, many.script(runLines, lines...))
			all = append(all, lines)
		}
		var got []string
		for len(got) < len(calls) { // a call with a transfer ends its transaction
			got = append(got, many.commit(calls[len(got):]...)...)
		}
		require.Equal(t, want, got, "seed %d: %q", seed, all)
		for key, events := range one.events {
			require.Equal(t, events, many.events[key], "seed %d: events of %s after %q", seed, key, all)
			one.events[key], many.events[key] = nil, nil
		}
		one.now += 10
		many.now += 10
	}
	require.Equal(t, one.contents(), many.contents(), "seed %d", seed)
}

func TestParticipantsPopTheMembersThatTheScriptSaw(t *testing.T) {
	c := newCluster(t, 4)
	fill(c)
	for i := range 10 {
		c.blockBytes = i % 2 * 3000
		c.commit(c.script(`redis.call('COPY', 'aS', 'bS', 'REPLACE')
			for _, set in ipairs{'aS', 'bS'} do
				redis.call('SADD', 'd' .. set, redis.call('SPOP', set), unpack(redis.call('SPOP', set, 3)))
			end`))
		require.Equal(t, ":0", c.commit(c.call("SINTERCARD 2 aS daS"))[0])
		require.Equal(t, ":0", c.commit(c.call("SINTERCARD 2 bS dbS"))[0])
		c.direct(c.call("DEL dbS"))
	}
	require.Equal(t, ":660", c.direct(c.call("SCARD aS")))
}

func TestCostDoesNotDependOnTheSizeOfKeys(t *testing.T) {
	c := newCluster(t, 4)
	elements := strings.Repeat(" "+strings.Repeat("v", 1000), 100)
	for range 100 { // 10 MB
		c.direct(c.call("RPUSH a" + elements))
	}
	c.direct(c.call("SETRANGE c 4000000 x"))
	c.fetched, c.logged = 0, 0
	script := `return {redis.call('RPUSH', 'b', redis.call('LPOP', 'a')), redis.call('EXPIRE', 'c', 100), redis.call('DEL', 'c')}`
	require.Equal(t, "*3 :1 :1 :1", c.commit(c.script(script))[0])
	require.Less(t, c.fetched, 16<<10)
	require.Less(t, c.logged, 4<<10)
	require.Equal(t, ":9999", c.direct(c.call("LLEN a")))

	c.rounds = 0
	require.Equal(t, "$-1", c.commit(c.call("LPOS a missing"))[0])
	require.Less(t, c.rounds, 250, "a scan reads ahead")
}

func TestKeysThatDoNotDependOnEachOtherAreFetchedTogether(t *testing.T) {
	c := newCluster(t, 4)
	for i := range 2000 {
		key := string(rune('a'+i%4)) + strconv.Itoa(i)
		c.direct(c.call("SET " + key + " 1"))
		c.direct(c.call("SADD all " + key))
	}
	script := `local n = 0 for _, key in ipairs(redis.call('SMEMBERS', 'all')) do n = n + redis.call('DEL', key) end return n`
	require.Equal(t, ":2000", c.commit(c.script(script))[0])
	require.Less(t, c.rounds, 200)
}

func TestKeysAreFetchedTogetherIfTheScriptNeedsThemToExist(t *testing.T) {
	for _, read := range []string{`redis.call('GET', 'a' .. i)`, `cjson.decode(redis.call('HGET', 'b' .. i, 'f'))[1]`} {
		c := newCluster(t, 4)
		for i := range 1000 {
			c.direct(c.call(fmt.Sprintf("SET a%d %d", i, i)))
			c.direct(c.call(fmt.Sprintf("HSET b%d f [%d]", i, i)))
		}
		require.Equal(t, ":499500", c.commit(c.script(`local n = 0 for i = 0, 999 do n = n + ` + read + ` end return n`))[0])
		require.Less(t, c.rounds, 30, read)
	}
}

// In a probe, each link of the chain appears to point to the same key.
func TestAProbeEndsIfAGuessMakesTheScriptLoop(t *testing.T) {
	c := newCluster(t, 4)
	for i := range 30 {
		c.direct(c.call(fmt.Sprintf("SET a%d a%d", i, i+1)))
	}
	const chain = `local key, n = 'a0', 0 while key do key, n = redis.call('GET', key), n + 1 end return n`
	require.Equal(t, ":31", c.commit(c.script(chain))[0])
	require.Less(t, c.reservations, 5000, "about one for each command")
}

func TestAnotherExecutionFetchesOnlyWhatHasChanged(t *testing.T) {
	c := newCluster(t, 4)
	fill(c)
	var cache workspace.Cache
	first := func() string { return flatten(c.execute(&cache, c.call("LINDEX aL 0")).Outcomes[0].Reply) }
	want := first()
	c.rounds = 0
	require.Equal(t, want, first())
	require.Zero(t, c.rounds)
	c.direct(c.call("LSET aL 0 x"))
	cache.Drop([]byte("aL"))
	require.Equal(t, "$1 x", first())
}

func TestTheUndeclaredKeysOfAGroupAreFetchedInOneRound(t *testing.T) {
	c := newCluster(t, 4)
	var calls []*command.Call
	for i := range 8 {
		calls = append(calls, c.script(`return redis.call('INCR', ARGV[1])`, string(rune('a'+i))))
	}
	require.Len(t, c.commit(calls...), len(calls))
	require.Equal(t, 1, c.rounds)
}

func TestAKeyThatChangesWhileItIsFetchedStopsTheExecution(t *testing.T) {
	for _, change := range []struct{ read, write string }{{"'LINDEX', 'aL', 0", "LPUSH aL x"}, {"'STRLEN', 'aK'", "APPEND aK x"}} {
		c := newCluster(t, 4)
		fill(c)
		c.afterRead = func() { c.direct(c.call(change.write)) }
		r := c.execute(new(workspace.Cache), c.script(`redis.call('EXISTS', 'aL', 'aK') return redis.pcall(`+change.read+`)`))
		require.ErrorIs(t, r.Err, workspace.ErrStale, change.read)
	}
}

func TestCheckFindsEveryChange(t *testing.T) {
	for name, change := range map[string]func(c *cluster){
		"aSet":     func(c *cluster) { c.direct(c.call("SET aSet 1")) },
		"aDeleted": func(c *cluster) { c.direct(c.call("DEL aDeleted")) },
		"aNew":     func(c *cluster) { c.direct(c.call("SET aNew 1")) },
		"aBrief":   func(c *cluster) { c.direct(c.call("SET aBrief 1")); c.direct(c.call("DEL aBrief")) },
		"aTTL":     func(c *cluster) { c.now += 15 },
	} {
		c := newCluster(t, 4)
		c.direct(c.call("MSET aSet 1 aDeleted 1"))
		c.direct(c.call("SET aTTL 1 PX 10"))
		var cache workspace.Cache
		r := c.execute(&cache, c.call("EXISTS aSet aDeleted aNew aBrief aTTL"))
		check := cache.Check(r.Keys, c.now)
		change(c)
		changed, now, ok := check.Changed(c.apply(check.Request(0)))
		require.True(t, ok)
		require.Equal(t, [][]byte{[]byte(name)}, changed)
		require.Equal(t, c.now, now)
	}
}

func TestWatchSeesChangesInPartitionsAndByEarlierCalls(t *testing.T) {
	c := newCluster(t, 4)
	watchAndIncrement := func() *command.Call {
		args := [][]byte{[]byte("ringkv.watch"), []byte("a")}
		spec := catalog.Commands.Lookup(args[0])
		tokens, _ := command.Tokens(c.apply(twophase.Request{Spec: spec, Args: args}), 1)
		var multi command.Transaction
		for _, line := range []string{"INCR a", "INCR b"} {
			multi.Add(c.call(line).Spec, c.call(line).Args, 2)
		}
		spec, args = multi.Command([]command.Watched{{Key: []byte("a"), Token: tokens[0]}})
		return command.NewCall(spec, args, 2)
	}
	first, second, late := watchAndIncrement(), watchAndIncrement(), watchAndIncrement()
	require.Equal(t, []string{"*2 :1 :1", "*-1"}, c.commit(first, second))
	require.Equal(t, []string{"*-1", "$1 1"}, c.commit(late, c.call("GET b")))
}

func TestScriptReservesItsWorkingMemory(t *testing.T) {
	c := newCluster(t, 2)
	script := c.script("local t = {} for i = 1, 2e5 do t[i] = {} end return #t")
	require.NoError(t, c.execute(new(workspace.Cache), script).Err)
	c.memory = 4 << 20
	require.ErrorIs(t, c.execute(new(workspace.Cache), script).Err, workspace.ErrNoMemory)
}

func TestAWildcardAcrossPartitionsCountsEveryMatch(t *testing.T) {
	c := newCluster(t, 4)
	c.direct(c.call("JSON.SET a $ [" + strings.Repeat("0,", 999) + "0]"))
	call := c.call(`JSON.MSET b $ 1 a $[*] "` + strings.Repeat("x", 998) + `"`)
	require.InEpsilon(t, 1_000_000, c.execute(new(workspace.Cache), call).Growth[0], 0.1)
	require.Equal(t, "+OK", c.commit(call)[0])
	require.Equal(t, "*1 :998", c.direct(c.call("JSON.STRLEN a $[-1]")))
}
