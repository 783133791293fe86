package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/releases"
)

func TestClusterWithoutDocumentsGetsNoPartOfAFile(t *testing.T) {
	t.Parallel()
	source := startDedicatedCluster(t)
	lines := []string{"JSON.SET document $ 1"}
	for i := range 200 {
		lines = append(lines, fmt.Sprintf("SET string:%d x", i))
	}
	sendLines(t, source.Client, lines...)
	dump, rdb := filepath.Join(t.TempDir(), "dump.json"), filepath.Join(t.TempDir(), "dump.rdb")
	content, err := source.kvctlCommand(t, "dump").Output()
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(dump, content, 0o600))
	source.kvctl(t, "export", rdb)

	old := startDedicatedCluster(t, func(o *localcluster.Options) { o.Binary = release(releases.MustGet("0.4.0")).build(t, "kvnode") })
	for _, args := range [][]string{{"restore", dump}, {"import", rdb}} {
		require.Contains(t, old.kvctlFails(t, args...), "does not support JSON documents and Bloom filters yet", strings.Join(args, " "))
		require.Zero(t, old.DBSize(t.Context()).Val())
	}
	require.Contains(t, old.kvctl(t, "restore", dump, "--prefix", "string:"), "200 keys restored")
}
