package kvcluster

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/secrets"
	"github.com/ringkv/ringkv/internal/health"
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

// reconcileAccess applies s.accessSpec to the nodes. The change is idempotent.
func (r *Reconciler) reconcileAccess(ctx context.Context, s *scope) error {
	runner := r.runners.getOrStart(s.kvc)
	s.access = s.oldStatus.Access
	if s.maintenance.stopped {
		runner.nodes.Publish(nil)
		return nil
	}
	runner.nodes.Publish(s.newNodeClient(runner))
	if s.accessSpec == nil {
		if err := r.observeUnmanaged(ctx, s, runner); err != nil || s.accessSpec == nil {
			return err
		}
	}
	if s.isStandby() {
		if r.observeAccess(ctx, s, runner); s.role() == cluster.Superseded {
			runner.accessSync = userSync{at: r.Clock()}
			return nil
		}
		return r.previewAccess(ctx, s, runner)
	}
	change, trailingNewline, err := r.desiredAccess(ctx, s)
	if err != nil {
		s.locked = s.lockedOut()
		if errors.Is(err, errNoPasswordYet) || s.reportCredentialError(err) {
			return nil
		}
		return err
	}
	if err := s.recordAccess(ctx, runner); err != nil {
		return err
	}
	conn := runner.nodes.Client()
	if !s.hasPassword() && conn != nil && !conn.Secure && s.neverHadUsers() { // the image may not support any
		s.setAccess(r, v1alpha1.AccessStatus{Mode: v1alpha1.AccessOpen})
		return r.syncAccessSecret(ctx, s)
	}
	digest := nodeclient.DigestOf(change)
	if runner.accessSync.digest == digest && s.isCurrent(runner.accessSync, r.Clock()) {
		s.setAccess(r, runner.accessSync.status)
		return r.syncAccessSecret(ctx, s)
	}
	if !slices.Contains(change.Set[0].Rules, "nopass") {
		conn = conn.ForPasswords()
	}
	status, err := nodeclient.CallAny(ctx, conn, func(ctx context.Context, nodes cluster.UserAdmin) (*cluster.UsersStatus, error) {
		return nodes.ChangeUsers(ctx, *change)
	})
	if err != nil {
		s.securityPending, s.locked = true, s.lockedOut()
		transient := errors.Is(err, nodeclient.ErrNoNodes) || errors.Is(err, nodeclient.ErrNoPeerTLS) || errors.Is(err, nodeclient.ErrBusy)
		if runner.timers.since("users", !transient, r.Clock()) > startGrace/4 {
			s.refuse(health.UsersNotInForce, fmt.Sprintf("cannot apply spec.access to the nodes yet: %v", err))
		}
		return nil
	}
	runner.timers.since("users", false, r.Clock())
	if trailingNewline && runner.accessSync.digest != digest {
		r.event(s, corev1.EventTypeNormal, "LineBreakIgnored", "Access",
			"a password in Secret %s ends with a newline, which is ignored: write it with echo -n", s.accessSecret())
	}
	runner.accessSync = userSync{digest, r.Clock(), accessStatusOf(status), nodeclient.HasInheritedPasswords(status, access.DefaultName)}
	s.setAccess(r, runner.accessSync.status)
	return r.syncAccessSecret(ctx, s)
}

// observeUnmanaged reports the access mode of a cluster without s.accessSpec, whose users are managed with ACL SETUSER. If the cluster has
// recorded no settings, it finds them out, and may set s.accessSpec.
func (r *Reconciler) observeUnmanaged(ctx context.Context, s *scope, runner *coordinatorRunner) error {
	conn := runner.nodes.Client()
	if conn == nil || len(conn.Slots) == 0 {
		return nil
	}
	if !s.accessKnown || !s.isCurrent(runner.accessSync, r.Clock()) {
		users := access.Open().Status()
		if !s.neverHadUsers() { // otherwise the image may not support any
			var err error
			users, err = nodeclient.CallAny(ctx, conn, func(ctx context.Context, nodes cluster.UserAdmin) (*cluster.UsersStatus, error) {
				return nodes.UsersStatus(ctx)
			})
			if err != nil {
				s.securityPending = true
				return nil //nolint:nilerr // the next pass tries again, and the status keeps its value
			}
		}
		if !s.accessKnown {
			s.accessSpec = specOf(s.accessOfNodes(users))
		}
		runner.accessSync = userSync{at: r.Clock(), status: accessStatusOf(users)}
	}
	s.setAccess(r, runner.accessSync.status)
	if s.accessSpec != nil {
		return nil // it is recorded once its Secret has been found
	}
	return s.recordAccess(ctx, runner)
}

func accessStatusOf(users *cluster.UsersStatus) v1alpha1.AccessStatus {
	return v1alpha1.AccessStatus{Mode: v1alpha1.AccessMode(users.Mode), Revision: int64(users.Revision)}
}

// isCurrent reports whether the nodes need not be asked again after a sync.
func (s *scope) isCurrent(last userSync, now time.Time) bool {
	return last.status.Mode != "" && uint64(last.status.Revision) >= s.usersRevision() && now.Sub(last.at) < nodeclient.UserResyncInterval
}

// neverHadUsers reports whether the nodes serve every client because they have no user list.
func (s *scope) neverHadUsers() bool {
	for _, n := range s.nodeStatuses {
		if n.RequiresLogin {
			return false
		}
	}
	return !s.hasUserList()
}

// hasUserList reports whether the cluster map or a node knows of a user list.
func (s *scope) hasUserList() bool { return s.hasUsers || s.usersRevision() > 0 }

// usersRevision returns the newest revision of the user list that a node reports.
func (s *scope) usersRevision() (newest uint64) {
	for _, n := range s.nodeStatuses {
		newest = max(newest, n.UsersRevision)
	}
	return newest
}

// syncAccessSecret updates the URI and the other derived keys of the default user's Secret. It is called once the nodes accept the
// password, because applications may restart as soon as the Secret changes.
func (r *Reconciler) syncAccessSecret(ctx context.Context, s *scope) error {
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
	return s.hasPassword() && s.oldStatus.Access.Mode == "" && (live == nil || live.RequireLogin)
}

// setAccess records the access status and emits an event if the mode changed.
func (s *scope) setAccess(r *Reconciler, now v1alpha1.AccessStatus) {
	s.access = now
	if now.Mode == s.oldStatus.Access.Mode {
		return
	}
	text := map[v1alpha1.AccessMode]string{
		v1alpha1.AccessOpen: "authentication is disabled, so anyone who can reach the ports can read and write all data: set " +
			"spec.access.mode to Required to enable it",
		v1alpha1.AccessOptional: "logins are checked, but unauthenticated clients are still served: set spec.access.mode to Required once " +
			"all clients have a password",
		v1alpha1.AccessRequired: "clients must log in",
	}[now.Mode]
	r.event(s, corev1.EventTypeNormal, "Access"+string(now.Mode), "Access", "%s", text)
}

func (s *scope) accessSecret() string {
	if desired := s.accessSpec; desired != nil && desired.SecretName != "" {
		return desired.SecretName
	}
	return objects.AccessSecretName(s.kvc.Name)
}

// userOwner is the owner of the default user in the nodes' list.
func (s *scope) userOwner() string { return "KVCluster " + s.kvc.Namespace + "/" + s.kvc.Name }

// clusterID returns the last known ID of the cluster, or "".
func (s *scope) clusterID() string {
	if s.result != nil {
		return s.result.ClusterID
	}
	return s.oldStatus.ClusterID
}

// desiredAccess returns the user change that s.accessSpec calls for. An open cluster needs neither a Secret nor peer TLS, and has no
// password without them.
func (r *Reconciler) desiredAccess(ctx context.Context, s *scope) (change *cluster.ChangeUsers, trailingNewline bool, err error) {
	change = &cluster.ChangeUsers{
		ClusterID: s.clusterID(), By: s.userOwner(), Mode: cluster.AccessMode(s.accessSpec.Mode),
		Set: []cluster.SetUser{{Name: access.DefaultName, Owner: s.userOwner(), Rules: []string{"reset", "on", "~*", "&*", "+@all"}}},
	}
	user := &change.Set[0]
	secret, created, err := r.Secrets.Ensure(ctx, s.kvc, s.accessSecret(), func() (*corev1.Secret, error) {
		return r.newAccessSecret(ctx, s)
	})
	if !s.hasPassword() && (!s.peerTLS || errors.Is(err, secrets.ErrNoSecret)) {
		user.Rules = append(user.Rules, "nopass")
		return change, false, nil
	}
	if errors.Is(err, secrets.ErrNoSecret) {
		err = health.Problemf(health.CredentialsUnusable,
			"Secret %s not found, and %v: create it with the key password, of at least 16 characters", s.accessSecret(), err)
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
	user.Resumes = objects.SurvivedRestore(s.kvc, secret)
	return change, trailingNewline, nil
}

// newNodeClient returns a client for the nodes that are up, or nil if the cluster is not known to be initialized, or its
// status does not show its restore yet.
func (s *scope) newNodeClient(runner *coordinatorRunner) *nodeclient.Client {
	if s.result == nil || !s.result.Initialized {
		return nil
	}
	// The first change of a restored user decides for good whether its old password stays, by objects.SurvivedRestore. That reads
	// the cached status, here and in the KVUser reconciler.
	cached := s.kvc.Status.Restore
	if s.mapRestore != nil && (cached == nil || cached.Backup != s.mapRestore.Backup) {
		s.securityPending = true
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
