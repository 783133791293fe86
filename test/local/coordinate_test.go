package local

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// process is an unsupervised child process.
type process struct {
	t    *testing.T
	name string
	args []string
	dir  string // the working directory; empty means the test's
	cmd  *exec.Cmd
	out  *bufio.Reader
	log  bytes.Buffer
}

func (p *process) start() {
	p.t.Helper()
	p.cmd = exec.Command(filepath.Join(binDir, p.name), p.args...)
	p.cmd.Dir, p.cmd.Stderr = p.dir, &p.log
	out, err := p.cmd.StdoutPipe()
	require.NoError(p.t, err)
	p.out = bufio.NewReader(out)
	require.NoError(p.t, p.cmd.Start())
	cmd := p.cmd
	p.t.Cleanup(func() {
		if cmd.ProcessState == nil {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
	})
}

// stop sends SIGTERM, as Docker does, and waits for a clean exit.
func (p *process) stop() {
	p.t.Helper()
	require.NoError(p.t, p.cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(p.t, p.cmd.Wait(), "%s", &p.log)
}

// composeCluster mirrors compose.yaml with processes instead of containers: three nodes and a coordinator that does not
// manage their processes.
type composeCluster struct {
	*cluster
	nodes       []*process
	coordinator *process
}

func newComposeCluster(t *testing.T, nodes int) *composeCluster {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: starts real processes")
	}
	base, err := localcluster.FreePort(nodes)
	require.NoError(t, err)
	c := &composeCluster{cluster: &cluster{t: t, dir: filepath.Join(t.TempDir(), "coordinator"), port: base}}
	var seeds []string
	for i := range nodes {
		name, at := fmt.Sprintf("n%d", i+1), base+10*i
		port := func(offset int) string { return strconv.Itoa(at + offset) }
		c.nodes = append(c.nodes, &process{t: t, name: "kvnode", args: []string{
			"--name", name, "--dir", filepath.Join(t.TempDir(), name), "--bind", "127.0.0.1", "--drain-timeout", "1s",
			"--resp-port", port(0), "--peer-port", port(1), "--metrics-port", port(2), "--http-port", port(3), "--cluster-port", port(4),
		}})
		if i < 3 {
			seeds = append(seeds, name+"=127.0.0.1:"+port(1))
		}
	}
	c.coordinator = &process{t: t, name: "kvctl", args: []string{"coordinate", "--dir", c.dir, "--seeds", strings.Join(seeds, ",")}}
	return c
}

// awaitCoordinator waits for the coordinator to print its ready line.
func (c *composeCluster) awaitCoordinator() {
	c.t.Helper()
	lines := make(chan string, 1)
	go func() {
		line, _ := c.coordinator.out.ReadString('\n')
		lines <- line
	}()
	select {
	case line := <-lines:
		var ready struct{ Ready bool }
		require.NoError(c.t, json.Unmarshal([]byte(line), &ready), "%q", line)
		require.True(c.t, ready.Ready)
	case <-time.After(waitTimeout):
		require.Fail(c.t, "not ready")
	}
}

func TestCoordinateExternallyManagedNodes(t *testing.T) {
	t.Parallel()
	c := newComposeCluster(t, 4)
	c.coordinator.start() // start order does not matter
	for _, n := range c.nodes[:3] {
		n.start()
	}
	c.awaitCoordinator()
	require.Contains(t, c.mustKvctl("put", "apple", "123"), "-> ok, version 1 (leader)")
	require.Contains(t, c.mustKvctl("status"), "3 of 3 nodes up")
	c.mustKvctl("doctor")
	require.Contains(t, c.mustKvctl("top", "--interval", "1ms", "-o", "json"), `"rates": {`, "the nodes advertise their metrics addresses")

	// Nodes serve without the coordinator, which resumes from its saved state.
	c.coordinator.stop()
	redis := c.redis(fmt.Sprintf("127.0.0.1:%d", c.port))
	require.NoError(t, redis.Set(t.Context(), "pear", "4", 0).Err())
	for _, n := range c.nodes[:3] { // restart the whole cluster
		n.stop()
	}
	for _, n := range c.nodes[:3] {
		n.start()
	}
	c.coordinator.start()
	c.awaitCoordinator()
	require.Equal(t, "apple -> 123\n", c.mustKvctl("get", "apple"))
	require.Equal(t, "pear -> 4\n", c.mustKvctl("get", "pear"))

	c.nodes[3].start()
	out, err := c.kvctl("addnode", "n4")
	require.Error(t, err)
	require.Contains(t, out, "specify its peer address")
	c.mustKvctl("addnode", "n4", fmt.Sprintf("127.0.0.1:%d", c.port+31))
	require.NotZero(t, c.status().Node("n4").Replicas)
	c.mustKvctl("removenode", "n1")
	require.Nil(t, c.status().Node("n1"))
	require.NoError(t, c.nodes[0].cmd.Process.Signal(syscall.Signal(0)), "the coordinator must not stop a process that it did not start")
	require.Equal(t, "apple -> 123\n", c.mustKvctl("get", "apple"))

	_, err = c.kvctl("local")
	require.Error(t, err, "the directory is in use by a coordinator")
	c.coordinator.stop()
	out, err = c.kvctl("local")
	require.Error(t, err)
	require.Contains(t, out, "run it with kvctl coordinate")
	for _, n := range c.nodes {
		n.stop()
	}
}

// TestComposeFileIsValid checks that the services in compose.yaml are consistent and that the binaries accept their
// flags.
func TestComposeFileIsValid(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("requires the binaries")
	}
	content, err := os.ReadFile(filepath.Join("..", "..", "compose.yaml"))
	require.NoError(t, err)
	var file struct {
		Services map[string]struct {
			Image, Build, User, Restart string
			Command, Volumes, Ports     []string
			CapDrop                     []string `json:"cap_drop"`
			Healthcheck                 struct{ Test []string }
		}
		Volumes map[string]any
	}
	require.NoError(t, yaml.Unmarshal(content, &file))
	delete(file.Services, "pki") // it runs once
	require.Len(t, file.Services, 4)
	published := map[string]bool{}
	for name, service := range file.Services {
		require.Equal(t, "unless-stopped", service.Restart, name)
		require.Equal(t, ".", service.Build, name)
		require.Equal(t, []string{"ALL"}, service.CapDrop, name)
		require.Equal(t, []string{name + ":/data", "pki:/pki:ro"}, service.Volumes, "each node has its own named volume")
		require.Contains(t, file.Volumes, name)
		require.Contains(t, service.Command, "--dir=/data")
		for _, port := range service.Ports {
			require.Regexp(t, `^127\.0\.0\.1:\d+:\d+$`, port, "ports are published on loopback only")
			local := strings.Split(port, ":")[1]
			require.False(t, published[local], "port %s is published twice", local)
			published[local] = true
		}
		// Help is printed only if all flags parse.
		words := append([]string{}, service.Command[1:]...)
		out, err := exec.Command(filepath.Join(binDir, filepath.Base(service.Command[0])), append(words, "--help")...).CombinedOutput()
		require.NoError(t, err, "%s: %s", name, out)
		if name != "coordinator" {
			require.Contains(t, service.Command, "--name="+name)
			require.Contains(t, service.Command, "--advertise-host="+name)
		}
	}
	coordinator := file.Services["coordinator"]
	require.Contains(t, coordinator.Command, "--seeds=n1:7000,n2:7000,n3:7000", "the names and the peer port of the nodes")
	require.Equal(t, "/kvctl", coordinator.Healthcheck.Test[1])
	require.True(t, published["6379"], "redis-cli reaches a node on the default port")
}
