package respclient

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestConnIsIdleUntilTheServerSendsOrCloses(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	conn, err := Dial(t.Context(), listener.Addr().String())
	require.NoError(t, err)
	defer conn.Close()
	server, err := listener.Accept()
	require.NoError(t, err)
	defer server.Close()
	isBusy := func() bool { return !conn.IsIdle() }
	require.True(t, conn.IsIdle())

	_, err = server.Write([]byte("+first\r\n+second\r\n"))
	require.NoError(t, err)
	require.Eventually(t, isBusy, time.Minute, time.Millisecond)
	var reply Reply
	require.NoError(t, conn.Read(&reply))
	require.Equal(t, "first", string(reply.Text), "the check consumes nothing")
	require.False(t, conn.IsIdle(), "a reply is buffered")
	require.NoError(t, conn.Read(&reply))
	require.True(t, conn.IsIdle())

	require.NoError(t, server.Close())
	require.Eventually(t, isBusy, time.Minute, time.Millisecond)
}
