package target

import (
	"context"
	"errors"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Port identifies one of a node's listeners.
type Port string

// The ports of a node.
const (
	RESP        Port = "resp"    // Redis clients; any node serves any key
	ClusterRESP Port = "cluster" // Redis cluster clients
	HTTP        Port = "http"    // HTTP and gRPC
	Peer        Port = "peer"    // peers and the coordinator
	Metrics     Port = "metrics" // metrics and health
)

// ErrUnreachable means that the cluster is not running or cannot be contacted.
var ErrUnreachable = errors.New("the cluster cannot be reached")

// Unreachable returns an error that matches ErrUnreachable but has the message of its cause.
func Unreachable(cause error) error { return &unreachableError{cause} }

type unreachableError struct{ cause error }

func (u *unreachableError) Error() string   { return u.cause.Error() }
func (u *unreachableError) Unwrap() []error { return []error{ErrUnreachable, u.cause} }

// ErrOutcomeUnknown means that a write may or may not have been executed.
var ErrOutcomeUnknown = errors.New("the outcome is unknown: the write may or may not have been applied; read the key before you retry")

// ErrNoNode means that no node accepted the command, so it was not executed.
var ErrNoNode = errors.New("no node accepted the command")

// ErrRefused means that a request was rejected and nothing was changed.
var ErrRefused = errors.New("refused")

// Target is a cluster. Its methods are safe for concurrent use. Mutating methods return as soon as the request is
// recorded; use Observe to follow its progress.
type Target interface {
	// String returns a display name, such as "the cluster in data".
	String() string
	// Observe collects the current state of the cluster. Nodes that do not respond are included with their error.
	// Observe returns ErrUnreachable if the cluster cannot be contacted at all.
	Observe(ctx context.Context) (*Observation, error)
	// Address returns a host:port at which a node's port is reachable from this machine.
	Address(ctx context.Context, node string, port Port) (string, error)
	// Login returns the credentials stored for the cluster's owner, or the zero Login if there are none.
	Login(ctx context.Context) (respclient.Login, error)
	// NewClient returns a client for a node's peer port, at an address that Address returned.
	NewClient(address string) *admin.Client
	// Backups returns the interface for managing the cluster's backups.
	Backups() cluster.BackupAdmin
	// AddNode requests an additional node. It returns an error if the target does not allow choosing the given name or
	// port.
	AddNode(ctx context.Context, n NewNode) error
	// RemoveNode requests that the node be drained and then removed.
	RemoveNode(ctx context.Context, name string) error
	SetReplicationFactor(ctx context.Context, n int) error
	// SetDatabases changes the database layout.
	SetDatabases(ctx context.Context, layout ring.Layout) error
	// SetKeyGroups replaces the key group rules.
	SetKeyGroups(ctx context.Context, rules []string) error
	// SetGoal changes what the placement optimizes.
	SetGoal(ctx context.Context, goal coordinator.Goal) error
	// SetHoldFormat keeps the log format from being raised after an upgrade, or allows it again.
	SetHoldFormat(ctx context.Context, hold bool) error
	// Rebalance asks the coordinator to reconcile now.
	Rebalance(ctx context.Context) error
	// NextName returns the name that the next node would get.
	NextName(o *Observation) string
	Close() error
}

// NewNode describes a node to be added.
type NewNode struct {
	Name string
	Zone string // optional
	// Port is the node's first port in a local cluster. 0 selects the default.
	Port int
	// Address is the peer address (host:port) of a node that is already running. It is set only if the coordinator does
	// not start nodes itself.
	Address string
}

// CallNode runs call with a client for a node's admin service.
func CallNode(ctx context.Context, t Target, node string, call func(*admin.Client) error) error {
	address, err := t.Address(ctx, node, Peer)
	if err != nil {
		return err
	}
	client := t.NewClient(address)
	defer client.Close()
	return call(client)
}
