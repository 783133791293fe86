package localcluster

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDataDirectoryOfANodeIsNotTakenForACluster(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "node.json"), []byte("{}"), 0o600))
	advice := "use --dir " + filepath.Join(dir, "coordinator")

	_, err := Connect(dir)
	require.ErrorIs(t, err, ErrNotRunning)
	require.ErrorContains(t, err, advice)
	require.NotContains(t, err.Error(), "kvctl local")

	_, err = Open(Options{Dir: dir})
	require.ErrorContains(t, err, advice)
	require.NoFileExists(t, filepath.Join(dir, stateFile))
}
