package target

import (
	"context"
	"crypto/tls"
	"errors"
	"net/url"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/rpc"
	"github.com/ringkv/ringkv/internal/pki"
)

// askTimeout bounds the questions behind one observation: a node that is well
// answers in milliseconds.
const askTimeout = 2 * time.Second

// Asker asks nodes for their status and keeps the connections. The zero value is
// ready; it is safe for concurrent use.
type Asker struct {
	mu       sync.Mutex
	identity *pki.Identity          // see Show; guarded by mu
	cluster  pki.Name               // whose nodes they are; guarded by mu
	clients  map[string]*rpc.Client // by address; guarded by mu
}

// Show makes nodes be asked with a certificate from now on; nil: without. Those that do not
// speak TLS are asked all the same.
func (a *Asker) Show(i *pki.Identity, n pki.Name) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.identity != i || a.cluster != n {
		a.identity, a.cluster = i, n
		a.drop()
	}
}

// Ask fills in the answers of all nodes, at once. address says where a node's peer
// port is.
func (a *Asker) Ask(ctx context.Context, nodes []Node, address func(ctx context.Context, node string) (string, error)) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var all sync.WaitGroup
	for i := range nodes {
		n := &nodes[i]
		all.Go(func() {
			n.Asked = time.Now()
			where, err := address(ctx, n.Name)
			if err != nil {
				n.Err = err
				return
			}
			n.Status, n.Err = a.client(where).Status(ctx)
			n.Err = Plain(n.Err)
		})
	}
	all.Wait()
}

// Plain returns the reason of a failed request without the request: "connection
// refused" and not the URL in front of it.
func Plain(err error) error {
	if request := new(url.Error); errors.As(err, &request) {
		return request.Err
	}
	return err
}

func (a *Asker) client(address string) *rpc.Client {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.clients == nil {
		a.clients = make(map[string]*rpc.Client)
	}
	c := a.clients[address]
	if c == nil {
		c = a.newClient(address)
		a.clients[address] = c
	}
	return c
}

// NewClient returns a client of one's own for a node's peer port.
func (a *Asker) NewClient(address string) *rpc.Client {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.newClient(address)
}

// newClient is NewClient. The caller holds mu.
func (a *Asker) newClient(address string) *rpc.Client {
	identity, cluster := a.identity, a.cluster
	if identity == nil {
		return rpc.NewClient(address)
	}
	return rpc.NewTLSClient(address, func() *tls.Config { return pki.ClientConfig(identity, cluster) }, func() bool { return true })
}

// Close drops the connections.
func (a *Asker) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.drop()
}

// drop forgets the connections. The caller holds mu.
func (a *Asker) drop() {
	for _, c := range a.clients {
		c.Close()
	}
	a.clients = nil
}
