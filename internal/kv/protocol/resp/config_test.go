package resp

import (
	"net"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

func TestConfigGetDescribesTheNode(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{EnableDebug: true})
	host, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	c := dial(t, address)
	c.do("CONFIG SET masterauth secret slave-priority 7 proto-max-bulk-len 64MB hll-sparse-max-bytes -1", "+OK\r\n")
	require.Contains(t, c.roundTrip("CONFIG SET replica-priority 8 tls-auth-clients yes"), "Use spec.tls")
	for name, want := range map[string]string{
		"port": port, "bind": host, "tls-port": "0", "enable-debug-command": "yes", "masterauth": "", "replica-priority": "7",
	} {
		require.Contains(t, c.roundTrip("CONFIG GET "+name), name+"\r\n$"+strconv.Itoa(len(want))+"\r\n"+want+"\r\n")
	}
}

func TestACLLogHasTheConfiguredLength(t *testing.T) {
	s, address := startServer(t, newFakeBackend(), Options{})
	c := dial(t, address)
	for _, length := range []int{200, 2, 0} {
		c.do("CONFIG SET acllog-max-len "+strconv.Itoa(length), "+OK\r\n")
		require.LessOrEqual(t, len(s.audit.Entries()), length)
		for i := range 201 {
			s.audit.Denied(&access.Denied{User: strconv.Itoa(i), Reason: access.ReasonCommand}, access.Source{Client: t.Name})
		}
		require.Len(t, s.audit.Entries(), length)
	}
}
