//go:build race

package transport

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheRaceDetectorSeesThatAWritePrecedesItsRead(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	out, err := new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String())
	require.NoError(t, err)
	defer out.Close()
	in, err := listener.Accept()
	require.NoError(t, err)
	defer in.Close()

	written := false
	go func() {
		written = true
		_, _ = writeBuffers(out, &net.Buffers{{1}, {2}})
	}()
	_, err = in.Read(make([]byte, 2))
	require.NoError(t, err)
	require.True(t, written)
}
