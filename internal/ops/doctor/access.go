package doctor

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// access: who can get in that should not.
func (e *exam) access() {
	newest, answer := uint64(0), false
	for i := range e.o.Nodes {
		if s := e.o.Nodes[i].Status; s != nil {
			newest, answer = max(newest, s.UsersRevision), true
		}
	}
	for i := range e.o.Nodes {
		if n := &e.o.Nodes[i]; n.Status != nil && n.Status.UsersRevision < newest {
			e.problem("see whether it reaches the other nodes: it gets them by itself then",
				"node %s has earlier users than the others (revision %d, not %d): who was deleted or restricted since can still use it", n.Name, n.Status.UsersRevision, newest)
		}
	}
	if !answer || !e.reachable() {
		return
	}
	switch {
	case newest == 0 || e.o.Users != nil && e.o.Users.Mode == cluster.AccessOpen:
		e.note("give it a password: https://github.com/ringkv/ringkv/blob/main/docs/security.md#a-cluster-that-runs-already",
			"there are no passwords: whoever reaches a node can read and change all data")
	case !slices.ContainsFunc(e.o.Nodes, func(n target.Node) bool { return n.Status != nil && n.Status.ClusterTLSAddress != "" }):
		e.note("open the ports with TLS: https://github.com/ringkv/ringkv/blob/main/docs/operate/secure.md#tls-for-clients",
			"passwords and data cross the network as clear text: there is no TLS for clients")
	}
}

// reachable tells whether other machines reach a node.
func (e *exam) reachable() bool {
	return slices.ContainsFunc(e.o.Nodes, func(n target.Node) bool {
		host, _, err := net.SplitHostPort(n.Addresses[target.RESP])
		ip, ipErr := netip.ParseAddr(host)
		return err == nil && host != "localhost" && (ipErr != nil || !ip.IsLoopback())
	})
}

// lastDays is how long before its end a certificate should have been renewed.
const lastDays = 30 * 24 * time.Hour

// certificates: those that end soon, and with them the connections between nodes.
func (e *exam) certificates() {
	for i := range e.o.Nodes {
		n := &e.o.Nodes[i]
		if n.Status == nil || n.Status.PeerTLS.Expires == 0 {
			continue
		}
		ends := time.UnixMilli(int64(n.Status.PeerTLS.Expires))
		if ends.Sub(e.o.At) > lastDays {
			continue
		}
		advice := "replace the files of --peer-cert-file and --peer-key-file: no restart is needed"
		if e.o.Object != "" {
			advice = "the operator renews it, unless the Secret is your own: see the condition Degraded with KUBECTL describe OBJECT"
		}
		e.problem(advice, "the certificate with which node %s talks to the others ends at %s: it cannot connect to them after that", n.Name, ends.UTC().Format(time.RFC3339))
	}
}
