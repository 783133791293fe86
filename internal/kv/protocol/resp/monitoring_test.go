package resp

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var monitorLine = regexp.MustCompile(`^\+\d{10}\.\d{6} \[(\d+) 127\.0\.0\.1:\d+\] (.*)\r\n$`)

// MONITOR shows the same commands as Redis, in the same order and format.
func TestMonitorMatchesRedis(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	var shown [2][]string
	for i, a := range []string{address, startRedis(t)} {
		c, admin := dial(t, a), dial(t, a)
		admin.do("MONITOR", "+OK\r\n")
		for _, line := range []string{
			"SET k v", `get "a b\n\x00\xff\"\\"`, "GET", "NOSUCH", "CONFIG GET x", "PING", "AUTH secret", "HELLO 2 AUTH me secret",
			"MULTI", "SET k 1", "SELECT 3", "INCR k", "PING", "EXEC", "SELECT 0", "MULTI", "NOSUCH", "EXEC", "MULTI", "SET k 2", "DISCARD",
			"flushdb", "KEYS *", "MGET a b", "LPUSH l x", "BLPOP l 0", "CLIENT SETNAME me", "DBSIZE", `eval "return 1" 0`, "ECHO end",
		} {
			c.roundTrip(line)
		}
		for last := ""; !strings.HasSuffix(last, `"end"`); {
			line, err := admin.in.ReadString('\n')
			require.NoError(t, err)
			if i == 0 && strings.Contains(line, " [0 lua] ") {
				continue // the notice that commands called by scripts are not shown
			}
			parts := monitorLine.FindStringSubmatch(line)
			require.NotNil(t, parts, line)
			last = parts[1] + " " + parts[2]
			shown[i] = append(shown[i], last)
		}
		require.Contains(t, c.roundTrip("CLIENT LIST"), " flags=O ")
		admin.do("RESET", "+RESET\r\n")
		c.do("SET k v", "+OK\r\n")
		admin.do("PING", "+PONG\r\n")
	}
	require.Equal(t, shown[1], shown[0])
}
