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

// idleFor is how long a connection to a node that nobody asks for is kept.
const idleFor = 5 * time.Minute

// dialer keeps one client for each address of a node, so that heartbeats reuse their
// connections. No connection serves two KVClusters: each knows the operator by a certificate
// of its own.
type dialer struct {
	mu      sync.Mutex
	clients map[line]*pooled
}

// line tells apart what must not share connections: those without TLS end with the moment in
// which a cluster allows none any more.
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

// dial returns the admin service of the node at a seat. It connects to nothing.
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

// run drops clients that are no longer asked for, until ctx ends.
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

// drop closes the clients not used since then; all of them for the zero time.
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

// checked believes a node only if it calls itself by the DNS name of the pod. An
// address is that of a pod as the operator last heard: by now it may have been
// given to a pod of the same name in another namespace.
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

// nobody is a seat to which there is no way.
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
