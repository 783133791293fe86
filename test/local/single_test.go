package local

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// newNode returns a kvnode process with ports starting at base and the extra flags in more.
func newNode(t *testing.T, base int, more ...string) *process {
	if testing.Short() {
		t.Skip("slow: starts real processes")
	}
	port := func(offset int) string { return strconv.Itoa(base + offset) }
	return &process{t: t, name: "kvnode", args: append([]string{"--drain-timeout", "1s",
		"--resp-port", port(0), "--peer-port", port(1), "--metrics-port", port(2), "--http-port", port(3), "--cluster-port", port(4)}, more...)}
}

// TestStandaloneNodeGrowsIntoCluster checks that kvnode accepts writes without --dir or a coordinator, and that kvctl
// coordinate can then adopt its state and add a node without losing data.
func TestStandaloneNodeGrowsIntoCluster(t *testing.T) {
	t.Parallel()
	base, err := localcluster.FreePort(2)
	require.NoError(t, err)
	dir, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	alone := newNode(t, base)
	alone.dir = dir
	alone.start()
	output := make([]string, 4)
	for i := range output {
		output[i], err = alone.out.ReadString('\n')
		require.NoError(t, err, "%s", &alone.log)
	}
	record := filepath.Join(dir, "kvnode-data", "coordinator")
	require.Contains(t, output[0], filepath.Join(dir, "kvnode-data"))
	require.Contains(t, output[1], fmt.Sprintf("redis-cli -p %d", base))
	coordinate := fmt.Sprintf("kvctl coordinate --dir %s --seeds n1=127.0.0.1:%d", record, base+1)
	require.Contains(t, output[2], coordinate)
	require.Contains(t, output[3], fmt.Sprintf("http://localhost:%d", base+3))
	c := &cluster{t: t, dir: record, port: base}
	require.NoError(t, c.redis(fmt.Sprintf("127.0.0.1:%d", base)).Set(t.Context(), "apple", "123", 0).Err(), "ready means writable")

	coordinator := &process{t: t, name: "kvctl", args: strings.Fields(coordinate)[1:]}
	grown := &composeCluster{cluster: c, coordinator: coordinator}
	coordinator.start()
	grown.awaitCoordinator()
	second := newNode(t, base+10, "--dir", "n2", "--name", "n2", "--bind", "127.0.0.1")
	second.dir = dir
	second.start()
	c.mustKvctl("addnode", "n2", fmt.Sprintf("127.0.0.1:%d", base+11))
	c.mustKvctl("setreplica", "2")
	require.Equal(t, "apple -> 123\n", c.mustKvctl("get", "apple"))

	alone.stop()
	alone.start() // it must rejoin with its old identity, not bootstrap a new cluster
	c.await("both nodes are up", localcluster.Status.Ready)
	require.Equal(t, "apple -> 123\n", c.mustKvctl("get", "apple"))
	coordinator.stop()
	for _, n := range []*process{alone, second} {
		n.stop()
	}
}

// Releases up to 0.5.0 saved a location alone in the same way as one with everything turned off, but without the field "complete".
func TestUpgradedServerBacksUpWithoutACoordinator(t *testing.T) {
	t.Parallel()
	base, err := localcluster.FreePort(1)
	require.NoError(t, err)
	dir, backups := t.TempDir(), t.TempDir()
	record := filepath.Join(dir, "coordinator")
	server := newNode(t, base, "--single-node", "--dir", dir, "--bind", "127.0.0.1")
	server.start()
	_, err = server.out.ReadString('\n')
	require.NoError(t, err, "%s", &server.log)
	coordinator := &process{t: t, name: "kvctl", args: []string{
		"coordinate", "--dir", record, "--seeds", fmt.Sprintf("n1=127.0.0.1:%d", base+1),
		"--backup", backups, "--backup-schedule=", "--backup-log=0", "--backup-verify=Never",
	}}
	c := &composeCluster{cluster: &cluster{t: t, dir: record, port: base}, coordinator: coordinator}
	coordinator.start()
	c.awaitCoordinator()
	c.awaitOutput("has no backup of this cluster, and none is scheduled", "doctor")
	coordinator.stop()
	server.stop()

	saved, err := os.ReadFile(filepath.Join(record, "cluster.json"))
	require.NoError(t, err)
	saved = bytes.Replace(saved, []byte(`"complete"`), []byte(`"unknown"`), 1)
	require.NoError(t, os.WriteFile(filepath.Join(record, "cluster.json"), saved, 0o600))
	server.start()
	require.Eventually(t, func() bool {
		verified, _ := filepath.Glob(backups + "/*/backups/*/verified.json")
		return len(verified) > 0
	}, waitTimeout, 50*time.Millisecond)
	server.stop()
}

func TestNodeStartupErrors(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("requires the binaries")
	}
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	port := strconv.Itoa(taken.Addr().(*net.TCPAddr).Port)
	free := []string{"--cluster-port=0", "--peer-port=0", "--metrics-port=0", "--http-port=0", "--bind=127.0.0.1"}
	for _, c := range []struct {
		args     []string
		code     int
		wantText string
	}{
		{append([]string{"--dir", t.TempDir(), "--resp-port", port}, free...), 1, "port " + port + " is in use: choose another with --resp-port"},
		{append([]string{"--dir", "/proc/nowhere", "--resp-port=0"}, free...), 1, "create the data directory"},
		{[]string{"--no-such-flag"}, 2, "unknown flag"},
		{[]string{"--max-connections=0"}, 2, "use 1 or more"},
		{[]string{"data"}, 2, `unexpected argument "data"`},
	} {
		cmd := exec.Command(filepath.Join(binDir, "kvnode"), c.args...)
		cmd.Dir = t.TempDir()
		var output bytes.Buffer
		cmd.Stderr = &output
		require.Error(t, cmd.Run(), "%v", c.args)
		require.Equal(t, c.code, cmd.ProcessState.ExitCode(), "%v: %s", c.args, &output)
		require.Contains(t, output.String(), c.wantText)
	}
}
