package target

import (
	"context"
	"crypto/tls"
	"errors"
	"net/url"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/pki"
)

// statusTimeout bounds the status requests of one observation. A healthy node responds within milliseconds.
const statusTimeout = 2 * time.Second

// StatusPoller fetches the status of nodes and caches the connections. The zero value is ready to use, and it is safe
// for concurrent use.
type StatusPoller struct {
	mu       sync.Mutex
	identity *pki.Identity            // see SetIdentity; guarded by mu
	cluster  pki.Name                 // expected in node certificates; guarded by mu
	clients  map[string]*admin.Client // by address; guarded by mu
}

// SetIdentity sets the client certificate for future requests; nil means none. Nodes that do not support TLS are still
// contacted.
func (p *StatusPoller) SetIdentity(i *pki.Identity, n pki.Name) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.identity != i || p.cluster != n {
		p.identity, p.cluster = i, n
		p.closeClientsLocked()
	}
}

// Poll fetches the status of all nodes concurrently and stores the results in nodes. address resolves a node's peer
// address.
func (p *StatusPoller) Poll(ctx context.Context, nodes []Node, address func(ctx context.Context, node string) (string, error)) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	var all sync.WaitGroup
	for i := range nodes {
		n := &nodes[i]
		all.Go(func() {
			n.PolledAt = time.Now()
			where, err := address(ctx, n.Name)
			if err != nil {
				n.Err = err
				return
			}
			n.Status, n.Err = p.client(where).Status(ctx)
			n.Err = UnwrapURLError(n.Err)
		})
	}
	all.Wait()
}

// UnwrapURLError strips the method and URL from a request error, leaving only its cause, such as "connection refused".
func UnwrapURLError(err error) error {
	if request := new(url.Error); errors.As(err, &request) {
		return request.Err
	}
	return err
}

func (p *StatusPoller) client(address string) *admin.Client {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.clients == nil {
		p.clients = make(map[string]*admin.Client)
	}
	c := p.clients[address]
	if c == nil {
		c = p.newClientLocked(address)
		p.clients[address] = c
	}
	return c
}

// NewClient returns an uncached client for a node's peer port. The caller must close it.
func (p *StatusPoller) NewClient(address string) *admin.Client {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.newClientLocked(address)
}

// newClientLocked implements NewClient. The caller must hold mu.
func (p *StatusPoller) newClientLocked(address string) *admin.Client {
	identity, cluster := p.identity, p.cluster
	if identity == nil {
		return admin.NewClient(address)
	}
	return admin.NewTLSClient(address, func() *tls.Config { return pki.ClientConfig(identity, cluster) }, func() bool { return true })
}

// Close closes the cached connections.
func (p *StatusPoller) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeClientsLocked()
}

// closeClientsLocked closes and discards the cached clients. The caller must hold mu.
func (p *StatusPoller) closeClientsLocked() {
	for _, c := range p.clients {
		c.Close()
	}
	p.clients = nil
}
