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
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/httpapi"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// Server is a single-node cluster that starts out empty. Servers are independent, so parallel tests can each have their
// own.
type Server struct {
	t       testing.TB
	address string
}

// Sizes for a small data set.
const (
	partitions   = 4
	segmentBytes = 1 << 20
)

// timing lets the node elect itself immediately, because it has no peers to wait for.
var timing = replica.Timing{Tick: 5 * time.Millisecond, HeartbeatTicks: 1, ElectionTicks: 2, LeaseTicks: 2}

// NewServer starts a server that stops when the test ends.
func NewServer(t testing.TB) *Server {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatalf("clienttest: open a port: %v", err)
	}
	address := listener.Addr().String()
	n, err := node.Open(node.Options{
		FS: crashfs.New(), Dir: "/data", Name: "n1", PeerAddress: address, HTTPAddress: address, Shards: 1, Timing: timing,
		Logger: slog.New(slog.DiscardHandler), Log: wal.Options{SegmentBytes: segmentBytes},
	})
	if err != nil {
		_ = listener.Close() // no connections were accepted
		t.Fatalf("clienttest: start a node: %v", err)
	}
	api := httpapi.NewAPIServer(n, nil)
	t.Cleanup(func() {
		_ = api.Close() // any remaining clients belong to the finished test
		_ = n.Close()   // the in-memory disk is discarded anyway
	})
	if err := n.PublishMap(context.Background(), alone(n, address)); err != nil {
		_ = listener.Close() // no connections were accepted
		t.Fatalf("clienttest: create a cluster: %v", err)
	}
	go func() {
		if err := api.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			panic(err)
		}
	}()
	return &Server{t: t, address: address}
}

// alone returns the cluster map of a single-node cluster.
func alone(n *node.Node, address string) *cluster.Map {
	m := &cluster.Map{
		ClusterID: cluster.NewClusterID(), Epoch: 1, Revision: 1, Partitions: partitions, VirtualNodes: 1, ReplicationFactor: 1,
		Settings: cluster.DefaultSettings(), BatchFormat: formats.Latest,
		Members: []cluster.Member{{ID: n.ID(), State: cluster.MemberActive, PeerAddress: address, HTTPAddress: address}},
	}
	for range partitions {
		m.Initial = append(m.Initial, []cluster.Replica{{ID: 1, Node: n.ID()}})
	}
	return m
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
