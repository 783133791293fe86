package doctor

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// checkAccess reports outdated user lists, disabled authentication and missing client TLS.
func (e *checker) checkAccess() {
	newest, anyResponded := uint64(0), false
	for i := range e.o.Nodes {
		if s := e.o.Nodes[i].Status; s != nil {
			newest, anyResponded = max(newest, s.UsersRevision), true
		}
	}
	for i := range e.o.Nodes {
		if n := &e.o.Nodes[i]; n.Status != nil && n.Status.UsersRevision < newest {
			e.problem("check that the node can reach its peers; it then updates its users automatically",
				"node %s has an outdated user list (revision %d instead of %d): users deleted or restricted since then still have access to it", n.Name, n.Status.UsersRevision, newest)
		}
	}
	if !anyResponded || !e.isRemotelyReachable() {
		return
	}
	switch {
	case newest == 0 || e.o.Users != nil && e.o.Users.Mode == cluster.AccessOpen:
		e.note("set a password: https://github.com/ringkv/ringkv/blob/main/docs/security.md#enable-authentication-on-a-running-cluster",
			"authentication is disabled: anyone who can reach a node can read and modify all data")
	case !slices.ContainsFunc(e.o.Nodes, func(n target.Node) bool { return n.Status != nil && n.Status.ClusterTLSAddress != "" }):
		e.note("enable TLS: https://github.com/ringkv/ringkv/blob/main/docs/operate/secure.md#tls-for-clients",
			"TLS is not enabled for clients: passwords and data cross the network in plaintext")
	}
}

// isRemotelyReachable reports whether any node serves clients on a non-loopback address.
func (e *checker) isRemotelyReachable() bool {
	return slices.ContainsFunc(e.o.Nodes, func(n target.Node) bool {
		host, _, err := net.SplitHostPort(n.Addresses[target.RESP])
		ip, ipErr := netip.ParseAddr(host)
		return err == nil && host != "localhost" && (ipErr != nil || !ip.IsLoopback())
	})
}

// certRenewalWindow is how long before its expiry a certificate should have been renewed.
const certRenewalWindow = 30 * 24 * time.Hour

// checkCertificates reports peer certificates that expire soon.
func (e *checker) checkCertificates() {
	for i := range e.o.Nodes {
		n := &e.o.Nodes[i]
		if n.Status == nil || n.Status.PeerTLS.Expires == 0 {
			continue
		}
		expiry := time.UnixMilli(int64(n.Status.PeerTLS.Expires))
		if expiry.Sub(e.o.At) > certRenewalWindow {
			continue
		}
		advice := "replace the files given by --peer-cert-file and --peer-key-file: no restart is needed"
		if e.o.Object != "" {
			advice = "the operator renews it, unless you provide the Secret yourself: check the Degraded condition with KUBECTL describe OBJECT"
		}
		e.problem(advice, "the peer certificate of node %s expires at %s: after that, the node cannot connect to other nodes", n.Name, expiry.UTC().Format(time.RFC3339))
	}
}
