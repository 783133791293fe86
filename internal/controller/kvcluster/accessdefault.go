package kvcluster

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

// An absent spec.access never changes who can log in. The first matching row gives the settings:
//
//	the cluster has never started                  a password, as with access: {}
//	the cluster record or the status has settings  those
//	this KVCluster owns the nodes' default user    the nodes' mode, and the Secret NAME-access
//	otherwise                                      Unmanaged: the users stay as they are
//
// The last two rows are for clusters from before 0.6.0. Settings are recorded before the nodes get them, and the record comes first
// because a pass may read an outdated status.

// decideAccess sets s.accessSpec, which all later phases use instead of spec.access.
func (r *Reconciler) decideAccess(ctx context.Context, s *scope) error {
	store := r.runners.getOrStart(s.kvc).store
	record, err := store.Load(ctx) // coordinate reports a failure
	hasMap := err == nil && record.Map != nil
	s.hasUsers = hasMap && record.Map.HasUsers
	s.hasMap = hasMap
	s.isNew = err == nil && !hasMap && cmp.Or(record.ClusterID, s.oldStatus.ClusterID) == "" &&
		!slices.ContainsFunc(slices.Collect(maps.Values(s.pods)), podReady)
	if s.isNew {
		s.accessSpec = cmp.Or(s.kvc.Spec.Access, specOf(s.passwordDefault(v1alpha1.AccessRequired)))
		return store.SaveAccess(ctx, s.accessToRecord())
	}
	last := cmp.Or(store.Access(), s.accessInStatus())
	s.accessSpec = cmp.Or(s.kvc.Spec.Access, specOf(last))
	s.accessKnown = s.accessSpec != nil || last.Mode == v1alpha1.AccessUnmanaged
	s.mayBeNew = err != nil && !s.accessKnown && s.oldStatus.ClusterID == ""
	if s.accessSpec != nil && last.SecretName != "" && last.SecretName != s.accessSecret() {
		r.checkChangedSecret(ctx, s, last.SecretName)
	}
	return nil
}

// checkChangedSecret keeps the cluster on its previous Secret until the one that the spec names exists. Generating a password for a
// misspelled name would lock out the applications.
func (r *Reconciler) checkChangedSecret(ctx context.Context, s *scope, previous string) {
	secret, err := r.Secrets.Get(ctx, types.NamespacedName{Namespace: s.kvc.Namespace, Name: s.accessSecret()})
	if secret != nil {
		return
	}
	if err == nil {
		err = health.Problemf(health.CredentialsUnusable, "Secret %s not found, so the password has not changed: create it with "+
			"a password, or set spec.access.secretName to %s", s.accessSecret(), previous)
	}
	if !s.reportCredentialError(err) {
		s.securityPending = true // try again soon
	}
	s.accessSpec = s.accessSpec.DeepCopy()
	s.accessSpec.SecretName, s.keepsSecret = previous, true
}

// accessInStatus returns the settings that the status shows, or the zero value.
func (s *scope) accessInStatus() v1alpha1.AccessDefault {
	status := s.oldStatus
	if status.Access.Default.Mode != "" || status.Access.Mode == "" || status.Binding == nil {
		return status.Access.Default
	}
	last := s.passwordDefault(status.Access.Mode) // an operator before 0.6.0 wrote the status, and only spec.access gave it a binding
	last.SecretName = status.Binding.Name
	return last
}

// accessOfNodes returns the settings of a cluster that has recorded none, given its users.
func (s *scope) accessOfNodes(users *cluster.UsersStatus) v1alpha1.AccessDefault {
	user := nodeclient.UserOf(users, access.DefaultName)
	neverStarted := users.Revision == 0 && users.Mode == cluster.AccessRequired
	if neverStarted || (user.Owner == s.userOwner() && s.wasSetHere(user) && user.Passwords > 0) {
		return s.passwordDefault(v1alpha1.AccessMode(users.Mode))
	}
	return v1alpha1.AccessDefault{Mode: v1alpha1.AccessUnmanaged}
}

// wasSetHere reports whether a user's owner set it in this cluster. The resources of a standby's primary may have had the same names.
func (s *scope) wasSetHere(user cluster.UserStatus) bool {
	return user.SetIn == s.clusterID() || (user.SetIn == "" && s.role() == "")
}

// passwordDefault returns settings with the default Secret, which leave the metrics as the pods have them.
func (s *scope) passwordDefault(mode v1alpha1.AccessMode) v1alpha1.AccessDefault {
	out := v1alpha1.AccessDefault{Mode: mode, SecretName: objects.AccessSecretName(s.kvc.Name), Metrics: v1alpha1.AccessOpen}
	if live := s.liveSecurity(); live != nil && live.MetricsLogin {
		out.Metrics = v1alpha1.AccessRequired
	}
	return out
}

// specOf converts recorded settings. It returns nil for the zero value, and if the operator does not manage the users.
func specOf(last v1alpha1.AccessDefault) *v1alpha1.AccessSpec {
	if last.Mode == "" || last.Mode == v1alpha1.AccessUnmanaged {
		return nil
	}
	return &v1alpha1.AccessSpec{Mode: last.Mode, SecretName: last.SecretName, Metrics: last.Metrics}
}

// accessToRecord is the inverse of specOf, for s.accessSpec.
func (s *scope) accessToRecord() v1alpha1.AccessDefault {
	if s.accessSpec == nil {
		return v1alpha1.AccessDefault{Mode: v1alpha1.AccessUnmanaged}
	}
	return v1alpha1.AccessDefault{Mode: s.accessSpec.Mode, SecretName: s.accessSecret(), Metrics: s.accessSpec.Metrics}
}

// recordAccess makes s.accessSpec the cluster's default. It waits until the cluster runs, because writing the record of a deleted
// KVCluster adopts it.
func (s *scope) recordAccess(ctx context.Context, runner *coordinatorRunner) error {
	if s.result == nil || !s.result.Initialized {
		return nil
	}
	if err := runner.store.SaveAccess(ctx, s.accessToRecord()); err != nil {
		return err
	}
	s.accessDefault = s.accessToRecord()
	return nil
}

// hasPassword reports whether the operator gives the cluster a password that its nodes check.
func (s *scope) hasPassword() bool {
	return s.accessSpec != nil && s.accessSpec.Mode != v1alpha1.AccessOpen
}

// mayGeneratePassword reports whether a missing Secret calls for a new password. It does not if the user has never asked this KVCluster
// for that Secret, as when it has adopted the volumes of a protected cluster, or if the spec names another one.
func (s *scope) mayGeneratePassword() bool {
	switch {
	case s.keepsSecret:
		return !s.hasPassword()
	case s.kvc.Spec.Access != nil, s.isNew, !s.hasPassword():
		return true
	}
	return s.oldStatus.Access.Default.SecretName == s.accessSecret() || (s.result != nil && !s.hasUserList())
}
