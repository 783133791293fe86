package resp

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/budget"
)

// Options make a Server. Zero values mean the defaults.
type Options struct {
	Backend Backend // required
	// Access says who may do what; nil: everybody everything.
	Access access.Keeper
	// Audit keeps account of logins and refusals; nil: one of the server's own.
	Audit *access.Audit
	// Cluster is required for ServeCluster.
	Cluster Cluster
	// Messages reaches the clients of other nodes; nil: there are none.
	Messages Messages
	Logger   *slog.Logger
	// Version is the program's own, shown by INFO.
	Version string
	// MaxConnections is how many clients may be connected; default 10,000.
	MaxConnections int
	// MaxBulkBytes is the longest argument; default 64 MiB.
	MaxBulkBytes int
	// MaxRequestBytes is the longest command; default four times MaxBulkBytes.
	MaxRequestBytes int
	// MaxOutputBytes is how much the replies to commands that are executed at
	// the same time may take before the client is cut off; default no limit, as in Redis.
	MaxOutputBytes int
	// Budget bounds the memory of all requests, replies and messages; nil: one without a limit.
	Budget *budget.Budget
	// Room returns by how many bytes the data of the fullest node may grow; nil: there is no limit.
	Room func() int64
	// StallTimeout is how long a client may hold memory without reading or sending while others wait for it; default 10 s.
	StallTimeout time.Duration
	// IdleTimeout is how long a client may be silent that has no subscriptions; 0: for ever.
	IdleTimeout time.Duration
	// WriteTimeout is how long a client may take none of its replies before it is
	// cut off; default one minute.
	WriteTimeout time.Duration
	// WriteFile writes all keys of the cluster, as they are at one moment, as a file of Redis; nil:
	// there is no such file.
	WriteFile func(ctx context.Context, w io.Writer) error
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

// RedisVersion is the version of Redis whose behaviour clients may expect.
const RedisVersion = "7.2.0"
