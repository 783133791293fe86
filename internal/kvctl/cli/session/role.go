package session

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// askTimeout is how long a command waits for the leader of partition 0 to state the cluster's role.
const askTimeout = 3 * time.Second

// ErrRoleUnknown refuses a change that only a primary may make, while the cluster may be a standby.
var ErrRoleUnknown = errors.New("nothing was changed: the cluster does not know its role yet, which needs a leader for partition 0: " +
	"check its nodes with kvctl status, and try again")

// AskStandbyStatus returns the manager's status, or nil. The nodes lag behind it by a moment, but asking it needs more permissions and
// a leader.
func AskStandbyStatus(ctx context.Context, t target.Target, clusterID string) *cluster.StandbyResult {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	result, err := target.StandbyAction(ctx, t, cluster.StandbyRequest{ClusterID: clusterID, Action: cluster.ActionStatus})
	if err != nil {
		return nil
	}
	return result
}

// slowNodeRetries lets a failover begin on a cluster so busy that no node has responded in time.
var slowNodeRetries = retry.Schedule{Delay: 100 * time.Millisecond, Timeout: 10 * time.Second}

// observeSlowNodes observes a cluster again while no node responds, and some have merely timed out.
func observeSlowNodes(ctx context.Context, t target.Target) (o *target.Observation, err error) {
	isUp := func(n target.Node) bool { return n.Up() }
	hasTimedOut := func(n target.Node) bool { return errors.Is(n.Err, context.DeadlineExceeded) }
	for range slowNodeRetries.Attempts(ctx) {
		o, err = t.Observe(ctx)
		if err != nil || slices.ContainsFunc(o.Nodes, isUp) || !slices.ContainsFunc(o.Nodes, hasTimedOut) {
			break
		}
	}
	return o, err
}

// ObserveRole returns the state of replication according to the manager or, failing that, the nodes. The role may be unknown.
func ObserveRole(cmd *cobra.Command, t target.Target) (*target.Observation, *cluster.StandbyResult, error) {
	defer display.ShowProgress(cmd.ErrOrStderr(), func() string { return "contacting " + t.String() })()
	o, err := observeSlowNodes(cmd.Context(), t)
	if err != nil {
		return nil, nil, err
	}
	fresh := AskStandbyStatus(cmd.Context(), t, o.ClusterID())
	if fresh != nil {
		return o, fresh, nil
	}
	status := cluster.StandbyStatus{Role: cluster.Primary, Writable: true, Timeline: 1}
	if reported := o.Standby(); reported != nil {
		status = *reported
	} else if mayBeUnaware(o) {
		status = cluster.UnconfirmedStatus()
	}
	return o, &cluster.StandbyResult{Status: status}, nil
}

// mayBeUnaware reports whether nodes that mention no standby may only have yet to learn of it.
func mayBeUnaware(o *target.Observation) bool {
	return o.Record != nil && o.Record.Map != nil && o.Record.Map.BeganAsStandby() ||
		slices.ContainsFunc(o.Partitions(), func(p target.Partition) bool { return p.ID == 0 && p.Leader == nil })
}
