package tcp

import (
	"net"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProbeAgreesWithListen(t *testing.T) {
	for _, host := range []string{"", "0.0.0.0", "127.0.0.1", "localhost"} {
		probed, err := Probe(net.JoinHostPort(host, "0"))
		require.NoError(t, err, host)
		address := net.JoinHostPort(host, strconv.Itoa(probed.Port))
		l, err := net.Listen("tcp", address)
		require.NoError(t, err, host)
		require.Equal(t, l.Addr().String(), probed.String())
		_, err = Probe(address)
		require.ErrorIs(t, err, syscall.EADDRINUSE, host)
		require.NoError(t, l.Close())
	}
	_, err := Probe("192.0.2.1:0")
	require.ErrorIs(t, err, syscall.EADDRNOTAVAIL)
}
