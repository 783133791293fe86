package kvnode

import (
	"errors"
	"fmt"
	"log/slog"
	"net"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/tcp"
)

// What a client on another machine needs:
//
//	port                 by default                                                 to let any client in
//	clients              a password or a client certificate                         --protected-mode no
//	clients, plaintext   the same, but closesPlainPorts keeps them on loopback      --plain-bind ADDRESS, and the above
//	peers                a peer certificate; on loopback if the node has none       --require-peer-tls=false

// loopbackOr returns bind if only this machine can reach it, and otherwise an address for which that holds.
func loopbackOr(bind string) string {
	if tcp.IsLoopback(bind) {
		return bind
	}
	return "127.0.0.1"
}

// closesPlainPorts reports whether clients on other machines must use TLS by default. The nodes of a cluster leave those ports open unless
// that would bypass client certificates, because kvctl has no TLS for clients.
func (f *flags) closesPlainPorts() bool {
	return f.tls.ClientCA != "" || (f.tls.Cert != "" && f.single)
}

// keepsPeersLocal reports whether the peer port must listen on loopback, because it cannot authenticate its clients.
func (f *peerFlags) keepsPeersLocal() bool { return f.require && f.files.Cert == "" }

// peerBind returns the address on which the peer port listens.
func (f *flags) peerBind() string {
	if f.peers.keepsPeersLocal() {
		return loopbackOr(f.bind)
	}
	return f.bind
}

var errNeedsPeerCertificate = errors.New("a cluster on several machines needs certificates, because a client of the peer " +
	"port controls all data and users: create them with kvctl pki init, and pass --peer-cert-file, --peer-key-file, --peer-ca-file and " +
	"--peer-name. To let anyone use that port, or to give a running cluster certificates one node at a time, pass --require-peer-tls=false")

// checkAdvertisedHost rejects a node that is meant to join other machines, which could not reach its peer port.
func (f *flags) checkAdvertisedHost() error {
	if !f.peers.keepsPeersLocal() || tcp.IsThisMachine(f.advertiseHost) {
		return nil
	}
	if f.single || newSingleNodeCluster(f.dir).founder() != nil {
		return nil // see checkMembers
	}
	return fmt.Errorf("this node is advertised as %q: %w", f.advertiseHost, errNeedsPeerCertificate)
}

// checkMembers rejects a node whose cluster has members that cannot reach its peer port. m may be nil.
func (f *flags) checkMembers(m *cluster.Map, self cluster.NodeID) error {
	if !f.peers.keepsPeersLocal() || m == nil {
		return nil
	}
	for _, member := range m.Members {
		if member.ID != self && !tcp.IsThisMachine(member.PeerAddress) {
			return fmt.Errorf("node %s is at %q: %w", member.Name, member.PeerAddress, errNeedsPeerCertificate)
		}
	}
	return nil
}

// logExposure warns of the ports that let anyone in, and explains those that are closed although --bind includes other machines.
func (f *flags) logExposure(n *node.Node, l *listeners, logger *slog.Logger) {
	if tcp.IsLoopback(f.bind) {
		return
	}
	peerPort := l.peer.Addr().(*net.TCPAddr).Port
	switch {
	case f.peers.keepsPeersLocal() && !f.single:
		logger.Info("the peer port serves only this machine: other machines need certificates from kvctl pki init", "port", peerPort)
	case !f.peers.keepsPeersLocal() && !n.RequiresPeerTLS():
		logger.Warn("the peer port requires no certificate: anyone who can reach it controls all data and users", "port", peerPort)
	}
	if n.Users().Anonymous() == nil {
		return
	}
	switch {
	case f.protected.Off:
		logger.Warn("there is no password, and protected mode is off: anyone who can reach this node can read and modify all data")
	case f.single && !f.protected.TrustsTLS:
		logger.Info("only loopback clients are served until there is a password: set one with CONFIG SET requirepass, or restart with " +
			initialPasswordVariable)
	}
}
