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
			ch.problem(health.UsersOutdated,
				"node %s has an outdated user list (revision %d instead of %d): users deleted or restricted since then still have access to "+
					"it", n.Name, n.Status.UsersRevision, newest)
		}
	}
	ch.checkLockout(newest)
	if ch.o.PasswordsDiffer != "" {
		ch.note(health.InheritedPasswordsValid, "%s", ch.o.PasswordsDiffer)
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
	situation := health.LockedOut
	if status.Standby != nil && !status.Standby.Writable {
		situation = health.StandbyLockedOut
	}
	switch status.Lockout {
	case cluster.NoLogin:
		f := health.Problemf("", "no client can log in: every user is disabled or has no password")
		ch.addAbout(health.Subject{User: "default"}, f.In(situation))
	case cluster.NoAdministrator:
		f := health.Notef("", "no client can manage users: none of the users that can log in may run ACL SETUSER")
		ch.addAbout(health.Subject{User: "NEW_NAME"}, f.In(situation))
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
		ch.problem(health.PeerCertificateDue, "the peer certificate of node %s expires at %s: after that, the node cannot connect to other nodes",
			n.Name, expiry.UTC().Format(time.RFC3339))
	}
}
