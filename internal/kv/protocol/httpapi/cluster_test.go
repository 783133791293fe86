package httpapi_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/test/nodetest"
)

// testNode is a node of a test cluster with a client for its API.
type testNode struct {
	*member
	t   *testing.T
	api string // a test may point this at its own server
	kv  kvv1connect.KVClient
}

// member names the embedded field, which would otherwise hide nodetest.Node.Node.
type member = nodetest.Node

func (n *testNode) url(path string) string { return "http://" + n.api + path }

func startCluster(t *testing.T, size, partitions, replicas int) []*testNode {
	t.Helper()
	return startClusterWith(t, nodetest.Options{Nodes: size, Partitions: partitions, Replicas: replicas})
}

func startClusterWith(t *testing.T, o nodetest.Options) (nodes []*testNode) {
	t.Helper()
	for _, n := range nodetest.Start(t, o) {
		s := &testNode{member: n, t: t, api: n.Options.HTTPAddress}
		s.kv = kvv1connect.NewKVClient(http.DefaultClient, s.url(""))
		nodes = append(nodes, s)
	}
	return nodes
}

// responseHead is the status and headers of a response.
type responseHead struct {
	StatusCode int
	Header     http.Header
}

// http sends an HTTP request. Each header has the form "Name: value".
func (n *testNode) http(method, path, body string, headers ...string) (responseHead, string) {
	n.t.Helper()
	req, err := http.NewRequest(method, n.url(path), strings.NewReader(body))
	require.NoError(n.t, err)
	for _, h := range headers {
		if name, value, ok := strings.Cut(h, ": "); ok {
			req.Header.Set(name, value)
		}
	}
	resp, err := http.DefaultClient.Do(req)
	require.NoError(n.t, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	require.NoError(n.t, err)
	return responseHead{resp.StatusCode, resp.Header}, string(b)
}
