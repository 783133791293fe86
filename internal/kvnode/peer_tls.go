package kvnode

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
	"github.com/ringkv/ringkv/internal/pki"
)

// peerFlags configures TLS between nodes.
type peerFlags struct {
	files      pki.Files
	name       string // cluster name in the certificates
	require    bool
	requireSet func() bool // whether --require-peer-tls was set
}

func (f *peerFlags) register(s *pflag.FlagSet) {
	s.StringVar(&f.files.Cert, "peer-cert-file", "",
		"PEM file with this node's peer certificate, as created by kvctl pki init; reloaded when it changes")
	s.StringVar(&f.files.Key, "peer-key-file", "", "PEM file with the private key for --peer-cert-file")
	s.StringVar(&f.files.CA, "peer-ca-file", "",
		"PEM file with the CA certificates that sign the certificates of nodes, the coordinator and tools")
	s.StringVar(&f.name, "peer-name", "", "cluster name in the certificates, such as demo.shop")
	s.BoolVar(&f.require, "require-peer-tls", true, "require a certificate from all nodes and coordinators; a node that has none listens for "+
		"them on 127.0.0.1 only; =false lets anyone use the peer port, until the coordinator has confirmed that all nodes have certificates")
	f.requireSet = func() bool { return s.Changed("require-peer-tls") }
}

func (f *peerFlags) validate() error {
	demanded := f.require && f.requireSet()
	if f.files == (pki.Files{}) && f.name == "" && !demanded {
		return nil
	}
	if f.files.Cert == "" || f.files.Key == "" || f.files.CA == "" {
		return errors.New("peer TLS requires --peer-cert-file, --peer-key-file and --peer-ca-file")
	}
	if f.name == "" {
		return errors.New("peer TLS requires --peer-name: the cluster name in the certificates, such as demo.shop")
	}
	if _, err := pki.ParseName(f.name); err != nil {
		return fmt.Errorf("--peer-name: %w", err)
	}
	return nil
}

// peerTLS holds a node's peer certificate. A nil *peerTLS means that the node has none.
type peerTLS struct {
	source *pki.Watched
	name   pki.Name
	node   atomic.Pointer[node.Node] // set once the node is open
}

// open reads the certificate, if the node has one.
func (f *peerFlags) open(logger *slog.Logger) (*peerTLS, error) {
	if f.files.Cert == "" {
		return nil, nil
	}
	name, err := pki.ParseName(f.name)
	if err != nil {
		return nil, err
	}
	source, err := f.files.Open(name, pki.RoleNode, logger)
	if err != nil {
		return nil, err
	}
	return &peerTLS{source: source, name: name}, nil
}

// configure sets the node's peer TLS options.
func (p *peerTLS) configure(o *node.Options) {
	if p == nil {
		return
	}
	o.DialTLS = func() *tls.Config { return pki.ClientConfig(p.source, p.name) }
	o.PeerTLS = p.status
}

func (p *peerTLS) status() cluster.PeerTLSStatus {
	i := p.source.Identity()
	s := cluster.PeerTLSStatus{
		Ready: i.Check(p.name, pki.RoleNode, time.Now()) == nil, Expires: cluster.MillisOf(i.Expires()), Authorities: i.Authorities(),
		RenewBy: cluster.MillisOf(i.RenewBy()),
	}
	if n := p.node.Load(); n != nil {
		s.Required, s.Plain = n.RequiresPeerTLS(), n.Transport().Stats().Plain
	}
	return s
}

// serve wraps the peer listener and handler with TLS and authorization, if the node has a certificate.
func (p *peerTLS) serve(n *node.Node, l net.Listener, h http.Handler, logger *slog.Logger) (net.Listener, http.Handler, error) {
	if p == nil {
		if n.RequiresPeerTLS() {
			return nil, nil, errors.New("this cluster requires TLS between nodes: start this node with --peer-cert-file, --peer-key-file, " +
				"--peer-ca-file and --peer-name, as before")
		}
		return l, h, nil
	}
	p.node.Store(n)
	port := admin.PeerPort{Name: p.name, RequireTLS: n.RequiresPeerTLS, Logger: logger}
	return transport.Listen(l, pki.ServerConfig(p.source), logger), port.Guard(h), nil
}
