package compat

import (
	"net"
	"os/exec"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/ports"
	"github.com/ringkv/ringkv/test/redistest"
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
	return redistest.Release(t, k.program, k.version)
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
	s := &realServer{dir: dir, address: redistest.StartWith(t, redistest.Options{Program: k.path(t), Dir: dir, Flags: flags})}
	_, s.port, _ = net.SplitHostPort(s.address)
	s.Client = redis.NewClient(&redis.Options{Addr: s.address, Protocol: 2, ReadTimeout: waitTimeout, WriteTimeout: waitTimeout})
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func unusedPort(t *testing.T) string {
	t.Helper()
	reserved, err := ports.Reserve()
	require.NoError(t, err)
	t.Cleanup(reserved.Release)
	_, port, err := net.SplitHostPort(reserved.Address)
	require.NoError(t, err)
	return port
}
