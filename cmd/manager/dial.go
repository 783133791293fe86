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

	"github.com/ringkv/ringkv/internal/controller"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
	"github.com/ringkv/ringkv/internal/kv/rpc"
	"github.com/ringkv/ringkv/internal/pki"
)

// idleTimeout is how long an unused node client is kept.
const idleFor = 5 * time.Minute

// dialer pools one client per node address so that heartbeats reuse connections. Connections are never shared between
// KVClusters, because the operator has a separate certificate for each.
type dialer struct {
	mu      sync.Mutex
	clients map[line]*pooled
}

// poolKey identifies the callers that may share a client. It includes the TLS mode, so that plaintext connections fall
// out of use as soon as a cluster disallows them.
type line struct {
	owner         types.NamespacedName
	address       string
	secure, plain bool
}

type pooled struct {
	*rpc.Client
	peers atomic.Pointer[controller.Peers] // of the last caller
	used  time.Time
}

func newDialer() *dialer { return &dialer{clients: map[line]*pooled{}} }

// dial returns a client for the admin service of the node in a slot. It does not connect.
func (d *dialer) dial(owner types.NamespacedName, peers *controller.Peers, seat coordinator.Seat) cluster.Admin {
	switch {
	case seat.PeerAddress == "":
		return nobody{errNobody}
	case peers.Identity == nil && !peers.Plain:
		return nobody{errNoCertificate}
	}
	l := line{owner, seat.PeerAddress, peers.Identity != nil, peers.Plain}
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.clients[l]
	if c == nil {
		c = &pooled{}
		if l.secure {
			config := func() *tls.Config { p := c.peers.Load(); return pki.ClientConfig(p.Identity, p.Name) }
			c.Client = rpc.NewTLSClient(l.address, config, func() bool { return l.plain })
		} else {
			c.Client = rpc.NewClient(l.address)
		}
		d.clients[l] = c
	}
	c.peers.Store(peers)
	c.used = time.Now()
	return &checked{Client: c.Client, host: objects.PodHost(owner.Namespace, owner.Name, seat.Name)}
}

// run closes idle clients until ctx is canceled.
func (d *dialer) run(ctx context.Context) error {
	ticker := time.NewTicker(idleFor)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			d.drop(time.Time{})
			return nil
		case now := <-ticker.C:
			d.drop(now.Add(-idleFor))
		}
	}
}

// closeIdle closes the clients not used since the given time, or all clients if it is zero.
func (d *dialer) drop(since time.Time) {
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
type checked struct {
	*rpc.Client
	host string
}

// Status implements cluster.Admin.
func (c *checked) Status(ctx context.Context) (*cluster.NodeStatus, error) {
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
	errNobody        = errors.New("its pod has no address yet")
	errNoCertificate = errors.New("the operator has no certificate for this cluster")
)

// unreachableNode is a cluster.Admin whose methods all fail with err.
type nobody struct{ why error }

func (n nobody) Status(context.Context) (*cluster.NodeStatus, error)          { return nil, n.why }
func (n nobody) PublishMap(context.Context, *cluster.Map) error               { return n.why }
func (n nobody) CreateReplica(context.Context, cluster.CreateReplica) error   { return n.why }
func (n nobody) ChangeConfig(context.Context, cluster.ChangeConfig) error     { return n.why }
func (n nobody) TransferLeader(context.Context, cluster.TransferLeader) error { return n.why }
func (n nobody) SplitPartition(context.Context, cluster.SplitPartition) error { return n.why }
func (n nobody) RemoveReplica(context.Context, cluster.RemoveReplica) error   { return n.why }
func (n nobody) ForceSoleVoter(context.Context, cluster.SoleVoter) error      { return n.why }
func (n nobody) Drain(context.Context) error                                  { return n.why }
