package lua_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// eval runs a script on m, with a redis.call that echoes its arguments.
func eval(t testing.TB, m *lua.Machine, d lua.Dialect, source string, env lua.Env) string {
	t.Helper()
	p, err := d.Compile([]byte(source))
	if err != nil {
		return "-" + err.Error()
	}
	env.Name = "NAME"
	if env.Call == nil {
		env.Call = func(args [][]byte, reply *command.Reply) int64 {
			reply.Array(len(args))
			for _, arg := range args {
				reply.Bulk(arg)
			}
			return 0
		}
	}
	var reply command.Reply
	_ = m.Run(p, &env, &reply) // the reply says if it was stopped
	return string(reply.Buf)
}

func eachDialect(t *testing.T, test func(t *testing.T, d lua.Dialect)) {
	t.Run("legacy", func(t *testing.T) { test(t, lua.Legacy) })
	t.Run("standard", func(t *testing.T) { test(t, lua.Standard) })
}

func TestAScriptGetsItsKeysAndArguments(t *testing.T) {
	eachDialect(t, func(t *testing.T, d lua.Dialect) {
		require.Equal(t, "*2\r\n$3\r\nkey\r\n:42\r\n", eval(t, lua.New(), d, "return {KEYS[1], ARGV[1] + 1}",
			lua.Env{Keys: [][]byte{[]byte("key")}, Args: [][]byte{[]byte("41")}}))
	})
}
