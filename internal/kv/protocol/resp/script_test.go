package resp

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// scriptLines lists scripting commands whose replies must match Redis.
var scriptLines = []string{
	`EVAL "return 1" 0`,
	`EVAL "return {KEYS[1],KEYS[2],ARGV[1],#ARGV}" 2 a b c d`,
	`EVAL "" 0`, `EVAL "return 1" x`, `EVAL "return 1" 2 a`, `EVAL "return 1" -1`, `EVAL "return" 0`, `EVAL`, `EVAL "return 1"`,
	`EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0`, `EVALSHA E0E1F9FABFC9D4800C877A703B823AC0578FF8DB 0`,
	`EVALSHA c0e1f9fabfc9d4800c877a703b823ac0578ff8db 0`, `EVALSHA x 0`, `EVALSHA x y`,
	`SCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db c0e1f9fabfc9d4800c877a703b823ac0578ff8db`,
	`SCRIPT FLUSH`, `SCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db`, `EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0`,
	`SCRIPT LOAD "return redis.call('incr',KEYS[1])"`, `SCRIPT LOAD`, `SCRIPT KILL`, `SCRIPT DEBUG NO`, `SCRIPT DEBUG x`,
	`EVALSHA 6f5ade10a69975e903c6d07b10ea44c6382381a5 1 n`, `EVALSHA_RO 6f5ade10a69975e903c6d07b10ea44c6382381a5 1 n`, `GET n`,
	`EVAL "return redis.call('set',KEYS[1],ARGV[1])" 1 k v`, `EVAL_RO "return redis.call('get',KEYS[1])" 1 k`,
	`EVAL_RO "return redis.call('del',KEYS[1])" 1 k`, `EVAL "return redis.call('nosuch')" 0`, `EVAL "return redis.call('get')" 0`,
	`EVAL "return redis.call('config','get','x')" 0`, `EVAL "return redis.call('config','nosuch','x')" 0`,
	`EVAL "return redis.pcall('lpush','k','x')" 0`,
	`EVAL "redis.call('set','k','w') return redis.call('lpush','k','x')" 0`, `GET k`,
	`EVAL "return redis.call('ping')" 0`, `EVAL "return redis.call('echo','x')" 0`, `EVAL "return #redis.call('time')" 0`,
	`EVAL "return {redis.call('select',3),redis.call('set','k','three')}" 0`, `GET k`, `EVAL "return redis.call('select',99)" 0`,
	`EVAL "return redis.call('multi')" 0`, `EVAL "return redis.call('eval','return 1',0)" 0`,
	`EVAL "return {redis.call('exists','k'),redis.call('type','k'),redis.call('dbsize')}" 0`,
	`EVAL "#!lua flags=no-writes\nreturn redis.call('get','k')" 0`, `EVAL "#!lua flags=no-writes\nreturn redis.call('del','k')" 0`,
	`EVAL_RO "#!lua\nreturn 1" 0`, `EVAL "#!lua flags=nosuch\nreturn 1" 0`, `EVAL "#!python\nreturn 1" 0`,
	`MULTI`, `EVAL "return redis.call('incr',KEYS[1])" 1 n`, `EVALSHA 6f5ade10a69975e903c6d07b10ea44c6382381a5 1 n`,
	`EVAL "return KEYS[1]" 1 n`, `EXEC`,
	`COMMAND GETKEYS EVAL "return 1" 2 a b c`, `COMMAND GETKEYS EVAL x 0`, `COMMAND GETKEYS EVALSHA x 1 a b`,
	`COMMAND INFO evalsha evalsha_ro script|load script|exists script|flush function|list`,
	`FUNCTION LOAD "#!lua name=lib\nredis.register_function('f', function(keys, args) return redis.call('set', keys[1], args[1]) end)"`,
	`FUNCTION LOAD "#!lua name=lib\nredis.register_function('f', function(keys, args) return 1 end)"`,
	`FUNCTION LOAD "#!lua name=other\nredis.register_function('f', function(keys, args) return 1 end)"`,
	`FUNCTION LOAD "#!lua name=lib2\nredis.register_function{function_name='r', callback=function(keys, args) return redis.call('get', ` +
		`keys[1]) end, flags={'no-writes'}}"`,
	`FUNCTION LOAD REPLACE "#!lua name=lib2\nredis.register_function{function_name='r', callback=function(keys, ` +
		`args) return redis.call('get', keys[1]) end, flags={'no-writes'}, description='reads'}"`,
	`FUNCTION LOAD FOO "x"`, `FUNCTION LOAD "x"`, `FUNCTION LOAD`, `FCALL f 1 k fv`, `FCALL F 1 k fv`, `FCALL_RO f 1 k fv`, `FCALL_RO r 1 k`,
	`FCALL r 1 k`, `FCALL nosuch 0`,
	`FCALL f x`, `FCALL f 2 k`, `FCALL f -1 k`, `FUNCTION LIST LIBRARYNAME lib2 WITHCODE`, `FUNCTION STATS`, `FUNCTION DELETE lib`,
	`FUNCTION DELETE lib`, `FCALL f 1 k x`,
	`FUNCTION RESTORE x`, `FUNCTION RESTORE x y`, `FUNCTION RESTORE x APPEND x`, `FUNCTION KILL`, `FUNCTION FLUSH`, `FUNCTION LIST`,
}

func TestScriptsMatchRedis(t *testing.T) {
	redisAddress := startRedis(t)
	_, address := startServer(t, newFakeBackend(), Options{})
	ours, theirs := dial(t, address), dial(t, redisAddress)
	for range 2 { // cached scripts may take a different path
		for _, line := range scriptLines {
			assert.Equal(t, theirs.roundTrip(line), ours.roundTrip(line), line)
		}
	}
}

// From its second execution on, a script that provably only reads does not go through the log.
func TestReadOnlyScriptBypassesLog(t *testing.T) {
	f, writes := newFakeBackend(), 0
	f.before = func(c *command.Call) {
		if c.Spec.IsWrite() {
			writes++
		}
	}
	_, address := startServer(t, f, Options{})
	c := dial(t, address)
	for _, try := range []struct {
		line, reply string
		writes      int // out of three executions
	}{
		{`EVAL "return redis.call('get', KEYS[1])" 1 k`, "$-1\r\n", 1},
		{`EVALSHA 4e6d8fc8bb01276962cce5371fa795a7763657ae 1 k`, "$-1\r\n", 0}, // the same script
		{`EVAL "local call = redis.call return call('llen', KEYS[1])" 1 l`, ":0\r\n", 1},
		{`EVAL "return redis.call('del', KEYS[1])" 1 k`, ":0\r\n", 3},
		{`EVAL "return redis.call(ARGV[1], KEYS[1])" 1 k get`, "$-1\r\n", 3},
		{`EVAL "redis.call('publish', 'c', 'm') return 0" 0`, ":0\r\n", 3},
	} {
		writes = 0
		for range 3 {
			c.do(try.line, try.reply)
		}
		require.Equal(t, try.writes, writes, try.line)
	}
	library := "#!lua name=l\\nredis.register_function{function_name='f', callback=function() return 1 end, flags={'no-writes'}}"
	c.do(`FUNCTION LOAD "`+library+`"`, "$1\r\nl\r\n")
	writes = 0
	c.do("FCALL f 0", ":1\r\n")
	require.Zero(t, writes)

	c.do("READONLY", "+OK\r\n")
	writes = 0
	c.do(`EVAL "return redis.call('get', KEYS[1])" 1 k`, "$-1\r\n") // must not run on a possibly stale replica
	require.Equal(t, 1, writes)
}

func TestAScriptThatIsStoppedChangesNothing(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	c := dial(t, address)
	c.do("SET k w", "+OK\r\n")
	reply := c.roundTrip(`EVAL "redis.call('set','k','x') redis.call('rpush','l','x') while true do redis.call('lrange', 'l', 0, ` +
		`-1) redis.call('keys', '*') end" 0`)
	require.True(t, strings.HasPrefix(reply, "-ERR Script stopped after "), reply)
	c.do("GET k", "$1\r\nw\r\n")
	c.do("EXISTS l", ":0\r\n")
}

// Valkey scripts use server as an alias for redis, and SCRIPT SHOW returns their source.
func TestScriptsForValkey(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	c := dial(t, address)
	const text = "return server.call('echo',server.sha1hex(''))"
	digest := strings.Split(c.roundTrip(`SCRIPT LOAD "`+text+`"`), "\r\n")[1]
	c.do("SCRIPT SHOW "+strings.ToUpper(digest), fmt.Sprintf("$%d\r\n%s\r\n", len(text), text))
	c.do("EVALSHA "+digest+" 0", "$40\r\nda39a3ee5e6b4b0d3255bfef95601890afd80709\r\n")
	c.do("SCRIPT SHOW x", "-NOSCRIPT No matching script. Please use EVAL.\r\n")
	c.do(`FUNCTION LOAD "#!lua name=l\nserver.register_function('f', function() return 1 end)"`, "$1\r\nl\r\n")
	c.do("FCALL f 0", ":1\r\n")
}
