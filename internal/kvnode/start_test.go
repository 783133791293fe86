package kvnode

import (
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/tcp"
)

// Connections are refused so that clients try another node, and the health endpoint gives the reason.
func TestPortsRefuseConnectionsDuringLogReplay(t *testing.T) {
	var f flags
	s := pflag.NewFlagSet("kvnode", pflag.ContinueOnError)
	f.register(s)
	require.NoError(t, s.Parse([]string{
		"--bind=127.0.0.1", "--resp-port=0", "--cluster-port=0", "--http-port=0", "--peer-port=0", "--metrics-port=0",
	}))
	l, err := f.listen(slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer func() { l.close() }()
	dial := func(l net.Listener) error {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err == nil {
			conn.Close()
		}
		return err
	}
	for _, x := range []net.Listener{l.resp, l.cluster, l.http, l.peer} {
		require.ErrorIs(t, dial(x), syscall.ECONNREFUSED)
	}
	require.NoError(t, dial(l.metrics))
	before := l.resp.Addr().String()
	require.NoError(t, l.open())
	require.Equal(t, before, l.resp.Addr().String())
	require.NoError(t, dial(l.resp))

	port := &monitoringPort{}
	health := func() *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		port.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/healthz", nil))
		return w
	}
	require.Equal(t, http.StatusServiceUnavailable, health().Code)
	require.Contains(t, health().Body.String(), "replaying the log")
	port.serve(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	require.Equal(t, http.StatusOK, health().Code)
}

func TestTwoPortsOfANodeMustDiffer(t *testing.T) {
	free, err := tcp.Probe("127.0.0.1:0")
	require.NoError(t, err)
	port := strconv.Itoa(free.Port)
	var f flags
	s := pflag.NewFlagSet("kvnode", pflag.ContinueOnError)
	f.register(s)
	require.NoError(t, s.Parse([]string{
		"--bind=127.0.0.1", "--resp-port=" + port, "--cluster-port=0", "--http-port=" + port, "--peer-port=0", "--metrics-port=0",
	}))
	_, err = f.listen(slog.New(slog.DiscardHandler))
	require.EqualError(t, err, "port "+port+" is in use: choose another with --http-port")
}

// Nodes started by the operator, kvctl or compose.yaml must not bootstrap a cluster.
func TestOnlyStandaloneNodeBootstrapsCluster(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		args   string
		founds bool
		bind   string
	}{
		{"", true, "127.0.0.1"},
		{"--resp-port=7777", true, "127.0.0.1"},
		{"--bind=0.0.0.0", true, "0.0.0.0"}, // the container image
		{"--dir=x", false, "0.0.0.0"},
		{"--dir=x --name=n1 --bind=127.0.0.1", false, "127.0.0.1"},
		{"--name=demo-0 --dir=/data --bind= --advertise-host=demo-0.demo --require-peer-tls=false", false, "0.0.0.0"},
		{"--name=n2 --advertise-host=10.0.0.2 --require-peer-tls=false", false, "0.0.0.0"},
		{"--dir=x --single-node", true, "0.0.0.0"},
		{"--single-node=false", false, "0.0.0.0"},
	} {
		var f flags
		s := pflag.NewFlagSet("kvnode", pflag.ContinueOnError)
		f.register(s)
		require.NoError(t, s.Parse(strings.Fields(c.args)))
		require.NoError(t, f.validate())
		require.Equal(t, c.founds, f.single, "%v", c.args)
		require.Equal(t, c.bind, f.bind, "%v", c.args)
		require.NotEmpty(t, f.name, "%v", c.args)
	}
}

func TestPlainBindRestrictsPlaintextPorts(t *testing.T) {
	var f flags
	s := pflag.NewFlagSet("kvnode", pflag.ContinueOnError)
	f.register(s)
	require.NoError(t, s.Parse([]string{
		"--dir=x", "--plain-bind=localhost", "--resp-port=0", "--cluster-port=0", "--http-port=0", "--peer-port=0", "--metrics-port=0",
		"--require-peer-tls=false",
	}))
	require.NoError(t, f.validate())
	l, err := f.listen(slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer l.close()
	for _, x := range []net.Listener{l.resp, l.cluster, l.http} {
		require.True(t, x.Addr().(*net.TCPAddr).IP.IsLoopback(), x.Addr())
	}
	for _, x := range []net.Listener{l.peer, l.metrics} { // these stay on all addresses
		require.True(t, x.Addr().(*net.TCPAddr).IP.IsUnspecified(), x.Addr())
	}
}
