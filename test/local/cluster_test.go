package local

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/load"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/long"
)

// cluster is a running `kvctl local` process.
type cluster struct {
	t     *testing.T
	dir   string
	port  int
	flags []string
	cmd   *exec.Cmd
	nodes []node
}

// node is a node as listed in the ready line that kvctl prints.
type node struct {
	Name, RESP, Peer, Metrics string
	PID                       int
}

// start runs kvctl local and waits until it is ready.
func start(t *testing.T, flags ...string) *cluster {
	t.Helper()
	port, err := localcluster.FreePort(6)
	require.NoError(t, err)
	return startAt(t, port, flags...)
}

// startAt is like start, but takes a base port obtained from FreePort.
func startAt(t *testing.T, port int, flags ...string) *cluster {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: starts real processes")
	}
	c := &cluster{t: t, dir: t.TempDir(), port: port, flags: flags}
	t.Cleanup(func() {
		if t.Failed() {
			c.printLogs()
		}
	})
	c.start()
	return c
}

func (c *cluster) start() {
	c.t.Helper()
	args := append([]string{"local", "--dir", c.dir, "--port", strconv.Itoa(c.port)}, c.flags...)
	cmd := exec.Command(kvctl(), args...)
	var errors bytes.Buffer
	cmd.Stderr = &errors
	out, err := cmd.StdoutPipe()
	require.NoError(c.t, err)
	require.NoError(c.t, cmd.Start())
	c.cmd = cmd
	c.t.Cleanup(func() {
		if cmd.ProcessState == nil { // still running, so the test failed
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
	})

	lines := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(out).ReadString('\n')
		lines <- line
	}()
	var ready struct {
		Ready bool
		Nodes []node
	}
	select {
	case line := <-lines:
		require.NoError(c.t, json.Unmarshal([]byte(line), &ready), "%q\n%s", line, &errors)
	case <-time.After(waitTimeout):
		status, _ := exec.Command(kvctl(), "show", "--dir", c.dir).CombinedOutput()
		require.Fail(c.t, "not ready", "%s\n%s", &errors, status)
	}
	require.True(c.t, ready.Ready)
	c.nodes = ready.Nodes
}

// stop interrupts the cluster, like Ctrl-C, and checks that it shuts down cleanly.
func (c *cluster) stop() {
	c.t.Helper()
	pids := c.pids()
	require.NoError(c.t, c.cmd.Process.Signal(os.Interrupt))
	require.NoError(c.t, c.cmd.Wait())
	for _, pid := range pids {
		require.ErrorIs(c.t, syscall.Kill(pid, 0), syscall.ESRCH, "kvnode %d is still running", pid)
	}
}

// pids returns the process IDs of the running nodes.
func (c *cluster) pids() (pids []int) {
	for _, n := range c.pollStatus().Nodes {
		if n.PID != 0 {
			pids = append(pids, n.PID)
		}
	}
	return pids
}

func (c *cluster) kvctl(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), waitTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, kvctl(), append([]string{"--dir", c.dir}, args...)...).CombinedOutput()
	return string(out), err
}

// kill ends all processes at once. The supervisor goes first, so that it restarts nothing.
func (c *cluster) kill() {
	pids := c.pids()
	require.NoError(c.t, c.cmd.Process.Kill())
	require.Error(c.t, c.cmd.Wait())
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGKILL) // on Linux the kernel has already killed it
		require.Eventually(c.t, func() bool { return syscall.Kill(pid, 0) != nil }, waitTimeout, time.Millisecond)
	}
}

func (c *cluster) mustKvctl(args ...string) string {
	c.t.Helper()
	out, err := c.kvctl(args...)
	require.NoError(c.t, err, "kvctl %s: %s", strings.Join(args, " "), out)
	return out
}

func (c *cluster) status() localcluster.Status {
	c.t.Helper()
	var s localcluster.Status
	require.NoError(c.t, json.Unmarshal([]byte(c.mustKvctl("show", "-o", "json")), &s))
	return s
}

// pollStatus is like status, but does not start kvctl, which takes too much CPU time for polling.
func (c *cluster) pollStatus() localcluster.Status {
	c.t.Helper()
	client, err := localcluster.Connect(c.dir)
	require.NoError(c.t, err)
	s, err := client.Status(c.t.Context())
	require.NoError(c.t, err)
	return s
}

// await waits until the cluster status satisfies condition.
func (c *cluster) await(what string, condition func(localcluster.Status) bool) localcluster.Status {
	c.t.Helper()
	var s localcluster.Status
	require.Eventually(c.t, func() bool {
		s = c.pollStatus()
		return condition(s)
	}, waitTimeout, 50*time.Millisecond, what)
	return s
}

// awaitReady waits for a ready status and returns it. Leaders are rebalanced after a change, and a partition is briefly
// leaderless during a transfer.
func (c *cluster) awaitReady() localcluster.Status {
	c.t.Helper()
	return c.await("the cluster converges", localcluster.Status.Ready)
}

func (c *cluster) addresses() (addresses []string) {
	for _, n := range c.nodes {
		addresses = append(addresses, n.RESP)
	}
	return addresses
}

// redis returns a client for one node, with retries disabled.
func (c *cluster) redis(address string) *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: address, MaxRetries: -1})
	c.t.Cleanup(func() { _ = client.Close() })
	return client
}

// withLoad writes the initial keys and starts a verifying load. The returned function stops the load and checks that
// every reply was correct and no write was lost.
func (c *cluster) withLoad() (l *load.Load, end func() load.Stats) {
	c.t.Helper()
	l, err := load.New(load.Options{Addresses: c.addresses(), Keys: long.Pick(500, 2000), Rate: long.Pick(400.0, 1000), ReadFraction: 0.5})
	require.NoError(c.t, err)
	ctx, cancel := context.WithCancel(c.t.Context())
	filling, done := context.WithTimeout(ctx, waitTimeout)
	defer done()
	require.NoError(c.t, l.Fill(filling), "%s", l.Stats().LastError)
	ended := make(chan error, 1)
	go func() { ended <- l.Run(ctx) }()
	join := sync.OnceFunc(func() {
		cancel()
		require.NoError(c.t, <-ended)
	})
	c.t.Cleanup(join)
	return l, func() load.Stats {
		c.t.Helper()
		join()
		c.verify(l)
		return l.Stats()
	}
}

// verify reads back every key of the load.
func (c *cluster) verify(l *load.Load) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), waitTimeout)
	defer cancel()
	account := load.NewReport(l.Stats(), l.Verify(ctx))
	require.True(c.t, account.OK, "%+v %+v", account.Verification, account.Stats.Violations)
	// Late writes are legal, because a forwarded write can overtake one whose sender died. They are rare enough to be
	// worth logging.
	for _, late := range slices.Concat(account.Stats.LateSamples, account.Verification.Samples) {
		c.t.Logf("%s\n%s", late, strings.Join(late.History, "\n"))
	}
}

// printLogs prints the last non-INFO lines of each log.
func (c *cluster) printLogs() {
	logs, err := filepath.Glob(filepath.Join(c.dir, "*", "node.log"))
	require.NoError(c.t, err)
	for _, name := range append(logs, filepath.Join(c.dir, "coordinator.log")) {
		content, err := os.ReadFile(name)
		if err != nil {
			continue
		}
		lines := slices.DeleteFunc(strings.Split(string(content), "\n"), func(line string) bool {
			return line == "" || strings.Contains(line, "level=INFO")
		})
		const most = 15
		c.t.Logf("%s:\n%s", name, strings.Join(lines[max(0, len(lines)-most):], "\n"))
	}
}
