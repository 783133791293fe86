package transport

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Config configures a Transport. Self, ClusterID and Handler are required.
type Config struct {
	// Self is the identity of this node.
	Self cluster.NodeID
	// ClusterID returns the ID of this node's cluster, or "" if it has none yet, in which case the transport neither
	// dials nor accepts. It must be safe for concurrent use.
	ClusterID func() string
	Handler   Handler
	Logger    *slog.Logger // nil: slog.Default()
	// IsAbandoned reports whether the cluster has continued without a node, whose connections are then rejected. OnAbandoned is
	// called whenever a peer rejects this node for that reason. Either may be nil.
	IsAbandoned func(cluster.NodeID) bool
	OnAbandoned func()
	// Address, if not nil, returns the node's own address in its cluster map. If the node has been started at another one, it returns
	// that and true until the map changes. Drill is set if the node was started for a drill. See duplicates.go.
	Address func() (address string, hasMoved bool)
	Drill   bool
	// LongReply, if not nil, is called before a long reply is read. If it returns a reader, that is called exactly once.
	LongReply func(id uint64, size int) ReplyReader

	// Dial opens a connection to host:port, resolving names every time. Nil
	// means a net.Dialer.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// TLS, if not nil, returns the client configuration for each new connection. The transport falls back to plaintext
	// for peers without TLS. See Listen for the server side.
	TLS func() *tls.Config
	// RequireTLS reports whether plaintext connections are forbidden. The next SetPeers closes existing ones. If nil,
	// they are allowed.
	RequireTLS func() bool

	Timing Timing // zero fields take their defaults
	Limits Limits // zero fields take their defaults
}

// Timing holds the transport's timeouts and intervals.
type Timing struct {
	// DialTimeout bounds name resolution and connecting. HandshakeTimeout bounds the rest, up to the peer's response.
	// Defaults: 1 s and 2 s.
	DialTimeout, HandshakeTimeout time.Duration
	// RetryMin and RetryMax bound the exponential backoff between connection attempts. Defaults: 25 ms and 1 s. A peer
	// that dials this node is dialed back immediately.
	RetryMin, RetryMax time.Duration
	// HeartbeatInterval is the longest that a healthy connection is idle in either direction. A connection is closed
	// after IdleTimeout without data. Defaults: 250 ms and 2 s.
	HeartbeatInterval, IdleTimeout time.Duration
	// A stream moves to a relay when its path has been silent for MoveAfter, and stays there for at least ReturnAfter. Defaults: a
	// quarter of IdleTimeout, and 10 s.
	MoveAfter, ReturnAfter time.Duration
	// SnapshotStall is the idle timeout of a snapshot stream. SnapshotInstall bounds the wait for the receiver's
	// response after the stream ends. Defaults: 30 s and 2 min.
	SnapshotStall, SnapshotInstall time.Duration
}

// Limits bounds a Transport's queues and connections.
type Limits struct {
	// RaftBytes and RaftMessages bound the queue of Raft messages for one peer. The message that crosses the byte limit
	// is still accepted, so that small messages cannot starve large ones. Defaults: 32 MiB and 65,536.
	RaftBytes, RaftMessages int
	// ForwardBytes and ForwardRequests bound the request queue for one peer, and ReplyBytes the reply queue. Defaults:
	// 16 MiB, 16,384 and 64 MiB.
	ForwardBytes, ForwardRequests, ReplyBytes int
	// Streams bounds the connections from nodes not passed to SetPeers, which include members that this node has not
	// learned of yet. Known peers are exempt. Default: 1,024, twice the largest cluster size, since a broken connection
	// may still be open when its replacement arrives. The connections that the node relays have the same limit.
	Streams int
	// SnapshotsOut and SnapshotsIn bound the concurrent snapshot transfers. Defaults: 4 and 4.
	SnapshotsOut, SnapshotsIn int
}

func (c *Config) setDefaults() {
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	if c.Dial == nil {
		c.Dial = new(net.Dialer).DialContext
	}
	t := &c.Timing
	setDefault(&t.DialTimeout, time.Second)
	setDefault(&t.HandshakeTimeout, 2*time.Second)
	setDefault(&t.RetryMin, 25*time.Millisecond)
	setDefault(&t.RetryMax, time.Second)
	setDefault(&t.HeartbeatInterval, 250*time.Millisecond)
	setDefault(&t.IdleTimeout, 2*time.Second)
	setDefault(&t.MoveAfter, t.IdleTimeout/4)
	setDefault(&t.ReturnAfter, 10*time.Second)
	setDefault(&t.SnapshotStall, 30*time.Second)
	setDefault(&t.SnapshotInstall, 2*time.Minute)
	l := &c.Limits
	setDefault(&l.RaftBytes, 32<<20)
	setDefault(&l.RaftMessages, 1<<16)
	setDefault(&l.ForwardBytes, 16<<20)
	setDefault(&l.ForwardRequests, 1<<14)
	setDefault(&l.ReplyBytes, 64<<20)
	setDefault(&l.Streams, 1024)
	setDefault(&l.SnapshotsOut, 4)
	setDefault(&l.SnapshotsIn, 4)
}

func setDefault[T int | time.Duration](v *T, value T) {
	if *v == 0 {
		*v = value
	}
}
