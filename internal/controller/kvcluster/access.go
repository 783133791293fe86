package kvcluster

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/secrets"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

// userSync records the last user change sent to the nodes and its result.
type userSync struct {
	digest [sha256.Size]byte
	at     time.Time
	status v1alpha1.AccessStatus
	// differs is set if the default user has a password that its Secret lacks.
	differs bool
}

// reconcileAccess applies spec.access to the nodes. The change is idempotent. Without spec.access, users are managed
// externally (ACL SETUSER), and only the effects of an earlier spec.access are reverted.
func (r *Reconciler) reconcileAccess(ctx context.Context, s *scope) error {
	runner := r.runners.getOrStart(s.kvc)
	s.access = s.oldStatus.Access
	if s.maintenance.stopped {
		runner.nodes.Publish(nil)
		return nil
	}
	runner.nodes.Publish(s.newNodeClient(runner))
	if s.isStandby() {
		if r.observeAccess(ctx, s, runner); s.kvc.Spec.Access == nil || s.role() == cluster.Superseded {
			runner.accessSync = userSync{at: r.Clock()}
			return nil
		}
		return r.previewAccess(ctx, s, runner)
	}
	newest := uint64(0)
	for _, n := range s.nodeStatuses {
		newest = max(newest, n.UsersRevision)
	}
	desired := s.kvc.Spec.Access
	if desired == nil && newest == 0 {
		if s.access.Mode == "" || len(s.nodeStatuses) > 0 { // no user was ever configured
			s.setAccess(r, v1alpha1.AccessStatus{Mode: v1alpha1.AccessOpen})
		}
		return nil
	}
	change, trailingNewline, err := r.desiredAccess(ctx, s)
	if err != nil {
		s.locked = s.lockedOut()
		if s.reportCredentialError(err) {
			return nil
		}
		return err
	}
	digest := nodeclient.DigestOf(change)
	if runner.accessSync.digest == digest && uint64(runner.accessSync.status.Revision) >= newest &&
		r.Clock().Sub(runner.accessSync.at) < nodeclient.UserResyncInterval {
		s.setAccess(r, runner.accessSync.status)
		return r.syncAccessSecret(ctx, s)
	}
	conn := runner.nodes.Client()
	if desired != nil {
		conn = conn.ForPasswords()
	}
	status, err := nodeclient.CallAny(ctx, conn, func(ctx context.Context, nodes cluster.UserAdmin) (*cluster.UsersStatus, error) {
		if desired != nil {
			return nodes.ChangeUsers(ctx, *change)
		}
		status, err := nodes.UsersStatus(ctx)
		if err != nil {
			return nil, err
		}
		// The primary of a promoted standby may have had the same name. Its spec.access was not this KVCluster's.
		if user := nodeclient.UserOf(status, access.DefaultName); user.Owner != change.By || user.SetIn != "" && user.SetIn != change.ClusterID {
			return status, nil
		}
		return nodes.ChangeUsers(ctx, *change)
	})
	if err != nil {
		s.securityPending, s.locked = true, s.lockedOut()
		transient := errors.Is(err, nodeclient.ErrNoNodes) || errors.Is(err, nodeclient.ErrNoPeerTLS) || errors.Is(err, nodeclient.ErrBusy)
		if runner.timers.since("users", !transient, r.Clock()) > startGrace/4 {
			s.refuse(reasonUsersNotInForce, fmt.Sprintf("cannot apply spec.access to the nodes yet: %v", err))
		}
		return nil
	}
	runner.timers.since("users", false, r.Clock())
	if trailingNewline && runner.accessSync.digest != digest {
		r.event(s, corev1.EventTypeNormal, "LineBreakIgnored", "Access",
			"a password in Secret %s ends with a newline, which is ignored: write it with echo -n", s.accessSecret())
	}
	runner.accessSync = userSync{digest, r.Clock(),
		v1alpha1.AccessStatus{Mode: v1alpha1.AccessMode(status.Mode), Revision: int64(status.Revision)},
		nodeclient.HasInheritedPasswords(status, access.DefaultName)}
	s.setAccess(r, runner.accessSync.status)
	return r.syncAccessSecret(ctx, s)
}

// syncAccessSecret updates the URI and the other derived keys of the default user's Secret. It is called once the nodes accept the
// password, because applications may restart as soon as the Secret changes.
func (r *Reconciler) syncAccessSecret(ctx context.Context, s *scope) error {
	if s.kvc.Spec.Access == nil {
		return nil
	}
	secret := r.Secrets.Cached(client.ObjectKey{Namespace: s.kvc.Namespace, Name: s.accessSecret()}) // as desiredAccess read it
	if secret == nil {
		return nil
	}
	err := r.Secrets.SyncDerived(ctx, s.kvc, secrets.AsServed(s.kvc, s.servedTLS()), access.DefaultName, secret)
	if s.reportCredentialError(err) {
		return nil
	}
	return err
}

// lockedOut reports whether the nodes were started with login required and have never received any users.
func (s *scope) lockedOut() bool {
	live := s.liveSecurity()
	return s.kvc.Spec.Access != nil && s.oldStatus.Access.Mode == "" && (live == nil || live.RequireLogin)
}

// setAccess records the access status and emits an event if the mode changed.
func (s *scope) setAccess(r *Reconciler, now v1alpha1.AccessStatus) {
	s.access = now
	if now.Mode == s.oldStatus.Access.Mode {
		return
	}
	text := map[v1alpha1.AccessMode]string{
		v1alpha1.AccessOpen: "authentication is disabled, so anyone who can reach the ports can read and write all data: set " +
			"spec.access to enable it",
		v1alpha1.AccessOptional: "logins are checked, but unauthenticated clients are still served: set spec.access.mode to Required once " +
			"all clients have a password",
		v1alpha1.AccessRequired: "clients must log in",
	}[now.Mode]
	r.event(s, corev1.EventTypeNormal, "Access"+string(now.Mode), "Access", "%s", text)
}

func (s *scope) accessSecret() string {
	if desired := s.kvc.Spec.Access; desired != nil && desired.SecretName != "" {
		return desired.SecretName
	}
	return objects.AccessSecretName(s.kvc.Name)
}

// desiredAccess returns the user change that the spec calls for. Without spec.access, the change reverts an earlier
// one.
func (r *Reconciler) desiredAccess(ctx context.Context, s *scope) (change *cluster.ChangeUsers, trailingNewline bool, err error) {
	owner := "KVCluster " + s.kvc.Namespace + "/" + s.kvc.Name
	user := cluster.SetUser{Name: access.DefaultName, Owner: owner, Rules: []string{"reset", "on", "~*", "&*", "+@all"}}
	change = &cluster.ChangeUsers{ClusterID: s.oldStatus.ClusterID, By: owner, Mode: cluster.AccessOpen}
	if s.result != nil {
		change.ClusterID = s.result.ClusterID
	}
	if s.kvc.Spec.Access == nil {
		user.Rules = append(user.Rules, "nopass")
		change.Set = []cluster.SetUser{user}
		return change, false, nil
	}
	secret, created, err := r.Secrets.Ensure(ctx, s.kvc, s.accessSecret(), func() (*corev1.Secret, error) {
		return r.newAccessSecret(ctx, s)
	})
	if errors.Is(err, secrets.ErrNoSecret) {
		err = condition.Findingf(condition.ReasonCredentialsUnusable, "Secret %s not found: create it with a password", s.accessSecret())
	}
	if err != nil {
		return nil, false, err
	}
	switch mode := s.oldStatus.Access.Mode; {
	case created && !s.isStandby() && (mode == v1alpha1.AccessRequired || mode == v1alpha1.AccessOptional):
		r.event(s, corev1.EventTypeWarning, "PasswordReset", "Access", "Secret %s was missing and has been created with a new password, "+
			"which replaces the default user's earlier ones: give it to the applications", secret.Name)
	case created:
		r.event(s, corev1.EventTypeNormal, "PasswordMade", "Access", "the password of the default user is in Secret %s", secret.Name)
	}
	passwords, trailingNewline, err := secrets.PasswordRules(secret)
	if err != nil {
		return nil, false, err
	}
	user.Rules, user.KeepInherited = append(user.Rules, passwords...), secrets.KeepsInherited(secret, s.timelineID(change.ClusterID))
	change.Mode, change.Set = cluster.AccessMode(s.kvc.Spec.Access.Mode), []cluster.SetUser{user}
	return change, trailingNewline, nil
}

// newNodeClient returns a client for the nodes that are up, or nil if the cluster is not known to be initialized.
func (s *scope) newNodeClient(runner *coordinatorRunner) *nodeclient.Client {
	if s.result == nil || !s.result.Initialized {
		return nil
	}
	d := runner.nodes.NewClient(s.result.ClusterID, nil)
	d.ClientTLS = s.servedTLS()
	d.IsStandby, d.Timeline = s.isStandby(), s.timelineID(s.result.ClusterID)
	d.Secure = s.peerTLSMode() == v1alpha1.PeerTLSRequired
	for _, slot := range s.slots {
		if isNodeUp(s.result, slot.Name) {
			d.Slots = append(d.Slots, slot)
		}
	}
	return d
}
