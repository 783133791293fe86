package runcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

func TestPrintReady(t *testing.T) {
	s := &localcluster.Status{
		ClusterID: "c1", ReplicationFactor: 1, Nodes: []localcluster.Node{{Name: "n1", Addresses: localcluster.AddressesOf(7000, 0)}},
	}
	var b strings.Builder
	require.NoError(t, printReady(&b, "text", "data", s))
	for _, want := range []string{
		"The cluster in data is ready: 1 node, 1 replica per partition.\n", "n1    127.0.0.1:7000  127.0.0.1:7004",
		"  redis-cli -p 7000 set apple 123\n", " --dir data shell\n", "Web console: http://127.0.0.1:7003\n",
	} {
		require.Contains(t, b.String(), want)
	}
	b.Reset()
	require.NoError(t, printReady(&b, "", "data", s))
	require.True(t, strings.HasPrefix(b.String(),
		`{"ready":true,"dir":"data","clusterID":"c1","nodes":[{"name":"n1","resp":"127.0.0.1:7000",`), b.String())
	require.NotContains(t, b.String(), "password")

	dir := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "secure"), 0o700))
	file := filepath.Join(dir, "secure", "password")
	require.NoError(t, os.WriteFile(file, []byte("sesame\n"), 0o600))
	b.Reset()
	require.NoError(t, printReady(&b, "json", dir, s))
	require.Contains(t, b.String(), `"passwordFile":"`+file+`"`)
	require.NoError(t, printReady(&b, "text", dir, s))
	require.Contains(t, b.String(), "  REDISCLI_AUTH=$(cat "+file+") redis-cli -p 7000 set apple 123\n")
	require.NotContains(t, b.String(), "sesame")
}
