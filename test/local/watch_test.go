package local

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

// keyWatcher is a running kvctl process that prints changes to keys as JSON.
type keyWatcher struct {
	t     *testing.T
	cmd   *exec.Cmd
	lines *bufio.Scanner
}

func (c *cluster) watchKeys(args ...string) *keyWatcher {
	w := c.startWatcher(append([]string{"watch", "-o", "json"}, args...)...)
	require.Equal(c.t, "begin", w.next().Kind)
	return w
}

func (c *cluster) startWatcher(args ...string) *keyWatcher {
	w := &keyWatcher{t: c.t, cmd: exec.CommandContext(c.t.Context(), kvctl(), append([]string{"--dir", c.dir}, args...)...)}
	out, err := w.cmd.StdoutPipe()
	require.NoError(c.t, err)
	w.cmd.Stderr = os.Stderr
	require.NoError(c.t, w.cmd.Start())
	w.lines = bufio.NewScanner(out)
	return w
}

type keyChange struct{ Kind, Key, Value, ResumeToken string }

func (w *keyWatcher) next() (change keyChange) {
	require.True(w.t, w.lines.Scan(), "%v", w.lines.Err())
	require.NoError(w.t, json.Unmarshal(w.lines.Bytes(), &change))
	return change
}

// stop interrupts the process, like Ctrl-C, and waits for it to exit.
func (w *keyWatcher) stop() {
	require.NoError(w.t, w.cmd.Process.Signal(os.Interrupt))
	require.NoError(w.t, w.cmd.Wait())
}

// TestKeyWatchSurvivesNodeCrashes writes increasing values to one key while each node is killed in turn.
func TestKeyWatchSurvivesNodeCrashes(t *testing.T) {
	t.Parallel()
	const prefix, key, end = "{w}", "{w}counter", "{w}end" // same partition, so events are ordered
	c := start(t)
	watcher := c.watchKeys("--prefix", prefix)
	var nodes []*redis.Client
	for _, address := range c.addresses() {
		nodes = append(nodes, c.redis(address))
	}
	var acknowledged []string
	n := 0
	for i := range nodes {
		before := c.status().Nodes[i]
		require.NoError(t, syscall.Kill(before.PID, syscall.SIGKILL))
		require.Eventually(t, func() bool {
			n++
			value := strconv.Itoa(n)
			if nodes[n%3].Set(t.Context(), key, value, 0).Err() == nil { // on error the outcome is unknown
				acknowledged = append(acknowledged, value)
			}
			s := c.pollStatus()
			return s.Nodes[i].Up && s.Nodes[i].PID != before.PID && s.Ready()
		}, waitTimeout, 10*time.Millisecond)
	}
	require.NotEmpty(t, acknowledged)
	c.mustKvctl("put", end, "")

	var changes []keyChange
	var seen []string
	for len(changes) == 0 || changes[len(changes)-1].Key != end {
		change := watcher.next()
		changes = append(changes, change)
		if slices.Contains(acknowledged, change.Value) {
			seen = append(seen, change.Value)
		}
	}
	require.Equal(t, acknowledged, seen, "each change is delivered once, in order")
	watcher.stop()

	at := slices.IndexFunc(changes, func(c keyChange) bool { return c.ResumeToken != "" })
	again := c.watchKeys("--prefix", prefix, "--resume", changes[at].ResumeToken)
	for _, change := range changes[at+1:] {
		require.Equal(t, change.Value, again.next().Value, "the second watch resumes where the first ended")
	}
	again.stop()

	out, code := c.exitCode("", "watch", key, "--prefix", prefix)
	require.Equal(t, 2, code)
	require.Contains(t, out, "specify either KEY or --prefix")
	c.stop()
}
