package apiclient

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

// TestProxyFailsOver checks that the proxy sticks to one node until that node stops responding.
func TestProxyFailsOver(t *testing.T) {
	seen := targettest.Observe(2, 1, 1)
	var nodes []*httptest.Server
	for i := range seen.Nodes {
		name := seen.Nodes[i].Name
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, name) }))
		defer node.Close()
		nodes = append(nodes, node)
		seen.Nodes[i].Addresses = map[target.Port]string{target.HTTP: strings.TrimPrefix(node.URL, "http://")}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- Proxy(ctx, listener, &targettest.Target{Observation: seen}) }()
	browser := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	ask := func() string {
		response, err := browser.Get("http://" + listener.Addr().String())
		require.NoError(t, err)
		defer response.Body.Close()
		b, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		return string(b)
	}
	require.Equal(t, "n1", ask())
	require.Equal(t, "n1", ask())
	nodes[0].Close()
	require.Equal(t, "n2", ask())
	stop()
	require.NoError(t, <-ended)
}
