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

func TestRecordOfASingleServerNeedsKvctlCoordinate(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "coordinator")
	require.NoError(t, os.Mkdir(dir, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "..", "node.json"), []byte("{}"), 0o600))
	const advice = "the kvctl coordinate command that kvnode prints"

	_, err := Connect(dir)
	require.ErrorIs(t, err, ErrNotRunning)
	require.ErrorContains(t, err, advice)
	_, err = Open(Options{Dir: dir})
	require.ErrorContains(t, err, advice)

	coordinated := desiredState{
		Format: stateFormat, Partitions: 1, VirtualNodes: 1, ReplicationFactor: 1, External: true,
		Members: []member{{Name: "n1", Peer: "127.0.0.1:7000"}},
	}
	require.NoError(t, coordinated.save(dir))
	_, err = Connect(dir)
	require.ErrorContains(t, err, "kvctl coordinate --dir "+dir)
}
