package resp

import (
	"crypto/tls"
	"io"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// holdingBackend holds calls without completing them, like a backend without a leader.
type holdingBackend struct {
	*fakeBackend
	held chan *command.Call
}

func (b holdingBackend) Submit(calls []*command.Call) {
	for _, c := range calls {
		b.held <- c
	}
}

// The backend sees every kind of disconnect while a command is pending. A client that is merely idle is not reported.
func TestBackendSeesClientDisconnect(t *testing.T) {
	k := holdingBackend{newFakeBackend(), make(chan *command.Call, 1)}
	s, address := startServer(t, k, Options{})
	secureServer, secureClient := testTLS(t)
	l, err := tls.Listen("tcp", "127.0.0.1:0", secureServer)
	require.NoError(t, err)
	go s.Serve(l) //nolint:errcheck // ends with the server
	admin := dial(t, address)
	for name, c := range map[string]struct {
		secure bool
		leave  func(conn net.Conn, id int)
	}{
		"it closes":       {leave: func(conn net.Conn, _ int) { require.NoError(t, conn.Close()) }},
		"closed with TLS": {secure: true, leave: func(conn net.Conn, _ int) { require.NoError(t, conn.Close()) }},
		"reset": {leave: func(conn net.Conn, _ int) {
			require.NoError(t, conn.(*net.TCPConn).SetLinger(0))
			require.NoError(t, conn.Close())
		}},
		"killed":          {leave: func(_ net.Conn, id int) { admin.do("CLIENT KILL ID "+strconv.Itoa(id), ":1\r\n") }},
		"killed with TLS": {secure: true, leave: func(_ net.Conn, id int) { admin.do("CLIENT KILL ID "+strconv.Itoa(id), ":1\r\n") }},
	} {
		t.Run(name, func(t *testing.T) {
			client := dial(t, address)
			if c.secure {
				client = dialTLS(t, l.Addr().String(), secureClient)
			}
			client.send("CLIENT ID\r\n")
			line, err := client.in.ReadString('\n')
			require.NoError(t, err)
			id, err := strconv.Atoi(line[1 : len(line)-2])
			require.NoError(t, err)
			_, err = io.WriteString(client.conn, "INCR n\r\n")
			require.NoError(t, err)
			call := <-k.held
			require.False(t, call.Client.IsDisconnected())
			c.leave(client.conn, id)
			require.Eventually(t, call.Client.IsDisconnected, 30*time.Second, time.Millisecond)
			k.run(call)
		})
	}
}
