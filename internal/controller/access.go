package controller

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// userResyncInterval is how often users are sent to the nodes again when nothing is known to have changed.
const userResyncInterval = 5 * time.Minute

// userSync records the last user change sent to the nodes and its result.
type userSync struct {
	digest [sha256.Size]byte
	at     time.Time
	status v1alpha1.AccessStatus
}

// reconcileAccess applies spec.access to the nodes. The change is idempotent. Without spec.access, users are managed
// externally (ACL SETUSER), and only the effects of an earlier spec.access are reverted.
func (r *Reconciler) reconcileAccess(ctx context.Context, s *scope) error {
	runner := r.runners.getOrStart(s.kvc)
	s.access = s.oldStatus.Access
	if s.maintenance.stopped {
		runner.nodeClient.Store(nil)
		return nil
	}
	runner.nodeClient.Store(s.newNodeClient(runner))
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
	digest := digestOf(change)
	if runner.accessSync.digest == digest && uint64(runner.accessSync.status.Revision) >= newest && r.Clock().Sub(runner.accessSync.at) < userResyncInterval {
		s.setAccess(r, runner.accessSync.status)
		return nil
	}
	status, err := callAnyNode(ctx, r, s.kvc.Namespace, runner.nodeClient.Load(), desired != nil, func(ctx context.Context, nodes cluster.UserAdmin) (*cluster.UsersStatus, error) {
		if desired != nil {
			return nodes.ChangeUsers(ctx, *change)
		}
		status, err := nodes.UsersStatus(ctx)
		if err != nil || ownerOf(status, access.DefaultName) != change.By {
			return status, err
		}
		return nodes.ChangeUsers(ctx, *change)
	})
	if err != nil {
		s.securityPending, s.locked = true, s.lockedOut()
		transient := errors.Is(err, errNoNodes) || errors.Is(err, errNoPeerTLS) || errors.Is(err, errBusy)
		if runner.timers.since("users", !transient, r.Clock()) > startGrace/4 {
			s.refuse(reasonUsersNotInForce, fmt.Sprintf("cannot apply spec.access to the nodes yet: %v", err))
		}
		return nil
	}
	runner.timers.since("users", false, r.Clock())
	if trailingNewline && runner.accessSync.digest != digest {
		r.event(s, corev1.EventTypeNormal, "LineBreakIgnored", "Access", "a password in Secret %s ends with a newline, which is ignored: write it with echo -n", s.accessSecret())
	}
	runner.accessSync = userSync{digest, r.Clock(), v1alpha1.AccessStatus{Mode: v1alpha1.AccessMode(status.Mode), Revision: int64(status.Revision)}}
	s.setAccess(r, runner.accessSync.status)
	return nil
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
		v1alpha1.AccessOpen:     "authentication is disabled, so anyone who can reach the ports can read and write all data: set spec.access to enable it",
		v1alpha1.AccessOptional: "logins are checked, but unauthenticated clients are still served: set spec.access.mode to Required once all clients have a password",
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
	secret, created, err := r.secrets.ensure(ctx, s.kvc, s.accessSecret(), func() (*corev1.Secret, error) {
		return r.newAccessSecret(ctx, s)
	})
	if errors.Is(err, errNoSecret) {
		err = finding{reasonCredentialsUnusable, fmt.Sprintf("Secret %s not found: create it with a password", s.accessSecret())}
	}
	if err != nil {
		return nil, false, err
	}
	if created {
		r.event(s, corev1.EventTypeNormal, "PasswordMade", "Access", "the password of the default user is in Secret %s", secret.Name)
	}
	passwords, trailingNewline, err := passwordRules(secret)
	if err == nil {
		err = r.syncDerivedCredentials(ctx, s.kvc, s.kvc, access.DefaultName, secret)
	}
	if err != nil {
		return nil, false, err
	}
	user.Rules = append(user.Rules, passwords...)
	change.Mode, change.Set = cluster.AccessMode(s.kvc.Spec.Access.Mode), []cluster.SetUser{user}
	return change, trailingNewline, nil
}

func digestOf(change *cluster.ChangeUsers) [sha256.Size]byte {
	b, err := json.Marshal(change)
	if err != nil {
		panic(fmt.Sprintf("encode a user change: %v", err)) // strings always encode
	}
	return sha256.Sum256(b)
}

// ownerOf returns the owner of the named user, or "" if the user has no owner or does not exist.
func ownerOf(status *cluster.UsersStatus, name string) string {
	for _, u := range status.Users {
		if u.Name == name {
			return u.Owner
		}
	}
	return ""
}
