package local

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

func TestApplicationsOutliveARecoveryAndARestore(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	c := start(t, "--nodes", "3", "--secure", "--backup", backups)
	password, err := os.ReadFile(filepath.Join(c.dir, "secure", "password"))
	require.NoError(t, err)
	requireApple := func(address string) {
		app := redis.NewClient(&redis.Options{Addr: address, Password: strings.TrimSpace(string(password))})
		defer app.Close()
		apple, err := app.Get(t.Context(), "apple").Result()
		require.NoError(t, err)
		require.Equal(t, "123", apple)
	}
	c.awaitOutput("OK", "redis", "SET", "apple", "123")
	c.await("the key on n3", func(s localcluster.Status) bool { return s.Nodes[2].Keys == 1 })
	for _, n := range c.nodes[:2] {
		require.NoError(t, syscall.Kill(n.PID, syscall.SIGSTOP))
	}
	for _, n := range c.nodes[:2] {
		require.NoError(t, os.Rename(filepath.Join(c.dir, n.Name, "data"), filepath.Join(c.dir, n.Name, "lost")))
		require.NoError(t, syscall.Kill(n.PID, syscall.SIGKILL))
	}
	c.awaitOutput("unavailable until you act", "doctor")
	require.Contains(t, c.mustKvctl("dump", "--stale"), `"key":"apple"`)
	c.requireFailure("nothing was changed: to go ahead, run", "recover")
	require.Contains(t, c.mustKvctl("recover", "--accept-loss"), "Recovered")
	requireApple(c.nodes[2].RESP)
	c.awaitReady()

	c.mustKvctl("backup", "now")
	c.stop()
	restored := start(t, "--nodes", "1", "--secure", "--restore", backups)
	requireApple(restored.nodes[0].RESP)
	require.Contains(t, restored.mustKvctl("get", "apple"), "123", "its own password works too")
	restored.stop()
}
