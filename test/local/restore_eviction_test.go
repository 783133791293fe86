package local

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRestoreIntoASmallerCacheIsNoSuccess(t *testing.T) {
	t.Parallel()
	location, onlyLog := t.TempDir(), t.TempDir()
	c := start(t, "--nodes", "1", "--partitions", "4", "--backup", location, "--backup-log", "1s")
	backUp := func(name string) { // it is refused while the automatic backup runs
		require.Eventually(t, func() bool { _, err := c.kvctl("backup", "now", "--name", name); return err == nil }, waitTimeout, time.Second/10)
	}
	c.mustKvctl("redis", "CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
	backUp("empty")
	writes := c.redis(c.nodes[0].RESP).Pipeline()
	for i := range 400 {
		writes.SetRange(t.Context(), fmt.Sprint("k", i), 16_000, "x")
	}
	_, err := writes.Exec(t.Context())
	require.NoError(t, err)
	backUp("full")
	dump := c.mustKvctl("dump")
	c.stop()
	require.NoError(t, os.CopyFS(onlyLog, os.DirFS(location)))

	t.Run("from the log", func(t *testing.T) {
		full, _ := filepath.Glob(onlyLog + "/*/backups/full")
		require.NoError(t, os.RemoveAll(full[0]))
		out, err := os.Create(filepath.Join(t.TempDir(), "out"))
		require.NoError(t, err)
		defer out.Close()
		cmd := exec.Command(kvctl(), "local", "--dir", t.TempDir(), "--port", fmt.Sprint(c.port), "--nodes", "1",
			"--restore", onlyLog, "--memory-limit", "5Mi")
		cmd.Stdout, cmd.Stderr = out, out
		require.NoError(t, cmd.Start())
		defer func() { _, _ = cmd.Process.Signal(os.Interrupt), cmd.Wait() }()
		printed := func(text string) bool { all, _ := os.ReadFile(out.Name()); return strings.Contains(string(all), text) }
		require.Eventually(t, func() bool { return printed(`"ready"`) || printed("more memory") }, waitTimeout, 20*time.Millisecond)
		require.False(t, printed(`"ready"`))
	})

	c.start()
	c.mustKvctl("redis", "FLUSHALL")
	c.mustKvctl("redis", "CONFIG", "SET", "maxmemory", "5mb")
	restoreKeys := []string{"restore-keys", "--prefix", "k", "--at", "full"}
	require.Eventually(t, func() bool { // the flush frees its memory in the background
		_, err := c.kvctl(append(restoreKeys, "--dry-run")...)
		return err == nil
	}, waitTimeout, time.Second/10)
	for _, args := range [][]string{restoreKeys, {"restore", "-"}} {
		t.Run(args[0], func(t *testing.T) {
			out, code := c.exitCode(dump, args...)
			require.Equal(t, 1, code, out)
			require.Contains(t, out, "--allow-eviction")
			out, code = c.exitCode(dump, append(args, "--allow-eviction")...)
			require.Zero(t, code, out)
			require.Contains(t, out, "The cluster evicted")
		})
	}
	c.stop()
}
