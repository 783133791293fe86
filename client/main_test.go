package client_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/test/nodetest"
)

// address is the address of the node that the examples use.
var address string

// single is the node at address.
var single *nodetest.Node

func TestMain(m *testing.M) {
	var scope nodetest.Scope
	defer scope.Close()
	single = startCluster(&scope, 1)[0]
	address = single.Options.HTTPAddress
	m.Run()
}

// startCluster starts a cluster with eight partitions and up to three replicas of each. Its nodes have the default call
// timeout, which the client's retries are designed for.
func startCluster(t nodetest.T, nodes int) []*nodetest.Node {
	return nodetest.Start(t, nodetest.Options{
		Nodes: nodes, Partitions: 8, Configure: func(n *nodetest.Node) { n.Options.CallTimeout = node.DefaultCallTimeout },
	})
}

// dropResponses wraps an API so that it executes the next writes without responding. It counts them down in remaining.
func dropResponses(remaining *atomic.Int64) func(http.Handler) http.Handler {
	return func(api http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			read := strings.HasSuffix(r.URL.Path, "/Get") || strings.HasSuffix(r.URL.Path, "/Cluster")
			if n := remaining.Load(); read || n == 0 || !remaining.CompareAndSwap(n, n-1) {
				api.ServeHTTP(w, r)
				return
			}
			api.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		})
	}
}

// connectTo returns a client seeded with the given nodes.
func connectTo(t *testing.T, nodes ...*nodetest.Node) *client.Client {
	var addresses []string
	for _, m := range nodes {
		addresses = append(addresses, m.Options.HTTPAddress)
	}
	c, err := client.New(addresses...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// testContext returns a context that bounds a test's waits.
func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}
