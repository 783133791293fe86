package resp

import (
	"net"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// addUndrivenConn registers a connection whose driver never notices that it was closed, and returns its ID.
func addUndrivenConn(t *testing.T, s *Server) string {
	socket, other := net.Pipe()
	c, d := newConn(s, socket), &manualDriver{}
	c.driver, c.socket = d, d
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns[c.id] = c
	t.Cleanup(func() {
		socket.Close()
		other.Close()
	})
	return strconv.FormatUint(c.id, 10)
}

func TestClosedClientIsGoneBeforeItsDriverNotices(t *testing.T) {
	for name, closeClient := range map[string]func(s *Server, admin *client, id string){
		"killed":       func(_ *Server, admin *client, id string) { admin.do("CLIENT KILL ID "+id, ":1\r\n") },
		"disconnected": func(s *Server, _ *client, _ string) { s.DisconnectWriters() },
	} {
		t.Run(name, func(t *testing.T) {
			s, address := startServer(t, newFakeBackend(), Options{})
			admin := dial(t, address)
			admin.do("READONLY", "+OK\r\n")
			id := addUndrivenConn(t, s)
			require.Contains(t, admin.roundTrip("CLIENT LIST"), "id="+id+" ")
			require.Contains(t, admin.roundTrip("INFO clients"), "connected_clients:2\r\n")

			closeClient(s, admin, id)
			admin.do("CLIENT KILL TYPE normal", ":0\r\n")
			require.NotContains(t, admin.roundTrip("CLIENT LIST"), "id="+id+" ")
			require.Contains(t, admin.roundTrip("INFO clients"), "connected_clients:1\r\n")
			require.Equal(t, []Login{{User: "default", Clients: 1}}, s.Logins())
		})
	}
}
