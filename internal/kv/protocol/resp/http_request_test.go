package resp

import (
	"bytes"
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// syncLog is a log buffer that is safe for concurrent use.
type syncLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *syncLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *syncLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// A malicious web page can make a browser send these requests.
func TestAnHTTPRequestExecutesNothing(t *testing.T) {
	log := &syncLog{}
	_, address := startServer(t, newFakeBackend(), Options{Logger: slog.New(slog.NewTextHandler(log, nil))})
	other := dial(t, address)
	for _, request := range []string{
		"POST / HTTP/1.1\r\nHost: a\r\n\r\nSET x 1\r\n",
		"post / HTTP/1.1\r\nSET x 1\r\n",
		"GET / HTTP/1.1\r\nhost: a\r\n\r\nSET x 1\r\n",
		"*1\r\n$4\r\nPOST\r\n*3\r\n$3\r\nSET\r\n$1\r\nx\r\n$1\r\n1\r\n",
		"MULTI\r\nSET x 1\r\nPOST /\r\nEXEC\r\n",
	} {
		c := dial(t, address)
		c.sendAsync(request)
		if !strings.HasPrefix(request, "MULTI") {
			for line := ""; !strings.Contains(line, "not HTTP"); {
				var err error
				line, err = c.in.ReadString('\n')
				require.NoError(t, err, request)
			}
			c.expectClosed()
		}
		other.do("GET x", "$-1\r\n")
	}
	c := dial(t, address)
	c.send("SET before 1\r\nPOST / HTTP/1.1\r\nSET x 1\r\n")
	c.expect("+OK\r\n")
	other.do("MGET before x", "*2\r\n$1\r\n1\r\n$-1\r\n") // earlier commands were executed, as in Redis
	require.Equal(t, 1, strings.Count(log.String(), "HTTP request"), "the warning is logged once per minute: %s", log)
	require.NotContains(t, other.roundTrip("COMMAND LIST"), "post")
	other.do("COMMAND INFO post host:", "*2\r\n$-1\r\n$-1\r\n")
}

func TestSlowLogRedactionMatchesRedis(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	redisAddress := startRedis(t)
	arguments := regexp.MustCompile(`(?s)^\*1\r\n\*6\r\n:\d+\r\n:\d+\r\n:\d+\r\n(.*)\$\d+\r\n127\.0\.0\.1:\d+\r\n\$0\r\n\r\n$`)
	shown := func(address, line string) string {
		c := dial(t, address)
		c.do("CONFIG SET slowlog-log-slower-than 0", "+OK\r\n")
		c.roundTrip(line)
		reply := c.roundTrip("SLOWLOG GET 1")
		found := arguments.FindStringSubmatch(reply)
		require.NotNil(t, found, "%s: %q", line, reply)
		return found[1]
	}
	for _, line := range []string{
		"AUTH secret", "AUTH default secret", "HELLO 2 AUTH default secret",
		"ACL SETUSER joe >secret", "CONFIG SET masterauth secret", "CONFIG SET timeout 0 masterauth secret",
		"SET auth secret",
	} {
		require.Equal(t, shown(redisAddress, line), shown(address, line), line)
	}
}
