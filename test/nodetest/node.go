package nodetest

import (
	"context"
	"net"
	"net/http"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/server"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// Node is a node of a test cluster. It keeps its files and addresses across restarts.
type Node struct {
	// Options is used by the next Start. It holds the addresses that the node listens on.
	Options node.Options
	// WrapAPI, if not nil, is applied to the handler of the HTTP and gRPC API at each Start.
	WrapAPI func(http.Handler) http.Handler
	// ManualBackups keeps Start from running the backup manager, so that the test can call Server.RunBackups itself.
	ManualBackups bool

	// BeforeStandbyWrite is passed to server.Options.
	BeforeStandbyWrite func(description string) error
	// Node and Server are nil while the node is stopped.
	Node   *node.Node
	Server *server.Server

	t           T
	listeners   []net.Listener
	peers       *http.Server
	stopBackups func()
}

// NewNode returns a node that is not started yet. It is stopped when the test ends.
func NewNode(t T, name string) *Node {
	t.Helper()
	n := &Node{t: t, Options: node.Options{
		FS: crashfs.New(), Dir: "/data", Name: name, Version: "v1", Log: fixture.Log, Logger: fixture.Logger(t),
		PeerAddress: fixture.Address(t), RESPAddress: fixture.Address(t), ClusterAddress: fixture.Address(t), HTTPAddress: fixture.Address(t),
		Timing: fixture.Timing, CallTimeout: Timeout, // elections can be slow on a busy machine
	}}
	t.Cleanup(func() {
		n.Stop()
		// Package testing retains this function, and so the node's data, until all parallel tests have ended.
		n.Options.FS, n.peers, n.stopBackups = nil, nil, nil
	})
	return n
}

// Start starts or restarts the node. It does not wait until the node is ready.
func (n *Node) Start() {
	n.t.Helper()
	o := n.Options
	opened, err := node.Open(o)
	if err != nil {
		n.t.Fatalf("start %s: %v", o.Name, err)
	}
	s := server.New(opened, server.Options{
		Node: &o, Audit: access.NewAudit(o.Logger), Logger: o.Logger, BeforeStandbyWrite: n.BeforeStandbyWrite,
	})
	if n.WrapAPI != nil {
		s.API.Handler = n.WrapAPI(s.API.Handler)
	}
	n.Node, n.Server, n.peers, n.stopBackups = opened, s, &http.Server{Handler: s.Peer}, func() {}
	if !n.ManualBackups {
		n.stopBackups = s.RunBackups(context.Background())
	}
	n.serve(o.PeerAddress, n.peers.Serve)
	n.serve(o.HTTPAddress, s.API.Serve)
	n.serve(o.RESPAddress, s.RESP.Serve)
	if s.Sentinel != nil {
		n.serve(o.SentinelAddress, s.Sentinel.Serve)
	}
	n.serve(o.ClusterAddress, func(l net.Listener) error { return s.RESP.ServeCluster(l, command.ListenerInternal) })
}

func (n *Node) serve(address string, serve func(net.Listener) error) {
	n.t.Helper()
	l := fixture.Listen(n.t, address)
	n.listeners = append(n.listeners, l)
	go serve(l) //nolint:errcheck // ends with Stop
}

// Stop stops the node without transferring leadership, as if the process were killed. It does nothing if the node is
// stopped.
func (n *Node) Stop() {
	n.t.Helper()
	if n.Node == nil {
		return
	}
	for _, l := range n.listeners {
		l.Close() // its server may not have registered it yet
	}
	n.peers.Close()
	n.Server.API.Close()
	immediately, cancel := context.WithCancel(context.Background())
	cancel()
	_ = n.Server.RESP.Shutdown(immediately) // reports that it closed the connections forcibly
	if s := n.Server.Sentinel; s != nil {
		_ = s.Shutdown(immediately)
	}
	n.stopBackups()
	err := n.Node.Close()
	n.Node, n.Server, n.listeners = nil, nil, nil
	if err != nil {
		n.t.Fatalf("stop %s: %v", n.Options.Name, err)
	}
}

// StopAndWaitForPeers stops the node and waits until the others have noticed. A write that is forwarded to it before
// then has an unknown outcome.
func (n *Node) StopAndWaitForPeers(others ...*Node) {
	n.t.Helper()
	id := n.Node.ID()
	n.Stop()
	for _, other := range others {
		fixture.WaitFor(n.t, other.Options.Name+" to disconnect", func() bool { return !other.Node.Transport().Linked(id) })
	}
}

// Member returns the running node's entry for a cluster map.
func (n *Node) Member() cluster.Member {
	o := &n.Options
	return cluster.Member{
		ID: n.Node.ID(), Name: o.Name, Zone: o.Zone, State: cluster.MemberActive,
		PeerAddress: o.PeerAddress, RESPAddress: o.RESPAddress, ClusterAddress: o.ClusterAddress, HTTPAddress: o.HTTPAddress,
		SentinelAddress: o.SentinelAddress,
	}
}

// Leads reports whether the node is running and considers itself the leader of a partition.
func (n *Node) Leads(partition uint32) bool {
	if n.Node == nil {
		return false
	}
	p, joined := n.Node.Placement()
	return joined && int(partition) < len(p.Leaders) && p.Leaders[partition].Leader.Node == n.Node.ID()
}

// Do executes a command and returns its RESP2 reply.
func (n *Node) Do(args ...string) string {
	n.t.Helper()
	return n.Submit(n.NewCall(args...))
}

// DoAsClusterClient executes a command as a Redis Cluster client, which is redirected instead of being forwarded.
func (n *Node) DoAsClusterClient(args ...string) string {
	n.t.Helper()
	c := n.NewCall(args...)
	c.Cluster = true
	return n.Submit(c)
}

// NewCall returns a call that the test can change before it submits it.
func (n *Node) NewCall(args ...string) *command.Call {
	n.t.Helper()
	return fixture.NewCall(n.t, args...)
}

// Submit executes a call and returns its reply.
func (n *Node) Submit(c *command.Call) string {
	n.t.Helper()
	n.Node.Submit([]*command.Call{c})
	return fixture.Reply(n.t, c)
}
