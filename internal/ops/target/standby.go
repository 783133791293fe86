package target

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/tasks"
)

// Standby returns the state of replication, or nil if the cluster has never had or been a standby. It prefers a node that has heard
// from the leader of partition 0.
func (o *Observation) Standby() (status *cluster.StandbyStatus) {
	for i := range o.Nodes {
		if s := o.Nodes[i].Status; s != nil && s.Standby.IsBetterThan(status) {
			status = s.Standby
		}
	}
	return status
}

// DescribeStandby summarizes the state of replication in one line.
func DescribeStandby(s *cluster.StandbyStatus) string {
	if !s.IsConfirmed() {
		return fmt.Sprintf("%s: %s", cluster.UnknownRole, s.Message)
	}
	text := fmt.Sprintf("%s, timeline %d", s.Role, s.Timeline)
	switch {
	case s.Role == cluster.Primary && s.HasLag():
		text += fmt.Sprintf(", the standby is %.1f s behind", s.LagSeconds)
	case s.Role == cluster.Primary:
		text += ", no standby"
	case s.HasLag():
		text += fmt.Sprintf(", %.1f s behind the primary", s.LagSeconds)
	}
	if s.Reason != "" {
		text += fmt.Sprintf(": %s: %s", s.Reason, s.Message)
	}
	return text
}

// StandbyAction runs an action until it has a result or ctx ends. Actions can be repeated, so it continues through the failure of a
// node.
func StandbyAction(ctx context.Context, t Target, r cluster.StandbyRequest) (result *cluster.StandbyResult, err error) {
	if p, declarative := t.(Promoter); declarative && !r.Action.IsReadOnly() {
		return promoteBySpec(ctx, t, p, r)
	}
	nodes := &nodeBackups{target: t, timeout: math.MaxInt64}
	for range (retry.Schedule{Delay: 200 * time.Millisecond}).Attempts(ctx) {
		err = nodes.callAny(ctx, true, func(ctx context.Context, c *admin.Client) (err error) {
			result, err = c.Standby(ctx, r)
			return err
		})
		if err == nil || isBackupAPIError(err) && !errors.Is(err, cluster.ErrNotLeader) || errors.Is(err, ErrUnreachable) {
			return result, err
		}
	}
	return nil, errors.Join(ctx.Err(), err)
}

// Follower is a Target that can be told where its primary is.
type Follower interface {
	// SetFollowAddress sets the HTTP port of the cluster that the target follows while it is a standby.
	SetFollowAddress(ctx context.Context, address string) error
}

// Promoter is a Target whose promotions are requested in its desired state, so that its permissions apply.
type Promoter interface {
	// RequestPromotion replaces the request, and with the zero value removes it.
	RequestPromotion(ctx context.Context, p cluster.Promotion) error
}

// promoteBySpec requests a promotion and waits for it. It withdraws a switchover that it has stopped waiting for, and a promotion that
// is refused, because either would otherwise take effect at some later time.
func promoteBySpec(ctx context.Context, t Target, p Promoter, r cluster.StandbyRequest) (*cluster.StandbyResult, error) {
	if err := p.RequestPromotion(ctx, cluster.Promotion{Timeline: r.Timeline, Action: r.Action, AcceptLoss: r.AcceptLoss}); err != nil {
		return nil, err
	}
	for isFresh := false; ctx.Err() == nil; { // at first, the status may show the refusal of an earlier failover
		result, err := StandbyAction(ctx, t, cluster.StandbyRequest{ClusterID: r.ClusterID, Action: cluster.ActionStatus})
		if err == nil && result.Status.Timeline >= r.Timeline && result.Status.Role == cluster.Primary {
			return result, nil
		}
		wouldLose := err == nil && result.Status.Reason == cluster.StandbyFailoverRefused
		isFresh = isFresh || err == nil && !wouldLose
		if wouldLose && isFresh && !r.AcceptLoss || err == nil && result.Status.Reason == cluster.StandbyNotAccepted {
			return nil, errors.Join(errors.New(result.Status.Message), withdrawPromotion(ctx, p))
		}
		_ = tasks.Sleep(ctx, 200*time.Millisecond) // the next iteration notices a cancellation
	}
	if r.Action != cluster.ActionSwitchover {
		return nil, ctx.Err()
	}
	return nil, errors.Join(ctx.Err(), withdrawPromotion(ctx, p))
}

func withdrawPromotion(ctx context.Context, p Promoter) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), backupTimeout)
	defer cancel()
	return p.RequestPromotion(ctx, cluster.Promotion{})
}
