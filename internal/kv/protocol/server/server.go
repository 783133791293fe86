// Package server connects a node to the protocols that it serves: RESP, the HTTP and gRPC API, and the peer and admin
// endpoints. The kvnode binary and the in-process test cluster share it. The caller owns the listeners.
package server

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/protocol/resp"
	"github.com/ringkv/ringkv/internal/kv/protocol/sentinel"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

// Options configures a Server.
type Options struct {
	// Node holds the options that the node was opened with.
	Node *node.Options
	// RESP holds the limits of the RESP server. New sets the fields that connect it to the node.
	RESP resp.Options
	// SentinelMasters are the master names that SENTINEL MASTERS lists; see sentinel.Config.
	SentinelMasters []string
	Audit           *access.Audit
	Logger          *slog.Logger
	// BeforeStandbyWrite is standby.Options.BeforeWrite.
	BeforeStandbyWrite func(description string) error
}

// Server holds the protocol servers of one node.
type Server struct {
	// Peer handles the peer port: Raft, snapshots, backups and the admin API.
	Peer *http.ServeMux
	RESP *resp.Server
	// Sentinel serves the Sentinel port. It is nil if the node has no SentinelAddress.
	Sentinel *resp.Server
	// API serves HTTP and gRPC clients.
	API *http.Server
	// Backups takes no scheduled or requested backups until RunBackups is called.
	Backups *manager.Manager
	// Standby also starts with RunBackups.
	Standby *standby.Manager
}

// New returns the servers for n. They are not listening yet.
func New(n *node.Node, o Options) *Server {
	s := &Server{Peer: http.NewServeMux(), Backups: newBackupManager(n, &o)}
	s.Peer.Handle("/peer/", n.Transport().Handler())
	admin.ServeTime(s.Peer, n.Time())
	admin.ServeOrigin(s.Peer, n.Origin())
	serveBackups(s.Peer, n, s.Backups)
	s.Standby = newStandbyManager(n, s.Backups, &o)
	admin.ServeStandby(s.Peer, n.Backups(), s.Standby)

	r := o.RESP
	r.Backend, r.Cluster, r.PubSub, r.Access = backend{n}, n, n, n
	r.Audit, r.Logger, r.Version = o.Audit, o.Logger, o.Node.Version
	r.ProtectedMode = o.Node.ProtectedMode
	r.WriteRDB, r.Budget, r.DataHeadroom = rdbWriter(s.Backups, o.Logger), n.Budget(), n.DataHeadroom
	r.Sentinel = sentinel.New(sentinel.Config{Group: n.SentinelGroup, Map: n.Map, Discovery: n.Discovery(), Names: o.SentinelMasters})
	r.KeyFrequency, r.Indexes = n.KeyFrequency, n.Indexes()
	r.HasReplicas = func() bool { return n.SharedState() != nil }
	s.RESP = resp.New(r)
	s.Peer.Handle("/admin/", admin.NewHandler(ServedNode{Node: n, RESP: s.RESP}))
	s.disconnectWhenDemoted(n)
	if o.Node.SentinelAddress != "" {
		// A server of its own shares no users, subscriptions or client limit with the one that serves data.
		s.Sentinel = resp.New(resp.Options{
			SentinelOnly: true, Sentinel: r.Sentinel, Backend: r.Backend, Budget: r.Budget, Logger: r.Logger, Version: r.Version,
			MaxConnections: r.MaxConnections, HasReplicas: r.HasReplicas,
			ProtectedMode: access.ProtectedMode{Off: true}, // its clients cannot send a password
		})
	}

	api := &historyNode{
		Node: n, BackupAdmin: s.Backups, Replicator: s.Standby, open: o.Node.OpenBackups, dir: o.Node.Dir,
		name: cmp.Or(o.Node.Name, n.Backups().ID().Short()),
	}
	s.API = httpapi.NewAPIServer(apiBackend{api, s.RESP}, o.Audit)
	return s
}

// apiBackend lets Redis clients pause the HTTP and gRPC API, and end its watches.
type apiBackend struct {
	*historyNode
	redis *resp.Server
}

// Kicks returns the registry of the RESP server.
func (b apiBackend) Kicks() *access.Kicks { return b.redis.Kicks() }

// AwaitUnpaused blocks while CLIENT PAUSE is in effect.
func (b apiBackend) AwaitUnpaused(ctx context.Context, writes bool) bool {
	return b.redis.AwaitUnpaused(ctx, writes)
}

// PeerDialer returns the dialer for calls from n, which was opened with o, to the peer ports of other members.
func PeerDialer(n *node.Node, o *node.Options) admin.PeerDialer {
	return admin.PeerDialer{
		Connect: n.Transport().Dial, TLS: o.DialTLS, AllowsPlain: func() bool { return !n.RequiresPeerTLS() },
		MayCall: func(id cluster.NodeID) bool { return n.Origin().IsWhereItWas() || n.Transport().Linked(id) },
	}
}
