package target

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
)

// Hold returns why the cluster keeps away from its backup location and its primary or standby, or nil; see cluster.Hold.
func (o *Observation) Hold() *cluster.BackupProblem {
	var nodes []*cluster.OriginStatus
	for i := range o.Nodes {
		if s := o.Nodes[i].Status; s != nil {
			nodes = append(nodes, s.Origin)
		}
	}
	return cluster.Hold(nodes)
}

// IsTakingOver reports whether some node still follows a request for a takeover.
func (o *Observation) IsTakingOver() bool {
	for i := range o.Nodes {
		if s := o.Nodes[i].Status; s != nil && s.Origin != nil && s.Origin.Declared.TakeOver {
			return true
		}
	}
	return false
}

// Successor is a Target whose nodes can be changed only through its operator.
type Successor interface {
	// RequestTakeover returns once the operator has passed the request to the nodes.
	RequestTakeover(ctx context.Context) error
}

// RequestTakeover tells the nodes of a copy that its original is gone for good.
func RequestTakeover(ctx context.Context, t Target, o *Observation) error {
	if s, declarative := t.(Successor); declarative {
		return s.RequestTakeover(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, backupTimeout)
	defer cancel()
	var failure error
	for i := range o.Nodes {
		if s := o.Nodes[i].Status; s == nil || s.Origin == nil {
			continue
		}
		err := CallNode(ctx, t, o.Nodes[i].Name, func(c *admin.Client) error {
			_, err := c.Declare(ctx, cluster.Declaration{ClusterID: o.ClusterID(), TakeOver: true})
			return err
		})
		if err != nil {
			failure = errors.Join(failure, fmt.Errorf("node %s: %w", o.Nodes[i].Name, trimSentinel(err)))
		}
	}
	return failure
}
