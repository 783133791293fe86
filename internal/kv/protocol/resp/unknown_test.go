package resp

import (
	"os"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/test/redistest"
)

func TestEveryRedisCommandIsKnownOrRefusedWithAnAlternative(t *testing.T) {
	reference := redistest.StartWith(t, redistest.Options{Program: redistest.Release(t, "redis-server", "8.8.0")})
	theirs := redis.NewClient(&redis.Options{Addr: reference})
	defer theirs.Close()
	names, err := theirs.CommandList(t.Context(), nil).Result()
	require.NoError(t, err)
	require.Greater(t, len(names), 400)
	page, err := os.ReadFile("../../../../docs/use/commands.md")
	require.NoError(t, err)
	documented := strings.ReplaceAll(string(page), ",", " ")

	plain, clustered := startBoth(t, newFakeBackend(), threeNodes())
	for protocol, address := range map[string]string{"2": plain, "3": clustered} {
		c, refused := dial(t, address), 0
		c.roundTrip("HELLO " + protocol)
		for _, fullName := range names {
			name, sub, isSub := strings.Cut(strings.ToUpper(fullName), "|")
			spec, unknown := catalog.Commands.Lookup([]byte(name)), "command '"+name
			if spec != nil && isSub {
				spec, unknown, name = spec.Subcommand([]byte(sub)), "subcommand '"+sub, name+" "+sub
			}
			require.True(t, strings.Contains(documented, " "+name+" "), "docs/use/commands.md does not mention %s", name)
			if spec == nil {
				refused++
				require.Regexp(t, "^-ERR unknown "+unknown+`': ringkv does not support .+\. .+; see `, c.roundTrip(name+" key 1 a"))
			}
		}
		require.Positive(t, refused)
		c.do("PING", "+PONG\r\n")
	}
}
