package resp

import (
	"testing"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Standalone client libraries retry on LOADING, so it is used only if a retry cannot repeat an executed command.
func TestClusterDownBecomesLoadingWhenRetryIsSafe(t *testing.T) {
	l := asyncBackend{newFakeBackend(), func(c *command.Call) {
		if c.Spec.FullName != "get" {
			c.Fail(command.ClusterDown + " no leader")
		}
	}}
	_, address := startServer(t, l, Options{})
	c := dial(t, address)
	const down, plain = "-CLUSTERDOWN no leader\r\n", "-LOADING CLUSTERDOWN no leader\r\n"
	c.do("SET k v", plain)
	c.do("GET k", "$-1\r\n")
	c.send("SET k v\r\nGET other\r\n")
	c.expect(down + down) // the read follows the write through the log
	c.send("GET k\r\nSET k v\r\n")
	c.expect("$-1\r\n" + down)
	c.send("MULTI\r\nSET k v\r\nEXEC\r\n")
	c.expect("+OK\r\n+QUEUED\r\n" + plain)
}
