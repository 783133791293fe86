package node

import (
	"context"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/backups"
	"github.com/ringkv/ringkv/internal/kv/node/discovery"
	"github.com/ringkv/ringkv/internal/kv/node/indexes"
	"github.com/ringkv/ringkv/internal/kv/node/role"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

// The methods in this file make up the interfaces that package resp, package httpapi and package admin expect of a node.
// Each is implemented by one service.

var (
	_ access.Provider   = (*Node)(nil)
	_ cluster.UserAdmin = (*Node)(nil)
)

// Submit implements resp.Backend. It starts the calls in order and does not wait for them.
func (n *Node) Submit(calls []*command.Call) { n.router.Submit(calls) }

// Moved returns the MOVED error for a slot of database 0, or "" if this node serves the slot or its leader is uncertain.
func (n *Node) Moved(slot uint16, l command.Listener) string { return n.router.Moved(slot, l) }

// Topology returns the current topology. It returns the same pointer until something changes.
func (n *Node) Topology() *topology.Topology { return n.router.Topology() }

// SlotHealth returns the health of all slots. All counts are zero until the node joins a cluster.
func (n *Node) SlotHealth() topology.SlotHealth { return n.router.SlotHealth() }

// SentinelGroup returns the cluster as it is presented to Sentinel clients. It returns the same pointer until that changes.
func (n *Node) SentinelGroup() *topology.Group { return n.primary.Group() }

// Map returns the current cluster map, or nil before the node has joined a cluster.
func (n *Node) Map() *cluster.Map { return n.router.Map() }

// Discovery returns the client hosts that have just asked for Sentinel's list of replicas.
func (n *Node) Discovery() *discovery.Service { return n.discovery }

// Indexes returns the service that keeps and searches indexes.
func (n *Node) Indexes() *indexes.Service { return n.indexes }

// HotKeys implements cluster.HotKeyInspector.
func (n *Node) HotKeys(context.Context) ([]cluster.HotKey, error) {
	return n.keyStats.Hottest(n.clock.Monotonic()), nil
}

// KeyFrequency is keystats.Stats.Frequency.
func (n *Node) KeyFrequency(key []byte) int { return n.keyStats.Frequency(key, n.clock.Monotonic()) }

// SlotHeat returns the accesses by this node's clients per slot range, since the node started.
func (n *Node) SlotHeat() cluster.SlotHeat { return n.keyStats.SlotHeat() }

// Publish sends a message to the clients of all other nodes; see pubsub.Service.Publish.
func (n *Node) Publish(m command.Message, done func(clients int)) bool {
	return n.pubsub.Publish(m, done)
}

// SetSubscribers starts delivering messages to s. It must be called at most once.
func (n *Node) SetSubscribers(s command.Subscribers) { n.pubsub.SetSubscribers(s) }

// QuerySubscribers sends a PUBSUB query to all other nodes. It blocks, and returns the replies that arrive in time.
func (n *Node) QuerySubscribers(args [][]byte) [][]byte { return n.pubsub.QuerySubscribers(args) }

// Users implements access.Provider.
func (n *Node) Users() *access.Users { return n.users.Users() }

// OnUsers implements access.Provider.
func (n *Node) OnUsers(f func(*access.Users)) { n.users.OnChange(f) }

// UsersStatus implements cluster.UserAdmin.
func (n *Node) UsersStatus(context.Context) (*cluster.UsersStatus, error) {
	return n.Users().Status(), nil
}

// ChangeUsers implements access.Provider and cluster.UserAdmin.
func (n *Node) ChangeUsers(ctx context.Context, c cluster.ChangeUsers) (*cluster.UsersStatus, error) {
	return n.users.Change(ctx, c)
}

// StartChangeUsers is the asynchronous form of ChangeUsers. done is called once, on any goroutine.
func (n *Node) StartChangeUsers(c cluster.ChangeUsers, limit time.Duration, done func(*cluster.UsersStatus, error)) {
	n.users.StartChange(c, limit, done)
}

// Backups returns the node's part in taking backups.
func (n *Node) Backups() *backups.Snapshots { return n.snapshots }

// Archiver returns the node's part in archiving the log.
func (n *Node) Archiver() *backups.Archiver { return n.archiver }

// ArchiveNow archives all writes that this node has acknowledged as a leader so far, if log archiving is enabled.
func (n *Node) ArchiveNow(ctx context.Context) error { return n.archiver.ArchiveNow(ctx) }

// Cluster returns the latest cluster map, or nil if there is none yet, and the node whose backup manager is active.
func (n *Node) Cluster() (m *cluster.Map, manager cluster.NodeID) { return n.snapshots.Cluster() }

// Budget returns the memory budget for the node's clients.
func (n *Node) Budget() *budget.Budget { return n.budget }

// DataHeadroom returns the number of bytes by which the data on the fullest node may still grow.
func (n *Node) DataHeadroom() int64 { return n.admission.ledger.MinHeadroom() }

// Role returns the node's part in the replication to a standby cluster.
func (n *Node) Role() *role.Service { return n.role }

// IsStandby reports whether the cluster is not the primary or has been replaced by a copy, as far as this node knows.
func (n *Node) IsStandby() bool {
	return n.role != nil && (n.role.IsStandby() || n.origin.IsReplaced())
}

// StandbyAccess returns the credentials with which the node reaches the other cluster.
func (o *Options) StandbyAccess() standby.Access {
	access := standby.Access{OpenFollow: o.OpenFollow, OpenBackups: o.OpenBackups, Login: o.FollowLogin}
	if o.Driver != nil {
		access.Transport = o.Driver
	}
	return access
}
