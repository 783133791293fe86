package target

import (
	"context"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
)

// recoverTimeout is longer than a node's own timeout for a change of users, whose error says more.
const recoverTimeout = 15 * time.Second

// RecoverUser gives a user all permissions and only the given password. It acts as the coordinator, so it needs no login.
func (l *Local) RecoverUser(ctx context.Context, name, password string) error {
	o, err := l.Observe(ctx)
	if err != nil {
		return err
	}
	partitions := o.Partitions()
	if len(partitions) == 0 || partitions[operations.UsersPartition].Leader == nil {
		return fmt.Errorf("%w: the partition that stores the users has no leader: start the nodes that are down", ErrUnreachable)
	}
	ctx, cancel := context.WithTimeout(ctx, recoverTimeout)
	defer cancel()
	return CallNode(ctx, l, partitions[operations.UsersPartition].Leader.Name, func(c *admin.Client) error {
		if _, err := c.ChangeUsers(ctx, cluster.ChangeUsers{By: "kvctl user recover", Set: access.Recovery(name, password)}); err != nil {
			return trimSentinel(err)
		}
		return nil
	})
}

// RequirePasswordCommand returns a shell command that sets spec.access of the observed KVCluster.
func (o *Observation) RequirePasswordCommand() string {
	return health.Commands{Namespace: o.Namespace, Object: o.Object}.Expand(health.RequirePasswordCommand)
}
