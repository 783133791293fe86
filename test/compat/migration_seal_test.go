package compat

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/redistest"
)

// The tests in this file check that a source takes no writes after the cutover.

// requireSealed promotes a server and ends its pause, and requires it to reject writes.
func requireSealed(t *testing.T, s *realServer, key string) {
	t.Helper()
	sendLines(t, s.Client, "CLIENT UNPAUSE")
	_ = s.Do(t.Context(), "REPLICAOF", "NO", "ONE").Err() // a node of a Redis Cluster refuses
	require.ErrorContains(t, s.Set(t.Context(), key, "late", 0).Err(), "NOREPLICAS")
	require.ErrorContains(t, s.Eval(t.Context(), "return redis.call('set', KEYS[1], 1)", []string{key}).Err(), "NOREPLICAS")
}

func startReplicaOf(t *testing.T, kind serverKind, primary *realServer, flags ...string) *realServer {
	t.Helper()
	replica := kind.start(t, append(flags, "--replicaof", "127.0.0.1", primary.port)...)
	awaitInfo(t, replica, "master_link_status:up")
	return replica
}

// startCutover runs a cutover until it says that it keeps running.
func startCutover(t *testing.T, c *dedicatedCluster, args ...string) (_ *followProcess, output string) {
	t.Helper()
	cmd := c.kvctlCommand(t, append([]string{"import", "--cutover"}, args...)...)
	pipe, err := cmd.StdoutPipe()
	require.NoError(t, err)
	cmd.Stderr = cmd.Stdout
	require.NoError(t, cmd.Start())
	p := &followProcess{cmd, bufio.NewReader(pipe)}
	return p, p.readUntil(t, "Leave this command running")
}

func (f *followProcess) readUntil(t *testing.T, text string) (output string) {
	t.Helper()
	for !strings.Contains(output, text) {
		line, err := f.out.ReadString('\n')
		output += line
		require.NoError(t, err, output)
	}
	return output
}

func (f *followProcess) requireSuccess(t *testing.T) {
	t.Helper()
	rest, err := io.ReadAll(f.out)
	require.NoError(t, err)
	require.NoError(t, f.cmd.Wait(), "%s", rest)
}

func TestCutoverSealsTheSourceAndItsReplicasUntilItIsUndone(t *testing.T) {
	t.Parallel()
	c := startDedicatedCluster(t)
	eachServer(t, func(t *testing.T, kind serverKind) {
		c.wipe(t)
		primary := kind.start(t, "--min-replicas-max-lag", "0")
		replica := startReplicaOf(t, kind, primary)
		servers := map[string]*realServer{}
		for _, s := range []*realServer{primary, replica, startReplicaOf(t, kind, replica)} {
			servers[s.port] = s
		}
		out := c.kvctl(t, "import", primary.url(), "--cutover")
		for _, s := range servers {
			requireSealed(t, s, "k")
		}
		require.Contains(t, c.kvctl(t, "import", primary.url(), "--dry-run"), "rejects writes since an earlier cutover")
		for _, undo := range regexp.MustCompile(`redis-cli -h 127.0.0.1 -p (\d+) (config set \S+ \d+)`).FindAllStringSubmatch(out, -1) {
			sendLines(t, servers[undo[1]].Client, undo[2])
		}
		for _, s := range servers {
			requireWritable(t, s)
		}
		require.Equal(t, "0", primary.ConfigGet(t.Context(), "min-replicas-max-lag").Val()["min-replicas-max-lag"])
	})
}

func TestCutoverSavesTheSealForARestart(t *testing.T) {
	t.Parallel()
	c, dir := startDedicatedCluster(t), t.TempDir()
	conf := filepath.Join(dir, "redis.conf")
	require.NoError(t, os.WriteFile(conf, []byte("timeout 0\n"), 0o600))
	address := redistest.StartWith(t, redistest.Options{Program: redis88.path(t), Config: conf})
	require.Contains(t, c.kvctl(t, "import", "redis://"+address, "--cutover"), "has saved that in its configuration file")
	saved, err := os.ReadFile(conf)
	require.NoError(t, err)
	require.Contains(t, string(saved), "\nmin-replicas-to-write 1000\n")
}

func TestCutoverSealsEveryNodeOfARedisCluster(t *testing.T) {
	t.Parallel()
	c := startDedicatedCluster(t)
	a, b := startRedisCluster(t, redis88)
	replica := redis88.start(t, "--cluster-enabled", "yes", "--cluster-port", unusedPort(t))
	sendLines(t, replica.Client, "CLUSTER MEET 127.0.0.1 "+b.port+" "+b.ConfigGet(t.Context(), "cluster-port").Val()["cluster-port"])
	id := fmt.Sprint(b.Do(t.Context(), "CLUSTER", "MYID").Val())
	require.Eventually(t, func() bool { return replica.ClusterReplicate(t.Context(), id).Err() == nil }, waitTimeout, 10*time.Millisecond)
	awaitInfo(t, replica, "master_link_status:up")
	c.kvctl(t, "import", a.url(), "--cutover")
	requireSealed(t, a, "b")
	requireSealed(t, b, "a")
	sendLines(t, replica.Client, "CLUSTER FAILOVER TAKEOVER")
	require.Eventually(t, func() bool {
		return strings.Contains(replica.ClusterInfo(t.Context()).Val(), "cluster_state:ok")
	}, waitTimeout, 10*time.Millisecond)
	requireSealed(t, replica, "a")
}

func TestCutoverRenewsThePauseOfASourceThatCannotBeSealed(t *testing.T) {
	t.Parallel()
	c, s := startDedicatedCluster(t), redis88.start(t)
	sendLines(t, s.Client, "ACL SETUSER importer on >pw ~* &* +@all -config")
	url := "redis://importer:pw@" + s.address
	pauses := func() string {
		return regexp.MustCompile(`client\|pause:calls=\d+`).FindString(s.Info(t.Context(), "commandstats").Val())
	}

	p, out := startCutover(t, c, url)
	require.Contains(t, out, s.address+" is only paused")
	sendLines(t, s.Client, "CLIENT UNPAUSE")
	before := pauses()
	require.Eventually(t, func() bool { return pauses() != before }, waitTimeout, 10*time.Millisecond)
	late := make(chan error, 1)
	go func() { late <- s.Set(t.Context(), "late", 1, 0).Err() }()
	awaitInfo(t, s, "blocked_clients:1")
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGTERM))
	p.requireSuccess(t)

	p, _ = startCutover(t, c, url, "--ignore-cutover")
	sendLines(t, s.Client, "ACL SETUSER importer +config")
	p.readUntil(t, "config set min-replicas-to-write 0")
	p.requireSuccess(t)
	requireSealed(t, s, "k")
	require.ErrorContains(t, <-late, "NOREPLICAS")
}

func TestCutoverLeavesAnUnrelatedServerAtAReplicasAddressAlone(t *testing.T) {
	t.Parallel()
	c, primary, unrelated := startDedicatedCluster(t), redis88.start(t), redis88.start(t)
	startReplicaOf(t, redis88, primary, "--replica-announce-port", unrelated.port)
	p, out := startCutover(t, c, primary.url(), "--hold", "10m")
	require.Contains(t, out, unrelated.address+" is not paused")
	requireWritable(t, unrelated)
	requireSealed(t, primary, "k")
	require.NoError(t, p.cmd.Process.Signal(os.Interrupt))
	p.requireSuccess(t)
}

func TestRehearsalLeavesTheSourceAndTheFollowerRunning(t *testing.T) {
	t.Parallel()
	c, s := startDedicatedCluster(t), redis88.start(t)
	app := startWritingApp(t, s.address)
	f := startFollowing(t, c, s.url())
	require.NotContains(t, c.kvctl(t, "import", s.url(), "--cutover", "--rehearse", "--hold", "10m"), "Switch your clients")
	sendLines(t, s.Client, "SET after 1")
	c.awaitKey(t, "after")
	app.cutOver(t, c, s)
	f.requireEndByCutover(t)
	app.requireDataIn(t, c, map[string]string{"after": "1"})
}
