package localcluster

import (
	"context"
	"net"
	"os"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFindBinaryFallsBackToOwnExecutable(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	own, err := os.Executable()
	require.NoError(t, err)
	found, err := FindBinary("")
	require.NoError(t, err)
	require.Equal(t, own, found)
}

// Clusters of concurrent tests must not get each other's ports.
func TestFreePortGivesNoPortTwice(t *testing.T) {
	one, err := FreePort(1)
	require.NoError(t, err)
	many, err := FreePort(11) // more than a block
	require.NoError(t, err)
	next, err := FreePort(1)
	require.NoError(t, err)
	require.GreaterOrEqual(t, many, one+blockPorts)
	require.GreaterOrEqual(t, next, many+2*blockPorts)
	require.NoError(t, checkPorts(one, "n1"), "the reserved ports are usable")
}

func TestCheckingPortsAcceptsNoClient(t *testing.T) {
	port, err := FreePort(1)
	require.NoError(t, err)
	address := net.JoinHostPort(host, strconv.Itoa(port))
	dialing, stop := context.WithCancel(t.Context())
	var client sync.WaitGroup
	client.Go(func() {
		for dialing.Err() == nil {
			conn, err := net.Dial("tcp", address)
			if err == nil {
				t.Error("a client has connected")
				conn.Close()
				return
			}
		}
	})
	for range 1000 {
		require.NoError(t, checkPorts(port, "n1"))
	}
	stop()
	client.Wait()

	listener, err := net.Listen("tcp", address)
	require.NoError(t, err)
	defer listener.Close()
	require.ErrorContains(t, checkPorts(port, "n1"), "is in use")
}
