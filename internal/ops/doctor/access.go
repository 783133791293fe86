package doctor

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// checkAccess reports outdated user lists, lockouts and ports that are not protected.
func (ch *checker) checkAccess() {
	newest := uint64(0)
	for i := range ch.o.Nodes {
		if s := ch.o.Nodes[i].Status; s != nil {
			newest = max(newest, s.UsersRevision)
		}
	}
	for i := range ch.o.Nodes {
		if n := &ch.o.Nodes[i]; n.Status != nil && n.Status.UsersRevision < newest {
			ch.problem("check that the node can reach its peers; it then updates its users automatically",
				"node %s has an outdated user list (revision %d instead of %d): users deleted or restricted since then still have access to "+
					"it", n.Name, n.Status.UsersRevision, newest)
		}
	}
	ch.checkLockout(newest)
	if ch.o.PasswordsDiffer != "" {
		ch.note(ch.commands.Advice(health.InheritedPasswordsValid), "%s", ch.o.PasswordsDiffer)
	}
	ch.checkClientPorts()
	ch.checkPeerPorts()
	ch.checkUnprotected()
}

// checkLockout reports a lockout by the user list with the given revision. Having no administrator can be intentional.
func (ch *checker) checkLockout(revision uint64) {
	i := slices.IndexFunc(ch.o.Nodes, func(n target.Node) bool {
		return n.Status != nil && n.Status.UsersRevision == revision && n.Status.Lockout != ""
	})
	if i < 0 {
		return
	}
	status := ch.o.Nodes[i].Status
	advice := func(user string) string {
		switch {
		case status.Standby != nil && !status.Standby.Writable:
			return "run doctor on the primary, whose users this cluster has"
		case ch.o.Object != "":
			return "let the operator reset the default user and its password: " + ch.o.RequirePasswordCommand()
		}
		return "PROGRAM user recover " + user
	}
	switch status.Lockout {
	case cluster.NoLogin:
		ch.problem(advice("default"), "no client can log in: every user is disabled or has no password")
	case cluster.NoAdministrator:
		ch.note(advice("NEW_NAME"), "no client can manage users: none of the users that can log in may run ACL SETUSER")
	}
}

// certRenewalWindow is how long before its expiry a certificate should have been renewed, if the node does not say.
const certRenewalWindow = 30 * 24 * time.Hour

// checkCertificates reports peer certificates that expire soon.
func (ch *checker) checkCertificates() {
	for i := range ch.o.Nodes {
		n := &ch.o.Nodes[i]
		if n.Status == nil || n.Status.PeerTLS.Expires == 0 {
			continue
		}
		expiry := time.UnixMilli(int64(n.Status.PeerTLS.Expires))
		renewBy := expiry.Add(-certRenewalWindow)
		if at := n.Status.PeerTLS.RenewBy; at != 0 {
			renewBy = time.UnixMilli(int64(at))
		}
		if ch.o.At.Before(renewBy) {
			continue
		}
		advice := "renew the certificate or its CA in --peer-cert-file, --peer-key-file and --peer-ca-file: no restart is needed"
		if ch.o.Object != "" {
			advice = "the operator renews it, unless you provide the Secret yourself: check the Degraded condition with KUBECTL describe OBJECT"
		}
		ch.problem(advice, "the peer certificate of node %s expires at %s: after that, the node cannot connect to other nodes", n.Name,
			expiry.UTC().Format(time.RFC3339))
	}
}
