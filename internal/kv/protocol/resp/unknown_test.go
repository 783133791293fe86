package resp

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/stretchr/testify/require"
)

// Every Redis command that is missing from the command table gets the unknown command error and is mentioned in
// docs/use/commands.md.
func TestUnsupportedCommandsAreUnknownAndDocumented(t *testing.T) {
	theirs := redis.NewClient(&redis.Options{Addr: startRedis(t)})
	defer theirs.Close()
	names, err := theirs.CommandList(context.Background(), nil).Result()
	require.NoError(t, err)
	require.Greater(t, len(names), 200)
	page, err := os.ReadFile("../../../../docs/use/commands.md")
	require.NoError(t, err)
	documented := map[string]bool{}
	for _, word := range strings.Fields(string(page)) {
		documented[word] = true
	}

	_, address := startServer(t, newFakeBackend(), Options{})
	for _, protocol := range []string{"2", "3"} {
		c := dial(t, address)
		c.send("HELLO " + protocol + "\r\n")
		_, err := readReply(c.in, false)
		require.NoError(t, err)
		missing := 0
		for _, name := range names {
			name, _, isSub := strings.Cut(name, "|")
			require.True(t, documented[strings.ToUpper(name)], "docs/use/commands.md does not mention %s", name)
			if isSub || catalog.Commands.Lookup([]byte(name)) != nil {
				continue
			}
			missing++
			c.do(name+" key 1 a", "-ERR unknown command '"+name+"', with args beginning with: 'key' '1' 'a' \r\n")
			c.do(strings.ToUpper(name), "-ERR unknown command '"+strings.ToUpper(name)+"', with args beginning with: \r\n")
		}
		require.Positive(t, missing)
		c.do("PING", "+PONG\r\n")
	}
}
