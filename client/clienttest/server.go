// Package clienttest runs a real ringkv server inside a test, for code that uses package client. The server starts in
// milliseconds, keeps its data in memory, and is cleaned up when the test ends.
//
//	func TestCart(t *testing.T) {
//		server := clienttest.NewServer(t)
//		cart := NewCart(server.Client())
//		...
//	}
package clienttest

import (
	"log/slog"
	"testing"
	"time"

	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/test/nodetest"
)

// Server is a single-node cluster that starts out empty. Servers are independent, so parallel tests can each have their
// own.
type Server struct {
	t       testing.TB
	address string
}

// partitions is enough for a small data set.
const partitions = 4

// timing lets the node elect itself immediately, because it has no peers to wait for.
var timing = replica.Timing{Tick: 5 * time.Millisecond, HeartbeatTicks: 1, ElectionTicks: 2, LeaseTicks: 2}

// NewServer starts a server that stops when the test ends.
func NewServer(t testing.TB) *Server {
	t.Helper()
	nodes := nodetest.Start(t, nodetest.Options{Partitions: partitions, Configure: func(n *nodetest.Node) {
		n.Options.Shards, n.Options.Timing, n.Options.Logger = 1, timing, slog.New(slog.DiscardHandler)
	}})
	return &Server{t: t, address: nodes[0].Options.HTTPAddress}
}

// Address returns the server's host:port, for use in [client.Options] or with any HTTP or gRPC client.
func (s *Server) Address() string { return s.address }

// Client returns a new client for the server. It is closed when the test ends.
func (s *Server) Client() *client.Client {
	s.t.Helper()
	c, err := client.New(s.address)
	if err != nil {
		s.t.Fatalf("clienttest: %v", err)
	}
	s.t.Cleanup(c.Close)
	return c
}
