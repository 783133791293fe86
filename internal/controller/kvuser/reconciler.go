// Package kvuser reconciles KVUsers.
package kvuser

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/controller/secrets"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

// Reasons of a KVUser's Ready condition, which also uses the reasons in package condition.
const (
	userApplied      = "InForce"
	userOnStandby    = "Standby"
	userRulesInvalid = "RulesInvalid"
	userNameTaken    = "NameTaken"
	userNotApplied   = "NotInForce"
	userNoPeerTLS    = "NoPeerTLS"
)

// Reconciler applies KVUsers to the nodes of their KVClusters. The nodes store the users, so they remain valid
// while the operator is down.
type Reconciler struct {
	client.Client
	// Reader reads from the API server, bypassing the cache.
	Reader  client.Reader
	Events  events.EventRecorder
	Clock   func() time.Time
	Nodes   *nodeclient.Pool
	Secrets *secrets.Store
	// TLSChanged delivers the KVClusters whose users need other TLS keys in their Secrets.
	TLSChanged <-chan event.GenericEvent

	mu      sync.Mutex
	synced  map[types.UID]userSync // last change sent, by KVUser
	pending map[types.UID]string   // generated passwords that are not in a Secret yet
	// unadopted holds the KVUsers that the API server does not allow to adopt their Secrets.
	unadopted map[types.UID]bool
}

// userSync records a user change that the nodes have accepted.
type userSync struct {
	digest [sha256.Size]byte
	at     time.Time
	// isPreview is set if the cluster is a standby, and differs if the user has a password there that its Secret lacks.
	isPreview, differs bool
}

// lastSync returns the last change that was sent for a user, or the zero value.
func (r *Reconciler) lastSync(u *v1alpha1.KVUser) userSync {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.synced[u.UID]
}

func (r *Reconciler) markSynced(u *v1alpha1.KVUser, change *cluster.ChangeUsers, result *cluster.UsersStatus) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.synced[u.UID] = userSync{nodeclient.DigestOf(change), r.Clock(), change.Preview, nodeclient.HasInheritedPasswords(result, u.Name)}
}

// Reconcile reconciles one KVUser.
func (r *Reconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	u := &v1alpha1.KVUser{}
	if err := r.Get(ctx, req.NamespacedName, u); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	kvc := &v1alpha1.KVCluster{}
	err := r.Get(ctx, types.NamespacedName{Namespace: u.Namespace, Name: u.Spec.Cluster}, kvc)
	if apierrors.IsNotFound(err) {
		kvc, err = nil, nil
	}
	if err != nil {
		return ctrl.Result{}, fmt.Errorf("read KVCluster %s: %w", u.Spec.Cluster, err)
	}
	if !u.DeletionTimestamp.IsZero() {
		return r.remove(ctx, u, kvc)
	}
	// Without a cluster there is nothing to clean up, and the operator may be uninstalled next.
	if err := kubeutil.SetFinalizer(ctx, r, u, kvc != nil && kvc.DeletionTimestamp.IsZero()); err != nil {
		return ctrl.Result{}, err
	}
	revision, err := r.applyUser(ctx, u, kvc)
	var refused health.Finding
	switch {
	case err == nil:
		ready := condition.True(userApplied, "the user can log in on all nodes")
		if r.lastSync(u).isPreview {
			ready = condition.True(userOnStandby, "KVCluster %s has the users of its primary, and gets this one when it is promoted", kvc.Name)
		} else if mode := kvc.Status.Access.Mode; mode == v1alpha1.AccessOpen || mode == v1alpha1.AccessOptional {
			ready.Message += fmt.Sprintf(", but KVCluster %s also serves clients that do not log in: set its spec.access.mode to Required", kvc.Name)
		}
		return ctrl.Result{RequeueAfter: secrets.PollInterval}, r.writeStatus(ctx, u, ready, revision)
	case errors.Is(err, nodeclient.ErrBusy):
		return ctrl.Result{RequeueAfter: time.Second}, nil
	case errors.As(err, &refused):
		return ctrl.Result{RequeueAfter: 5 * time.Second}, r.writeStatus(ctx, u, condition.False(refused.Reason, "%s", refused.Message), 0)
	}
	return ctrl.Result{}, err
}

func ownerName(u *v1alpha1.KVUser) string { return nodeclient.KVUserOwner(u.Namespace, u.Name) }

// applyUser sends the user to the nodes and maintains its Secret. It returns the new revision of the user list, or 0 if nothing changed.
// Problems that can be fixed or waited out are returned as findings.
func (r *Reconciler) applyUser(ctx context.Context, u *v1alpha1.KVUser, kvc *v1alpha1.KVCluster) (uint64, error) {
	switch {
	case u.Name == access.DefaultName:
		return 0, health.Problemf(userNameTaken,
			"the default user is managed by the KVCluster, whose spec.access sets its password. Choose another name")
	case kvc == nil || !kvc.DeletionTimestamp.IsZero():
		return 0, health.Problemf(health.NoSuchCluster, "KVCluster %s not found in namespace %s", u.Spec.Cluster, u.Namespace)
	}
	rules, err := access.ParsePermissions(u.Spec.Rules)
	if err == nil {
		rules, err = access.LimitToDatabases(rules, u.Spec.Databases)
	}
	if err != nil {
		return 0, health.Problemf(userRulesInvalid, "%v", err)
	}
	// Applications start as soon as their Secret exists, so the nodes get a generated password first.
	existing, err := r.Secrets.Get(ctx, types.NamespacedName{Namespace: u.Namespace, Name: secretOf(u)})
	if err != nil {
		return 0, err
	}
	if existing != nil {
		if err := r.adoptSecret(ctx, u, existing); err != nil {
			return 0, err
		}
	}
	var revision uint64
	password := r.pendingPassword(u, existing == nil)
	if existing == nil && r.Secrets.MayCreate() {
		planned := objects.UserSecret(u, map[string][]byte{objects.PasswordKey: []byte(password)})
		if revision, err = r.sendUser(ctx, u, kvc, rules, planned); err != nil {
			return 0, err
		}
	}
	nodes := r.Nodes.Of(kvc).Client()
	served := kvc
	if nodes != nil {
		served = secrets.AsServed(kvc, nodes.ClientTLS)
	}
	secret, _, err := r.Secrets.Ensure(ctx, u, secretOf(u), func() (*corev1.Secret, error) {
		data, err := r.Secrets.Credentials(ctx, served, u.Name, cmp.Or(password, rand.Text()))
		return objects.UserSecret(u, data), err
	})
	if err == nil {
		r.pendingPassword(u, false)
		err = r.applyMetadata(ctx, u, secret)
		secret = cmp.Or(r.Secrets.Cached(client.ObjectKeyFromObject(secret)), secret)
	}
	var foreign *kubeutil.NotOwnedError
	switch {
	case errors.Is(err, secrets.ErrNoSecret):
		return 0, health.Problemf(health.CredentialsUnusable, "Secret %s not found: create it with a password", secretOf(u))
	case errors.As(err, &foreign):
		return 0, health.Problemf(health.CredentialsUnusable, "%v", foreign)
	case err != nil:
		return 0, err
	}
	changed, err := r.sendUser(ctx, u, kvc, rules, secret)
	if err != nil || nodes == nil {
		return max(revision, changed), err
	}
	return max(revision, changed), r.Secrets.SyncDerived(ctx, u, served, u.Name, secret)
}

// pendingPassword returns the password for a Secret that is missing, and "" otherwise. The password stays the same until the Secret
// exists, so that retries do not keep changing the user.
func (r *Reconciler) pendingPassword(u *v1alpha1.KVUser, missing bool) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !missing {
		delete(r.pending, u.UID)
	} else if r.pending[u.UID] == "" {
		r.pending[u.UID] = rand.Text()
	}
	return r.pending[u.UID]
}

// sendUser gives the user the rules and the passwords in secret. It returns the new revision of the user list, or 0 if nothing changed.
func (r *Reconciler) sendUser(
	ctx context.Context, u *v1alpha1.KVUser, kvc *v1alpha1.KVCluster, rules []string, secret *corev1.Secret,
) (uint64, error) {
	passwords, trailingNewline, err := secrets.PasswordRules(secret)
	if err != nil {
		return 0, err
	}
	nodeConn := r.Nodes.Of(kvc).Client()
	if nodeConn != nil && !nodeConn.Secure && kvc.Status.PeerTLS.Mode == v1alpha1.PeerTLSDisabled {
		return 0, health.Problemf(userNoPeerTLS,
			"KVCluster %s has no TLS between nodes, which is required to protect passwords: see its condition Unprotected", kvc.Name)
	}
	if nodeConn == nil {
		return 0, health.Problemf(userNotApplied, "the nodes of KVCluster %s are not responding yet", kvc.Name)
	}
	change := cluster.ChangeUsers{ClusterID: nodeConn.ClusterID, By: ownerName(u), Preview: nodeConn.IsStandby, Set: []cluster.SetUser{{
		Name: u.Name, Owner: ownerName(u), Rules: slices.Concat([]string{"reset", "on"}, passwords, rules),
		KeepInherited: secrets.KeepsInherited(secret, nodeConn.Timeline), Resumes: objects.SurvivedRestore(kvc, secret),
	}}}
	// A preview is always repeated, because the primary's users can change at any time.
	last := r.lastSync(u)
	if !change.Preview && last.digest == nodeclient.DigestOf(&change) && r.Clock().Sub(last.at) < nodeclient.UserResyncInterval {
		return 0, nil
	}
	var revision uint64
	result, err := nodeclient.CallAny(ctx, nodeConn.ForPasswords(),
		func(ctx context.Context, nodes cluster.UserAdmin) (*cluster.UsersStatus, error) {
			before, err := nodes.UsersStatus(ctx)
			if err != nil {
				return nil, err
			}
			after, err := nodes.ChangeUsers(ctx, change)
			if err == nil && after.Revision != before.Revision {
				revision = after.Revision
				if was := nodeclient.UserOf(before, u.Name); was.Name != "" && was.Owner == "" && was.SetIn != cluster.SetInBackup {
					r.recordEvent(u, "TakenOver", "user %s was created manually and is now managed by this KVUser", u.Name)
				}
				if trailingNewline {
					r.recordEvent(u, "LineBreakIgnored", "a password in Secret %s ends with a newline, which is ignored: write it with echo -n",
						secret.Name)
				}
			}
			return after, err
		})
	switch {
	case err == nil:
		r.markSynced(u, &change, result)
		return revision, nil
	case errors.Is(err, nodeclient.ErrBusy):
		return 0, err
	case errors.Is(err, cluster.ErrConflict):
		return 0, health.Problemf(userNameTaken, "%v", err)
	case errors.Is(err, cluster.ErrInvalid):
		return 0, health.Problemf(userRulesInvalid, "%v", err)
	}
	return 0, health.Problemf(userNotApplied, "cannot update the nodes of KVCluster %s right now: %v", kvc.Name, err)
}

// applyMetadata applies spec.secretMetadata to the user's Secret, if the operator created it for this user.
func (r *Reconciler) applyMetadata(ctx context.Context, u *v1alpha1.KVUser, secret *corev1.Secret) error {
	if !secrets.BelongsTo(secret, u) {
		return nil
	}
	err := r.Secrets.SetMetadata(ctx, secret, u.Spec.SecretMetadata)
	if apierrors.IsInvalid(err) || apierrors.IsForbidden(err) {
		return health.Problemf(health.CredentialsUnusable, "cannot apply spec.secretMetadata: %v", err)
	}
	return err
}

func secretOf(u *v1alpha1.KVUser) string {
	if u.Spec.SecretName != "" {
		return u.Spec.SecretName
	}
	return objects.UserSecretName(u.Name)
}

// isPrimary reports whether the cluster has users of its own, as far as its status shows.
func isPrimary(kvc *v1alpha1.KVCluster) bool {
	return kvc.Status.Standby == nil || kvc.Status.Standby.Role == string(cluster.Primary)
}

// remove deletes the user from the nodes, which closes its connections, and then removes the finalizer. It skips the
// nodes if the KVCluster is also being deleted, never had the user, or is not the primary.
func (r *Reconciler) remove(ctx context.Context, u *v1alpha1.KVUser, kvc *v1alpha1.KVCluster) (ctrl.Result, error) {
	gone := kvc == nil || !kvc.DeletionTimestamp.IsZero() || u.Name == access.DefaultName || !isPrimary(kvc) ||
		meta.FindStatusCondition(u.Status.Conditions, v1alpha1.ConditionReady) == nil
	if !gone {
		nodeConn := r.Nodes.Of(kvc).Client()
		_, err := nodeclient.CallAny(ctx, nodeConn, func(ctx context.Context, nodes cluster.UserAdmin) (*cluster.UsersStatus, error) {
			return nodes.ChangeUsers(ctx, cluster.ChangeUsers{ClusterID: nodeConn.ClusterID, By: ownerName(u), Delete: []string{u.Name}})
		})
		switch {
		case err == nil, errors.Is(err, cluster.ErrConflict): // the user now has another owner
		case errors.Is(err, nodeclient.ErrBusy):
			return ctrl.Result{RequeueAfter: time.Second}, nil
		default:
			return ctrl.Result{RequeueAfter: 5 * time.Second}, r.writeStatus(ctx, u, condition.False(userNotApplied,
				"the user can still log in: cannot update the nodes of KVCluster %s right now: %v", kvc.Name, err), 0)
		}
	}
	r.mu.Lock()
	delete(r.synced, u.UID)
	delete(r.pending, u.UID)
	delete(r.unadopted, u.UID)
	r.mu.Unlock()
	return ctrl.Result{}, kubeutil.SetFinalizer(ctx, r, u, false)
}

// writeStatus updates the status of a KVUser. revision is the revision of the change that was applied, or 0 if there
// was none.
func (r *Reconciler) writeStatus(ctx context.Context, u *v1alpha1.KVUser, ready condition.Value, revision uint64) error {
	before := u.DeepCopy()
	u.Status.ObservedGeneration, u.Status.SecretName = u.Generation, secretOf(u)
	if secret := r.Secrets.Cached(types.NamespacedName{Namespace: u.Namespace, Name: secretOf(u)}); secret != nil {
		u.Status.Binding = objects.Binding(secret)
	}
	if revision > 0 {
		u.Status.Revision = int64(revision)
	}
	conditions := []metav1.Condition{ready.WithType(v1alpha1.ConditionReady)}
	if last := r.lastSync(u); last.differs {
		conditions = append(conditions, condition.PasswordsDiffer(u.Name, last.isPreview).WithType(v1alpha1.ConditionPasswordsDiffer))
	} else if !last.at.IsZero() {
		meta.RemoveStatusCondition(&u.Status.Conditions, v1alpha1.ConditionPasswordsDiffer)
	}
	for _, c := range conditions {
		c.ObservedGeneration, c.LastTransitionTime = u.Generation, metav1.NewTime(r.Clock().Truncate(time.Second))
		meta.SetStatusCondition(&u.Status.Conditions, c)
	}
	if equality.Semantic.DeepEqual(before.Status, u.Status) {
		return nil
	}
	if err := r.Status().Patch(ctx, u, client.MergeFrom(before)); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("write the status: %w", err))
	}
	return nil
}

func (r *Reconciler) recordEvent(u *v1alpha1.KVUser, reason, format string, args ...any) {
	r.Events.Eventf(u, nil, corev1.EventTypeNormal, reason, "Access", format, args...)
}

// SetupWithManager registers the reconciler and its watches. It also watches KVClusters, which KVUsers may be waiting for.
func (r *Reconciler) SetupWithManager(mgr manager.Manager, concurrency int) error {
	r.synced, r.pending, r.unadopted = map[types.UID]userSync{}, map[types.UID]string{}, map[types.UID]bool{}
	ofCluster := handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, kvc client.Object) (out []reconcile.Request) {
		var users v1alpha1.KVUserList
		if err := r.List(ctx, &users, client.InNamespace(kvc.GetNamespace())); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "cannot list the KVUsers of a KVCluster")
		}
		for i := range users.Items {
			if users.Items[i].Spec.Cluster == kvc.GetName() {
				out = append(out, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(&users.Items[i])})
			}
		}
		return out
	})
	relevantChange := predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		before, after := e.ObjectOld.(*v1alpha1.KVCluster), e.ObjectNew.(*v1alpha1.KVCluster)
		return before.Status.ClusterID != after.Status.ClusterID || before.Status.PeerTLS.Mode != after.Status.PeerTLS.Mode ||
			(before.Spec.TLS == nil) != (after.Spec.TLS == nil) || isPrimary(before) != isPrimary(after) ||
			before.Status.Access.Mode != after.Status.Access.Mode || before.DeletionTimestamp.IsZero() != after.DeletionTimestamp.IsZero()
	}}
	err := ctrl.NewControllerManagedBy(mgr).
		For(&v1alpha1.KVUser{}, builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Watches(&v1alpha1.KVCluster{}, ofCluster, builder.WithPredicates(relevantChange)).
		WatchesRawSource(source.Channel(r.TLSChanged, ofCluster)).
		WithOptions(controller.Options{MaxConcurrentReconciles: concurrency}).
		Complete(r)
	if err != nil {
		return fmt.Errorf("set up the KVUser controller: %w", err)
	}
	return nil
}
