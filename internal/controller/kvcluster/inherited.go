package kvcluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

// passwordDifferences is what a pass has found out for the PasswordsDiffer condition.
type passwordDifferences struct {
	known bool
	users []string // those that have a password which their Secret lacks
}

// previewAccess compares the default user's Secret with the user list of a standby, which is its primary's.
func (r *Reconciler) previewAccess(ctx context.Context, s *scope, runner *coordinatorRunner) error {
	change, _, err := r.desiredAccess(ctx, s)
	if err != nil {
		if health.AsFinding(err) == nil {
			return err
		}
		runner.accessSync = userSync{at: r.Clock(), differs: true} // the Secret is needed only after a promotion
		return nil
	}
	if err := s.recordAccess(ctx, runner); err != nil {
		return err
	}
	change.Preview = true
	digest := nodeclient.DigestOf(change)
	if last := runner.accessSync; last.digest != digest || last.status != s.access {
		status, err := nodeclient.CallAny(ctx, runner.nodes.Client().ForPasswords(),
			func(ctx context.Context, nodes cluster.UserAdmin) (*cluster.UsersStatus, error) {
				return nodes.ChangeUsers(ctx, *change)
			})
		if err != nil {
			return nil //nolint:nilerr // the next pass tries again, and the condition keeps its value
		}
		runner.accessSync = userSync{digest, r.Clock(), s.access, nodeclient.HasInheritedPasswords(status, access.DefaultName)}
	}
	return r.syncAccessSecret(ctx, s)
}

// comparePasswords collects the users whose passwords differ from those in their Secrets. KVUsers report that themselves.
func (r *Reconciler) comparePasswords(ctx context.Context, s *scope) error {
	last := r.runners.getOrStart(s.kvc).accessSync
	if s.accessSpec != nil && last.at.IsZero() {
		return nil
	}
	var users v1alpha1.KVUserList
	if err := r.List(ctx, &users, client.InNamespace(s.kvc.Namespace)); err != nil {
		return fmt.Errorf("list the KVUsers: %w", err)
	}
	s.passwords.known = true
	for _, u := range users.Items {
		if u.Spec.Cluster == s.kvc.Name && meta.IsStatusConditionTrue(u.Status.Conditions, v1alpha1.ConditionPasswordsDiffer) {
			s.passwords.users = append(s.passwords.users, u.Name)
		}
	}
	if s.accessSpec != nil && last.differs {
		s.passwords.users = append(s.passwords.users, access.DefaultName)
	}
	slices.Sort(s.passwords.users)
	return nil
}

// passwordsDiffer computes the PasswordsDiffer condition, or nil if it is absent.
func (s *scope) passwordsDiffer() *condition.Value {
	desired, users := s.accessSpec, strings.Join(s.passwords.users, ", ")
	switch mode := s.access.Mode; {
	case s.role() == cluster.Superseded:
		return nil
	case s.isStandby() && desired != nil && desired.Mode == v1alpha1.AccessRequired && mode != "" && mode != desired.Mode:
		return new(condition.True(health.LoginRequiredAfterPromotion, "the primary serves clients that do not log in, and this cluster would "+
			"refuse them after a promotion: set spec.access.mode to %s", mode))
	case users == "":
		return nil
	}
	return new(condition.PasswordsDiffer(users, s.isStandby()))
}

// clusterIfPasswordsDiffer maps a KVUser with that condition to its KVCluster. An update maps both the old and the new object.
func clusterIfPasswordsDiffer(_ context.Context, o client.Object) []reconcile.Request {
	u := o.(*v1alpha1.KVUser)
	if !meta.IsStatusConditionTrue(u.Status.Conditions, v1alpha1.ConditionPasswordsDiffer) {
		return nil
	}
	return []reconcile.Request{{NamespacedName: client.ObjectKey{Namespace: u.Namespace, Name: u.Spec.Cluster}}}
}
