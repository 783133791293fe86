// Package nodeclient sends admin requests, such as user changes and backups, to the nodes of KVClusters. The KVCluster
// reconciler publishes where the nodes are, and all reconcilers call them.
package nodeclient

import (
	"context"
	"errors"
	"time"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/pki"
)

// Peers describes how to connect to the nodes of one KVCluster. It is immutable.
type Peers struct {
	// Name is the cluster's name in certificates.
	Name pki.Name
	// Identity is the operator's certificate for this cluster, with the CAs it trusts. It is nil if the cluster has no
	// peer TLS.
	Identity *pki.Identity
	// Plain allows plaintext connections to nodes without TLS, as is needed until peer TLS is fully enabled.
	Plain bool
}

// Timeouts of a request to one node.
const (
	callTimeout   = 4 * time.Second  // includes changes that must be applied cluster-wide
	bucketTimeout = 10 * time.Second // for requests that access a bucket
)

// Errors of CallAny that resolve by waiting.
var (
	ErrNoNodes   = errors.New("the nodes are not responding, or have not started")
	ErrNoPeerTLS = errors.New("TLS between nodes is not enabled yet")
	// ErrBusy means that the namespace has reached its worker limit. The caller retries shortly.
	ErrBusy = errors.New("other KVClusters in the namespace are waiting for their nodes")
)

// Client addresses some nodes of one KVCluster. It is immutable once published. A nil Client has no nodes.
type Client struct {
	ClusterID string
	Secure    bool              // connections are authenticated and encrypted with peer TLS
	ClientTLS *v1alpha1.TLSSpec // for the Secrets of applications; nil for plaintext
	Slots     []coordinator.MemberSlot
	// IsStandby is set if the cluster is not the primary, and Timeline is its objects.TimelineID.
	IsStandby bool
	Timeline  string

	nodes     *Nodes
	timeout   time.Duration // per node
	sensitive bool
}

// ForBucket returns a copy of the client for requests that access a bucket.
func (c *Client) ForBucket() *Client {
	if c == nil {
		return nil
	}
	next := *c
	next.timeout = bucketTimeout
	return &next
}

// ForPasswords returns a copy of the client for requests that contain password hashes. It sends them only over peer TLS.
func (c *Client) ForPasswords() *Client {
	if c == nil {
		return nil
	}
	next := *c
	next.sensitive = true
	return &next
}

// CallAny calls do on each node in turn until it succeeds or fails permanently.
func CallAny[Node, Reply any](ctx context.Context, c *Client, do func(context.Context, Node) (Reply, error)) (reply Reply, err error) {
	switch {
	case c == nil || len(c.Slots) == 0:
		return reply, ErrNoNodes
	case c.sensitive && !c.Secure:
		return reply, ErrNoPeerTLS
	case !c.nodes.TryAcquire():
		return reply, ErrBusy
	}
	defer c.nodes.Release()
	ctx, cancel := context.WithTimeout(ctx, 2*c.timeout)
	defer cancel()
	err = ErrNoNodes
	for _, slot := range c.Slots {
		node, ok := any(c.nodes.dial(slot)).(Node)
		if !ok {
			continue
		}
		callCtx, cancel := context.WithTimeout(ctx, c.timeout)
		reply, err = do(callCtx, node)
		cancel()
		if err == nil || isPermanent(err) || ctx.Err() != nil {
			return reply, err
		}
	}
	return reply, err
}

// isPermanent reports whether any other node would return the same error.
func isPermanent(err error) bool {
	_, ofBackups := errors.AsType[*cluster.BackupProblem](err)
	return ofBackups || errors.Is(err, cluster.ErrInvalid) || errors.Is(err, cluster.ErrConflict)
}
