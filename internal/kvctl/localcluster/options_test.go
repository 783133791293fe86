package localcluster

import (
	"os"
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
