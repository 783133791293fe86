package kvcluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

// A KVUser cannot delete its user if it is deleted together with the KVCluster, or if its finalizer is removed. The user would then stay
// on the volumes, where no client may delete it because it has an owner. Users that came from a primary are left alone: their KVUsers
// may never have existed here, and applications depend on them after a failover.
//
// A restored user may lack its KVUser because that was deleted while no cluster ran, or because it was lost with the namespace. The user
// is deleted only if another KVUser of the cluster has survived, which rules out the second. Otherwise it is reported.

// leftoverUserGrace is how long a KVUser may be missing. A deployment tool may create it after the KVCluster.
const leftoverUserGrace = time.Minute

// declaredUsers holds the users that KVUsers have set in the cluster, as of a sync.
type declaredUsers struct {
	userSync
	names []string
	// restored has those of the names that were set only in the source of a restore, and whether each has been reported.
	restored map[string]bool
}

// deleteLeftoverUsers deletes the users whose KVUsers no longer exist.
func (r *Reconciler) deleteLeftoverUsers(ctx context.Context, s *scope) error {
	runner := r.runners.getOrStart(s.kvc)
	conn := runner.nodes.Client()
	if conn == nil || s.isStandby() || !s.hasUserList() {
		return nil
	}
	if !s.isCurrent(runner.declaredUsers.userSync, r.Clock()) {
		users, err := nodeclient.CallAny(ctx, conn, func(ctx context.Context, nodes cluster.UserAdmin) (*cluster.UsersStatus, error) {
			return nodes.UsersStatus(ctx)
		})
		if err != nil {
			return nil //nolint:nilerr // the next pass tries again
		}
		r.noteDeclaredUsers(s, runner, users)
	}
	for _, name := range slices.Clone(runner.declaredUsers.names) {
		missing, err := s.lacksKVUser(ctx, r, name)
		if err != nil {
			return err
		}
		reported, isRestored := runner.declaredUsers.restored[name]
		missing = missing && !reported
		s.securityPending = s.securityPending || missing
		if runner.timers.since("user "+name, missing, r.Clock()) < leftoverUserGrace {
			continue
		}
		if isRestored {
			err = r.settleRestoredUser(ctx, s, runner, name)
		} else {
			err = r.deleteLeftoverUser(ctx, s, runner, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// settleRestoredUser deletes or reports a restored user that has no KVUser.
func (r *Reconciler) settleRestoredUser(ctx context.Context, s *scope, runner *coordinatorRunner, name string) error {
	var others v1alpha1.KVUserList
	if err := r.List(ctx, &others, client.InNamespace(s.kvc.Namespace)); err != nil {
		return fmt.Errorf("list the KVUsers: %w", err)
	}
	survived := func(u v1alpha1.KVUser) bool {
		return u.Spec.Cluster == s.kvc.Name && objects.SurvivedRestore(s.kvc, &u)
	}
	if slices.ContainsFunc(others.Items, survived) {
		return r.deleteLeftoverUser(ctx, s, runner, name)
	}
	runner.declaredUsers.restored[name] = true
	r.event(s, corev1.EventTypeWarning, "UserWithoutKVUser", "Access",
		"user %[1]s was restored and can log in, but has no KVUser: create one, or run kubectl kv user delete %[1]s", name)
	return nil
}

func (r *Reconciler) deleteLeftoverUser(ctx context.Context, s *scope, runner *coordinatorRunner, name string) error {
	if missing, err := s.lacksKVUser(ctx, r.Reader, name); err != nil || !missing { // the cache may be behind
		return err
	}
	change := cluster.ChangeUsers{ClusterID: s.clusterID(), By: nodeclient.KVUserOwner(s.kvc.Namespace, name), Delete: []string{name}}
	users, err := nodeclient.CallAny(ctx, runner.nodes.Client(), func(ctx context.Context, n cluster.UserAdmin) (*cluster.UsersStatus, error) {
		return n.ChangeUsers(ctx, change)
	})
	if err != nil {
		return nil //nolint:nilerr // the next pass tries again
	}
	r.noteDeclaredUsers(s, runner, users)
	r.event(s, corev1.EventTypeWarning, "UserDeleted", "Access", "user %s has been deleted, because its KVUser no longer exists", name)
	return nil
}

// noteDeclaredUsers updates runner.declaredUsers.
func (r *Reconciler) noteDeclaredUsers(s *scope, runner *coordinatorRunner, users *cluster.UsersStatus) {
	next := declaredUsers{userSync: userSync{at: r.Clock(), status: accessStatusOf(users)}, restored: map[string]bool{}}
	for _, u := range users.Users {
		switch {
		case u.Owner == nodeclient.KVUserOwner(s.kvc.Namespace, u.Name) && s.wasSetHere(u):
			next.names = append(next.names, u.Name)
		case u.FormerOwner != "" && u.Name != access.DefaultName:
			next.names = append(next.names, u.Name)
			next.restored[u.Name] = runner.declaredUsers.restored[u.Name]
		}
	}
	for _, name := range runner.declaredUsers.names {
		if !slices.Contains(next.names, name) {
			runner.timers.since("user "+name, false, r.Clock())
		}
	}
	runner.declaredUsers = next
}

// lacksKVUser reports whether no KVUser declares the named user in this cluster.
func (s *scope) lacksKVUser(ctx context.Context, reader client.Reader, name string) (bool, error) {
	u, err := kubeutil.Find(ctx, reader, &v1alpha1.KVUser{}, s.kvc.Namespace, name)
	return err == nil && (u == nil || u.Spec.Cluster != s.kvc.Name), err
}
