package tcp

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPortIsFreeWhileACopyOfTheSocketIsOpen(t *testing.T) {
	l, err := Listen("127.0.0.1:0")
	require.NoError(t, err)
	inherited, err := l.(*listener).Listener.(*net.TCPListener).File() // as in a child process before exec
	require.NoError(t, err)
	defer inherited.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer client.Close()
	server, err := l.Accept() // keeps the kernel from giving the port to another test
	require.NoError(t, err)
	defer server.Close()

	require.NoError(t, l.Close())
	_, err = l.Accept()
	require.ErrorIs(t, err, net.ErrClosed)
	again, err := Listen(l.Addr().String())
	require.NoError(t, err)
	require.NoError(t, again.Close())
}
