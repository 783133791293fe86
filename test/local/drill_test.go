package local

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/long"
)

// copyDir returns a stopped copy of a stopped cluster, with other ports.
func (c *cluster) copyDir(flags ...string) *cluster {
	port, err := localcluster.FreePort(3)
	require.NoError(c.t, err)
	other := &cluster{t: c.t, dir: filepath.Join(c.t.TempDir(), "copy"), port: port, flags: flags}
	require.NoError(c.t, os.CopyFS(other.dir, os.DirFS(c.dir)))
	return other
}

const smallLog = "--node-flag=--log-segment-size=1Mi"

func TestCopyOfADirectoryHoldsBackUntilItsTakeover(t *testing.T) {
	t.Parallel()
	location := t.TempDir()
	shop := start(t, "--nodes", "1", "--backup", location, "--backup-log", "1s", smallLog)
	shop.mustKvctl("put", "who", "snapshot")
	control, err := os.ReadFile(filepath.Join(shop.dir, "control.json"))
	require.NoError(t, err)
	shop.stop()
	drill, spare := shop.copyDir(), shop.copyDir()
	require.NoError(t, os.WriteFile(filepath.Join(drill.dir, "control.json"), control, 0o600)) // as in a snapshot of a running cluster
	drill.requireFailure("which is a copy of", "get", "who")

	drill.start() // while the original is down
	drill.mustKvctl("put", "who", "drill")
	drill.requireFailure("last used elsewhere", "backup", "now")
	drill.requireFailure("takeover", "doctor")
	shop.start()
	shop.mustKvctl("put", "who", "production")
	shop.mustKvctl("backup", "now", "--name", "production")
	shop.mustKvctl("doctor")
	output := drill.cmd.Stderr
	drill.stop()
	require.Contains(t, fmt.Sprint(output), "kvctl takeover")
	drill.flags = []string{"--drill"}
	drill.start()
	require.Contains(t, drill.mustKvctl("doctor"), "this cluster is a drill")
	drill.requireFailure("without --drill", "takeover")
	drill.stop()
	shop.stop()
	rollbacks := func() []string {
		names, err := filepath.Glob(filepath.Join(location, "*", "rollbacks", "*[0-9]"))
		require.NoError(t, err)
		return names
	}
	require.Empty(t, rollbacks())

	require.NoError(t, os.Rename(shop.dir, shop.dir+".old"))
	shop.dir += ".old"
	spare.start()
	spare.requireFailure("kvctl takeover", "backup", "now")
	spare.requireFailure("takeover", "doctor")
	if !long.Enabled() { // a takeover waits 45 s
		spare.stop()
		return
	}
	require.Regexp(t, `has taken over\nbackup \S+ completed`, spare.mustKvctl("takeover", "--yes"))
	require.Eventually(t, func() bool { return len(rollbacks()) == 1 }, waitTimeout, 50*time.Millisecond)
	spare.stop()
	shop.start()
	shop.requireFailure("not the primary", "put", "who", "lost")
	shop.requireFailure("Replaced", "doctor")
	shop.stop()
}

func TestCopiedNodesAreRejectedAndReported(t *testing.T) {
	t.Parallel()
	if !long.Enabled() {
		t.Skip("slow: a node reports another process after 4 s")
	}
	shop, drill := newComposeCluster(t, 3), newComposeCluster(t, 3)
	startAll := func(c *composeCluster) {
		for _, n := range c.nodes {
			n.args = append(n.args, "--log-segment-size=1Mi")
			n.start()
		}
	}
	startAll(shop)
	shop.coordinator.start()
	shop.awaitCoordinator()
	shop.mustKvctl("put", "who", "snapshot")
	dirOf := func(n *process) string { return n.args[slices.Index(n.args, "--dir")+1] }
	for i, n := range shop.nodes {
		n.stop()
		require.NoError(t, os.CopyFS(dirOf(drill.nodes[i]), os.DirFS(dirOf(n))))
		n.start()
	}
	require.NoError(t, os.CopyFS(drill.dir, os.DirFS(shop.dir)))
	startAll(drill)
	shop.awaitOutput("claims to be node n2", "doctor")

	drill.coordinator.start()
	drill.awaitCoordinator()
	drill.mustKvctl("put", "who", "drill")
	shop.awaitOutput("healthy", "doctor")
	require.Contains(t, shop.mustKvctl("get", "who"), "snapshot")
}
