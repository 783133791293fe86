package tcp

import (
	"net"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAnOpenSocketHasAnOwner(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	client, server := conn.LocalAddr().(*net.TCPAddr), l.Addr().(*net.TCPAddr)
	socket, err := lookUp(client, server)
	require.NoError(t, err)
	require.EqualValues(t, os.Geteuid(), socket.UID)
	require.NoError(t, CheckOwner(client, server))
	require.Error(t, CheckOwner(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 9), Port: 1}, server))
	require.NoError(t, conn.Close())
	require.Error(t, CheckOwner(client, server))
}
