package compat

import (
	"bufio"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// singleServer is the data directory and the ports of a kvnode that runs without a coordinator.
type singleServer struct {
	*dedicatedCluster
	data string
}

func newSingleServer(t *testing.T) singleServer {
	port, err := localcluster.FreePort(1)
	require.NoError(t, err)
	data := t.TempDir()
	c := &dedicatedCluster{
		address: fmt.Sprint("127.0.0.1:", port), dir: filepath.Join(data, "coordinator"), port: port,
		program: filepath.Join(filepath.Dir(kvnodePath), "kvctl"),
	}
	c.Client = redis.NewClient(&redis.Options{Addr: c.address, ReadTimeout: waitTimeout})
	t.Cleanup(func() { _ = c.Close() })
	return singleServer{c, data}
}

func (s singleServer) serve(t *testing.T, kvnode string) (stop func()) {
	args := []string{"--single-node", "--dir", s.data, "--bind", "127.0.0.1", "--drain-timeout", "1s"}
	for i, name := range []string{"resp", "peer", "metrics", "http", "cluster"} {
		args = append(args, "--"+name+"-port", strconv.Itoa(s.port+i))
	}
	stop = runUntilReady(t, exec.Command(kvnode, args...))
	require.Eventually(t, func() bool { return s.Incr(t.Context(), "starts").Err() == nil }, waitTimeout, 10*time.Millisecond)
	return stop
}

func (s singleServer) coordinate(t *testing.T, flags ...string) (stop func()) {
	seeds := fmt.Sprint("n1=127.0.0.1:", s.port+1)
	return runUntilReady(t, exec.Command(s.program, append([]string{"coordinate", "--dir", s.dir, "--seeds", seeds}, flags...)...))
}

// runUntilReady starts a program, and waits for its first line of output.
func runUntilReady(t *testing.T, cmd *exec.Cmd) (stop func()) {
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	stop = sync.OnceFunc(func() { _, _ = cmd.Process.Signal(syscall.SIGTERM), cmd.Wait() })
	t.Cleanup(stop)
	defer time.AfterFunc(waitTimeout, stop).Stop()
	_, err = bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err, "%v is not ready", cmd.Args)
	return stop
}

func TestUpgradedSingleServerRaisesItsLogFormat(t *testing.T) {
	t.Parallel()
	eachRelease(t, formats.Scripts, func(t *testing.T, r release) {
		old, s := r.build(t, "kvnode"), newSingleServer(t)
		s.serve(t, old)()
		s.serve(t, kvnodePath)
		require.Eventually(t, func() bool { return writesLatestFormat(t, s.address) }, waitTimeout, 10*time.Millisecond)
		require.Equal(t, "2", s.Get(t.Context(), "starts").Val())
	})
}

func TestHeldUpgradeOfSingleServerRollsBack(t *testing.T) {
	t.Parallel()
	old, s := oldestRolling.build(t, "kvnode"), newSingleServer(t)
	stop := s.serve(t, old)
	s.coordinate(t, "--hold-format")()
	stop()

	stop = s.serve(t, kvnodePath)
	require.Never(t, func() bool { return writesLatestFormat(t, s.address) }, 5*time.Second, 50*time.Millisecond)
	stop()
	s.serve(t, old)()

	s.serve(t, kvnodePath)
	s.coordinate(t)
	s.kvctl(t, "upgrade", "finalize")
	require.Eventually(t, func() bool { return writesLatestFormat(t, s.address) }, waitTimeout, 10*time.Millisecond)
	require.Equal(t, "4", s.Get(t.Context(), "starts").Val())
}
