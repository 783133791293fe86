package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/pki"
)

// idleTimeout is how long an unused node client is kept.
const idleTimeout = 5 * time.Minute

// dialer pools one client per node address so that heartbeats reuse connections. Connections are never shared between
// KVClusters, because the operator has a separate certificate for each.
type dialer struct {
	mu      sync.Mutex
	clients map[poolKey]*pooledClient
}

// poolKey identifies the callers that may share a client. It includes the TLS mode, so that plaintext connections fall
// out of use as soon as a cluster disallows them.
type poolKey struct {
	owner         types.NamespacedName
	address       string
	secure, plain bool
}

type pooledClient struct {
	*admin.Client
	peers atomic.Pointer[nodeclient.Peers] // of the last caller
	used  time.Time
}

func newDialer() *dialer { return &dialer{clients: map[poolKey]*pooledClient{}} }

// dial returns a client for the admin service of the node in a slot. It does not connect.
func (d *dialer) dial(owner types.NamespacedName, peers *nodeclient.Peers, slot coordinator.MemberSlot) cluster.Admin {
	switch {
	case slot.PeerAddress == "":
		return unreachableNode{errNoAddress}
	case peers.Identity == nil && !peers.Plain:
		return unreachableNode{errNoCertificate}
	}
	l := poolKey{owner, slot.PeerAddress, peers.Identity != nil, peers.Plain}
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.clients[l]
	if c == nil {
		c = &pooledClient{}
		if l.secure {
			config := func() *tls.Config { p := c.peers.Load(); return pki.ClientConfig(p.Identity, p.Name) }
			c.Client = admin.NewTLSClient(l.address, config, func() bool { return l.plain })
		} else {
			c.Client = admin.NewClient(l.address)
		}
		d.clients[l] = c
	}
	c.peers.Store(peers)
	c.used = time.Now()
	return &verifyingClient{Client: c.Client, host: objects.PodHost(owner.Namespace, owner.Name, slot.Name)}
}

// run closes idle clients until ctx is canceled.
func (d *dialer) run(ctx context.Context) error {
	ticker := time.NewTicker(idleTimeout)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			d.closeIdle(time.Time{})
			return nil
		case now := <-ticker.C:
			d.closeIdle(now.Add(-idleTimeout))
		}
	}
}

// closeIdle closes the clients not used since the given time, or all clients if it is zero.
func (d *dialer) closeIdle(since time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for l, c := range d.clients {
		if since.IsZero() || c.used.Before(since) {
			c.Close()
			delete(d.clients, l)
		}
	}
}

// verifyingClient accepts a node's status only if the node advertises the pod's DNS name. The pod IP may be stale and
// may have been reassigned to a pod with the same name in another namespace.
type verifyingClient struct {
	*admin.Client
	host string
}

// Status implements cluster.Admin.
func (c *verifyingClient) Status(ctx context.Context) (*cluster.NodeStatus, error) {
	s, err := c.Client.Status(ctx)
	if err != nil {
		return nil, err
	}
	if host, _, err := net.SplitHostPort(s.PeerAddress); err != nil || host != c.host {
		return nil, fmt.Errorf("the node at this address is named %q, expected %q", s.PeerAddress, c.host)
	}
	return s, nil
}

var (
	errNoAddress     = errors.New("its pod has no address yet")
	errNoCertificate = errors.New("the operator has no certificate for this cluster")
)

// unreachableNode is a cluster.Admin whose methods all fail with err.
type unreachableNode struct{ err error }

func (n unreachableNode) Status(context.Context) (*cluster.NodeStatus, error)          { return nil, n.err }
func (n unreachableNode) PublishMap(context.Context, *cluster.Map) error               { return n.err }
func (n unreachableNode) HintAddresses(context.Context, cluster.HintAddresses) error   { return n.err }
func (n unreachableNode) CreateReplica(context.Context, cluster.CreateReplica) error   { return n.err }
func (n unreachableNode) ChangeConfig(context.Context, cluster.ChangeConfig) error     { return n.err }
func (n unreachableNode) TransferLeader(context.Context, cluster.TransferLeader) error { return n.err }
func (n unreachableNode) SplitPartition(context.Context, cluster.SplitPartition) error { return n.err }

// ChangeLayout implements cluster.Admin.
func (n unreachableNode) ChangeLayout(context.Context, cluster.ChangeLayout) error   { return n.err }
func (n unreachableNode) RemoveReplica(context.Context, cluster.RemoveReplica) error { return n.err }
func (n unreachableNode) ForceSoleVoter(context.Context, cluster.SoleVoter) error    { return n.err }
func (n unreachableNode) Drain(context.Context) error                                { return n.err }
