package compat

import (
	"fmt"
	"regexp"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/need"
)

// client is a library or program under test, connected to one kind of port. Its errors are those that an application
// would see.
type client interface {
	set(key, value string) error
	// get returns an empty value for a key that does not exist.
	get(key string) (value string, err error)
	close()
}

// kind describes a client and how to create it.
type kind struct {
	name string
	port port
	// open connects, runs the client's scenario on keys that start with prefix, and returns the client.
	open func(t *testing.T, addresses []string, prefix string) client
	// knownErrors matches errors caused by the client's own limitations. It may be nil.
	knownErrors *regexp.Regexp
}

func (k kind) String() string { return k.name + "/" + string(k.port) }

// clientKinds lists the clients under test.
var clientKinds = []kind{
	{name: "go-redis", port: plain, open: openGoRedis},
	// go-redis counts failed connection attempts toward its limit of three redirects, and then returns the last error.
	{name: "go-redis", port: clustered, open: openGoRedisCluster, knownErrors: regexp.MustCompile(`^MOVED `)},
	{name: "rueidis", port: plain, open: openRueidisPlain},
	{name: "rueidis", port: clustered, open: openRueidis},
	{name: "redis-cli", port: plain, open: openRedisCLI},
	{name: "redis-cli", port: clustered, open: openRedisCLICluster},
	{name: "redis-py", port: plain, open: python("plain")},
	// Up to version 4.3, redis-py cannot reuse a seed node after losing its connection.
	{name: "redis-py", port: clustered, open: python("cluster"), knownErrors: regexp.MustCompile(`cannot pickle '_thread.lock' object`)},
	{name: "ioredis", port: plain, open: node("ioredis.js", "plain")},
	{name: "ioredis", port: clustered, open: node("ioredis.js", "cluster")},
	{name: "node-redis", port: plain, open: node("node-redis.js", "plain")},
	{name: "node-redis", port: clustered, open: node("node-redis.js", "cluster")},
	{name: "hiredis", port: plain, open: openHiredis},
}

var prefixes atomic.Int64

// newPrefix returns a key prefix that no test in this process has used.
func newPrefix() string { return fmt.Sprintf("compat:%d:", prefixes.Add(1)) }

func TestClientScenarios(t *testing.T) {
	if nodes == nil {
		t.Skip("slow: starts real processes")
	}
	awaitLeaders(t)
	for _, k := range clientKinds {
		t.Run(k.String(), func(t *testing.T) {
			prefix := newPrefix()
			c := k.open(t, k.port.addresses(), prefix)
			defer c.close()
			require.NoError(t, c.set(prefix+"last", "v"))
			value, err := c.get(prefix + "last")
			require.NoError(t, err)
			require.Equal(t, "v", value)
		})
	}
}

// skipMissing skips a test whose dependency is not installed, or fails it in CI.
func skipMissing(t *testing.T, format string, args ...any) {
	t.Helper()
	need.Missing(t, format, args...)
}
