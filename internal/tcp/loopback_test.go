package tcp

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhichHostsAreOnThisMachine(t *testing.T) {
	for _, c := range []struct {
		hosts             []string
		loopback, machine bool
	}{
		{[]string{"127.0.0.1", "127.0.0.2:7000", "::1", "[::1]:7000", "[::ffff:127.0.0.1]:1", "localhost", "LOCALHOST:7000"}, true, true},
		{[]string{"0.0.0.0", "0.0.0.0:7000", "::", "[::]:7000"}, false, true},
		{[]string{"", "10.0.0.2", "[fe80::1%eth0]:7000", "n1:7000", "127.0.0.1.example.com", "localhost.example.com"}, false, false},
	} {
		for _, host := range c.hosts {
			require.Equal(t, c.loopback, IsLoopback(host), host)
			require.Equal(t, c.machine, IsThisMachine(host), host)
		}
	}
}
