package local

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

func TestWatchStreamsClusterEvents(t *testing.T) {
	t.Parallel()
	c := start(t)
	cmd := exec.Command(kvctl(), "--dir", c.dir, "watch")
	shown := new(screen)
	cmd.Stdout = shown
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	await := func(want string) {
		t.Helper()
		require.Eventually(t, func() bool { return strings.Contains(shown.String(), want) }, waitTimeout, 20*time.Millisecond,
			"%s: %s", want, shown)
	}
	// Events before the watch's first poll are not reported, so kill the node until one is.
	for done := false; !done; {
		victim := c.status().Nodes[0]
		_ = syscall.Kill(victim.PID, syscall.SIGKILL)
		require.Eventually(t, func() bool {
			done = strings.Contains(shown.String(), "node n1 is DOWN, was UP")
			now := c.status().Nodes[0]
			return done || now.Up && now.PID != victim.PID
		}, waitTimeout, 20*time.Millisecond)
	}
	await("node n1 is ")
	c.mustKvctl("setreplica", "2")
	await("Removed partition ")
	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	require.NoError(t, cmd.Wait(), "Ctrl-C is a normal exit")
	c.stop()
}

func TestTopShowsNodeRates(t *testing.T) {
	t.Parallel()
	c := start(t)
	_, end := c.withLoad()
	var rows []struct {
		Name  string
		Rates *struct{ Reads, Writes, P99Millis, Syncs float64 }
	}
	require.Eventually(t, func() bool {
		require.NoError(t, json.Unmarshal([]byte(c.mustKvctl("top", "-o", "json")), &rows))
		return len(rows) == 3 && rows[0].Rates != nil && rows[0].Rates.Reads > 10 && rows[0].Rates.Writes > 10 && rows[0].Rates.Syncs > 0 &&
			rows[0].Rates.P99Millis > 0
	}, waitTimeout, 10*time.Millisecond, "%+v", rows)
	require.Contains(t, c.mustKvctl("top"), "WRITES/s")
	end()
	c.stop()
}

func TestPlanRingAndBenchWorkOnARunningCluster(t *testing.T) {
	t.Parallel()
	c := start(t, "--partitions", "16")
	var forecast struct {
		Moves           int
		PartitionsAfter int
		Nodes           []struct{ CopiesAfter int }
		Refused         []string
	}
	require.NoError(t, json.Unmarshal([]byte(c.mustKvctl("plan", "--nodes", "5", "-o", "json")), &forecast))
	require.Len(t, forecast.Nodes, 5)
	require.Equal(t, 16, forecast.PartitionsAfter)
	require.InDelta(t, 2*3*16/5, forecast.Moves, 4)
	out, code := c.exitCode("", "plan", "--nodes", "2")
	require.Equal(t, 1, code)
	require.Contains(t, out, "refused: TooFewNodes")

	picture := filepath.Join(t.TempDir(), "ring.svg")
	c.mustKvctl("ring", "--svg", picture)
	svg, err := os.ReadFile(picture)
	require.NoError(t, err)
	require.Equal(t, 3*16, bytes.Count(svg, []byte("<title>partition ")))
	require.Contains(t, c.mustKvctl("ring"), "128")

	file := filepath.Join(t.TempDir(), "bench.json")
	out = c.mustKvctl("bench", "--keep", "--count", "5000", "--keys", "1000", "--warmup", "0s", "-P", "8", "--json", file)
	require.Contains(t, out, "5,000 operations in ")
	var result struct{ Operations, Failed, Missing int }
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(content, &result))
	require.Equal(t, 5000, result.Operations)
	require.Zero(t, result.Failed+result.Missing)
	out = c.mustKvctl("bench", "--cluster-mode", "--count", "5000", "--keys", "1000", "--warmup", "0s", "-P", "8", "--png", file)
	require.Contains(t, out, "5,000 operations in ")
	content, err = os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, "image/png", http.DetectContentType(content))
	c.await("only the unexpired keys are counted", func(s localcluster.Status) bool { return s.Keys == 1000 })
	require.Contains(t, c.mustKvctl("stats"), "keys                1000")
	c.stop()
}
