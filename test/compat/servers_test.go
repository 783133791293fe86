package compat

import (
	"cmp"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

// serverKind is a release of Redis or Valkey that the tests run.
type serverKind struct {
	name    string
	program string
	// version is the one that hack/redis-servers installs. It is empty for Debian's server, which is on PATH.
	version string
	// fieldExpiry is set if hash fields can expire.
	fieldExpiry bool
}

var (
	redis70  = serverKind{name: "redis-7.0", program: "redis-server"}
	redis88  = serverKind{name: "redis-8.8", program: "redis-server", version: "8.8.0", fieldExpiry: true}
	valkey91 = serverKind{name: "valkey-9.1", program: "valkey-server", version: "9.1.0", fieldExpiry: true}
)

// eachServer runs a subtest for each release.
func eachServer(t *testing.T, test func(t *testing.T, kind serverKind)) {
	for _, kind := range []serverKind{redis70, redis88, valkey91} {
		t.Run(kind.name, func(t *testing.T) { test(t, kind) })
	}
}

// path returns the server's executable. If it is not installed, the test is skipped, or fails in CI.
func (k serverKind) path(t *testing.T) string {
	t.Helper()
	if k.version == "" {
		path, err := exec.LookPath(k.program)
		if err != nil {
			skipMissing(t, "%s is not installed (Debian package redis-server)", k.program)
		}
		return path
	}
	userCache := cmp.Or(os.Getenv("XDG_CACHE_HOME"), filepath.Join(os.Getenv("HOME"), ".cache"))
	cache := cmp.Or(os.Getenv("RINGKV_CACHE"), filepath.Join(userCache, "ringkv"))
	path := filepath.Join(cache, "conda", k.program+"-"+k.version, "bin", k.program)
	if _, err := os.Stat(path); err != nil {
		skipMissing(t, "%s is not installed: install micromamba and run hack/redis-servers", k.name)
	}
	return path
}

// realServer is a running Redis or Valkey, with a client for database 0.
type realServer struct {
	*redis.Client
	address, port, dir string
}

func (s *realServer) url() string { return "redis://" + s.address }

// start runs a server in an empty directory until the test ends.
func (k serverKind) start(t *testing.T, flags ...string) *realServer {
	t.Helper()
	return k.startIn(t, t.TempDir(), flags...)
}

// startIn runs a server until the test ends, and returns when it has loaded the files in dir.
func (k serverKind) startIn(t *testing.T, dir string, flags ...string) *realServer {
	t.Helper()
	s := &realServer{port: unusedPort(t), dir: dir}
	s.address = net.JoinHostPort("127.0.0.1", s.port)
	cmd := exec.Command(k.path(t), append([]string{
		"--port", s.port, "--bind", "127.0.0.1", "--dir", dir, "--logfile", "server.log", "--save", "", "--repl-diskless-sync-delay", "0",
	}, flags...)...)
	require.NoError(t, cmd.Start())
	s.Client = redis.NewClient(&redis.Options{Addr: s.address, Protocol: 2, ReadTimeout: waitTimeout, WriteTimeout: waitTimeout})
	t.Cleanup(func() {
		_ = s.Close()
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if log, err := os.ReadFile(filepath.Join(dir, "server.log")); err == nil && t.Failed() {
			t.Logf("end of the log of %s:\n%s", k.name, log[max(len(log)-1000, 0):])
		}
	})
	require.Eventually(t, func() bool {
		conn, err := net.Dial("tcp", s.address) // the client would log each failed attempt
		return err == nil && conn.Close() == nil && s.Ping(t.Context()).Err() == nil
	}, waitTimeout, 10*time.Millisecond, "%s did not start", k.name)
	return s
}

func unusedPort(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	_, port, err := net.SplitHostPort(l.Addr().String())
	require.NoError(t, err)
	return port
}
