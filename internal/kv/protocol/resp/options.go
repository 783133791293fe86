package resp

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/protocol/sentinel"
)

// Options configures a Server. Zero values select the defaults.
type Options struct {
	Backend Backend // required
	// Access provides users and permissions. If nil, every client has all permissions.
	Access access.Provider
	// ProtectedMode determines whether clients on other machines are served without a password.
	ProtectedMode access.ProtectedMode
	// Audit records logins and denials. If nil, the server creates its own.
	Audit *access.Audit
	// Cluster is required for ServeCluster.
	Cluster Cluster
	// PubSub reaches the subscribers on other nodes. It is nil if there are no other nodes.
	PubSub PubSub
	// Indexes answers the FT commands. If nil, they are rejected.
	Indexes indexapi.Service
	// HasReplicas reports whether the node has a replica, from which Backend.Setting reads. nil means that it has.
	HasReplicas func() bool
	// Sentinel answers SENTINEL commands. If nil, they are rejected.
	Sentinel *sentinel.Sentinel
	// SentinelOnly makes the server look like a Sentinel without a password. It serves no data and accepts any credentials.
	// Sentinel is required, and Access and PubSub must be nil.
	SentinelOnly bool
	Logger       *slog.Logger
	// Version is the ringkv version that INFO shows.
	Version string
	// MaxConnections is the maximum number of clients; default 10,000.
	MaxConnections int
	// MaxBulkBytes is the maximum size of an argument; default 64 MiB.
	MaxBulkBytes int
	// MaxRequestBytes is the maximum size of a command; default four times MaxBulkBytes.
	MaxRequestBytes int
	// MaxOutputBytes limits the total size of the replies to one group of commands. A client that exceeds it is
	// disconnected. The default is no limit, as in Redis.
	MaxOutputBytes int
	// Budget bounds the memory of all requests, replies and messages. If nil, there is no limit.
	Budget *budget.Budget
	// DataHeadroom returns how many more bytes of data the fullest node can hold. If nil, there is no limit.
	DataHeadroom func() int64
	// KeyFrequency returns a lower bound for OBJECT FREQ of a stored key. It may be nil.
	KeyFrequency func(key []byte) int
	// StallTimeout is how long a client may hold memory without reading or sending while others wait for it; default 10 s.
	StallTimeout time.Duration
	// IdleTimeout is how long a client without subscriptions may be idle; 0 means no limit.
	IdleTimeout time.Duration
	// WriteTimeout is how long a client may leave its replies unread before it is disconnected; default one minute.
	WriteTimeout time.Duration
	// WriteRDB writes a consistent snapshot of the cluster as an RDB file. If nil, SYNC is rejected.
	WriteRDB func(ctx context.Context, w io.Writer, only RDBFilter) error
	// EnableDebug allows the DEBUG command.
	EnableDebug bool
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Audit == nil {
		o.Audit = access.NewAudit(o.Logger)
	}
	if o.MaxConnections == 0 {
		o.MaxConnections = 10_000
	}
	if o.SentinelOnly {
		o.MaxBulkBytes = sentinelPortBulkBytes
	}
	if o.MaxBulkBytes == 0 {
		o.MaxBulkBytes = 64 << 20
	}
	if o.MaxRequestBytes == 0 {
		o.MaxRequestBytes = 4 * o.MaxBulkBytes
	}
	if o.Budget == nil {
		o.Budget = budget.New(0, nil)
	}
	if o.StallTimeout == 0 {
		o.StallTimeout = 10 * time.Second
	}
	if o.WriteTimeout == 0 {
		o.WriteTimeout = time.Minute
	}
	return o
}

// reportedVersion is the version of Redis in INFO and HELLO, by which clients choose their commands.
const reportedVersion = "8.8.0"
