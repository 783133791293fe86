package localcluster

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The nodes of a cluster that was open are ready, and accept every client, until they get the password.
func TestClusterIsNotSettledUntilItHasItsPassword(t *testing.T) {
	for _, secure := range []bool{false, true} {
		port, err := FreePort(1)
		require.NoError(t, err)
		c, err := Open(Options{Dir: t.TempDir(), Binary: "kvnode", Port: port, Nodes: 1, ReplicationFactor: 1, Secure: secure})
		require.NoError(t, err)
		c.planner = &fakePlanner{} // it has converged, but no node runs that could take the password
		c.tick(t.Context())
		require.Equal(t, !secure, c.Status(t.Context()).Settled, "secure: %v", secure)
		require.NoError(t, c.Close())
	}
}
