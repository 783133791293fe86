package controller

import (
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
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Reasons of a KVUser's Ready condition, in addition to reasonCredentialsUnusable.
const (
	userApplied       = "InForce"
	userRulesInvalid  = "RulesInvalid"
	userNoSuchCluster = "NoSuchCluster"
	userNameTaken     = "NameTaken"
	userNotApplied    = "NotInForce"
	userNoPeerTLS     = "NoPeerTLS"
)

// userReconciler applies KVUsers to the nodes of their KVClusters. The nodes store the users, so they remain valid
// while the operator is down.
type userReconciler struct {
	*Reconciler

	mu     sync.Mutex
	synced map[types.UID]userSync // last change sent, by KVUser
}

// recentlySynced reports whether the same change was sent to the nodes within userResyncInterval.
func (r *userReconciler) recentlySynced(u *v1alpha1.KVUser, digest [sha256.Size]byte) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.synced[u.UID]
	return last.digest == digest && r.Clock().Sub(last.at) < userResyncInterval
}

func (r *userReconciler) markSynced(u *v1alpha1.KVUser, digest [sha256.Size]byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.synced[u.UID] = userSync{digest: digest, at: r.Clock()}
}

// Reconcile reconciles one KVUser.
func (r *userReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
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
	if err := r.setFinalizer(ctx, u, true); err != nil {
		return ctrl.Result{}, err
	}
	revision, err := r.applyUser(ctx, u, kvc)
	var refused finding
	switch {
	case err == nil:
		ready := conditionTrue(userApplied, "the user can log in on all nodes")
		if kvc.Spec.Access == nil {
			ready.message += fmt.Sprintf(", but unauthenticated clients have full access: KVCluster %s has no spec.access", kvc.Name)
		}
		return ctrl.Result{RequeueAfter: secretPollInterval}, r.writeStatus(ctx, u, ready, revision)
	case errors.Is(err, errBusy):
		return ctrl.Result{RequeueAfter: time.Second}, nil
	case errors.As(err, &refused):
		return ctrl.Result{RequeueAfter: 5 * time.Second}, r.writeStatus(ctx, u, conditionFalse(refused.reason, "%s", refused.message), 0)
	}
	return ctrl.Result{}, err
}

func ownerName(u *v1alpha1.KVUser) string { return "KVUser " + u.Namespace + "/" + u.Name }

// applyUser sends the user to the nodes. It returns the new revision of the user list, or 0 if nothing changed.
// Problems that can be fixed or waited out are returned as findings.
func (r *userReconciler) applyUser(ctx context.Context, u *v1alpha1.KVUser, kvc *v1alpha1.KVCluster) (uint64, error) {
	switch {
	case u.Name == access.DefaultName:
		return 0, finding{userNameTaken, "the default user is managed by the KVCluster, whose spec.access sets its password. Choose another name"}
	case kvc == nil || !kvc.DeletionTimestamp.IsZero():
		return 0, finding{userNoSuchCluster, fmt.Sprintf("KVCluster %s not found in namespace %s", u.Spec.Cluster, u.Namespace)}
	}
	rules, err := access.ParsePermissions(u.Spec.Rules)
	if err != nil {
		return 0, finding{userRulesInvalid, err.Error()}
	}
	secret, _, err := r.secrets.ensure(ctx, u, secretOf(u), func() (*corev1.Secret, error) {
		data, err := r.credentials(ctx, kvc, u.Name, rand.Text())
		return objects.UserSecret(u, data), err
	})
	var foreign *notOwnedError
	switch {
	case errors.Is(err, errNoSecret):
		return 0, finding{reasonCredentialsUnusable, fmt.Sprintf("Secret %s not found: create it with a password", secretOf(u))}
	case errors.As(err, &foreign):
		return 0, finding{reasonCredentialsUnusable, foreign.Error()}
	case err != nil:
		return 0, err
	}
	passwords, trailingNewline, err := passwordRules(secret)
	if err == nil {
		err = r.syncDerivedCredentials(ctx, u, kvc, u.Name, secret)
	}
	if err != nil {
		return 0, err
	}
	nodeConn := r.runners.nodeClient(client.ObjectKeyFromObject(kvc))
	if nodeConn != nil && !nodeConn.secure && kvc.Status.PeerTLS.Mode == v1alpha1.PeerTLSDisabled {
		return 0, finding{userNoPeerTLS, fmt.Sprintf("KVCluster %s has no TLS between nodes, which is required to protect passwords: set spec.access or spec.peerTLS", kvc.Name)}
	}
	if nodeConn == nil {
		return 0, finding{userNotApplied, fmt.Sprintf("the nodes of KVCluster %s are not responding yet", kvc.Name)}
	}
	change := cluster.ChangeUsers{ClusterID: nodeConn.clusterID, By: ownerName(u), Set: []cluster.SetUser{
		{Name: u.Name, Owner: ownerName(u), Rules: slices.Concat([]string{"reset", "on"}, passwords, rules)},
	}}
	if r.recentlySynced(u, digestOf(&change)) {
		return 0, nil
	}
	var revision uint64
	_, err = callAnyNode(ctx, r.Reconciler, u.Namespace, nodeConn, true, func(ctx context.Context, nodes cluster.UserAdmin) (*cluster.UsersStatus, error) {
		before, err := nodes.UsersStatus(ctx)
		if err != nil {
			return nil, err
		}
		after, err := nodes.ChangeUsers(ctx, change)
		if err == nil && after.Revision != before.Revision {
			revision = after.Revision
			if hasUser(before, u.Name) && ownerOf(before, u.Name) == "" {
				r.recordEvent(u, "TakenOver", "user %s was created manually and is now managed by this KVUser", u.Name)
			}
			if trailingNewline {
				r.recordEvent(u, "LineBreakIgnored", "a password in Secret %s ends with a newline, which is ignored: write it with echo -n", secret.Name)
			}
		}
		return after, err
	})
	switch {
	case err == nil:
		r.markSynced(u, digestOf(&change))
		return revision, nil
	case errors.Is(err, errBusy):
		return 0, err
	case errors.Is(err, cluster.ErrConflict):
		return 0, finding{userNameTaken, err.Error()}
	case errors.Is(err, cluster.ErrInvalid):
		return 0, finding{userRulesInvalid, err.Error()}
	}
	return 0, finding{userNotApplied, fmt.Sprintf("cannot update the nodes of KVCluster %s right now: %v", kvc.Name, err)}
}

func secretOf(u *v1alpha1.KVUser) string {
	if u.Spec.SecretName != "" {
		return u.Spec.SecretName
	}
	return objects.UserSecretName(u.Name)
}

func hasUser(status *cluster.UsersStatus, name string) bool {
	for _, u := range status.Users {
		if u.Name == name {
			return true
		}
	}
	return false
}

// remove deletes the user from the nodes, which closes its connections, and then removes the finalizer. It skips the
// nodes if the KVCluster is also being deleted or never had the user.
func (r *userReconciler) remove(ctx context.Context, u *v1alpha1.KVUser, kvc *v1alpha1.KVCluster) (ctrl.Result, error) {
	gone := kvc == nil || !kvc.DeletionTimestamp.IsZero() || u.Name == access.DefaultName || meta.FindStatusCondition(u.Status.Conditions, v1alpha1.ConditionReady) == nil
	if !gone {
		nodeConn := r.runners.nodeClient(client.ObjectKeyFromObject(kvc))
		_, err := callAnyNode(ctx, r.Reconciler, u.Namespace, nodeConn, false, func(ctx context.Context, nodes cluster.UserAdmin) (*cluster.UsersStatus, error) {
			return nodes.ChangeUsers(ctx, cluster.ChangeUsers{ClusterID: nodeConn.clusterID, By: ownerName(u), Delete: []string{u.Name}})
		})
		switch {
		case err == nil, errors.Is(err, cluster.ErrConflict): // the user now has another owner
		case errors.Is(err, errBusy):
			return ctrl.Result{RequeueAfter: time.Second}, nil
		default:
			return ctrl.Result{RequeueAfter: 5 * time.Second}, r.writeStatus(ctx, u, conditionFalse(userNotApplied, "the user can still log in: cannot update the nodes of KVCluster %s right now: %v", kvc.Name, err), 0)
		}
	}
	r.mu.Lock()
	delete(r.synced, u.UID)
	r.mu.Unlock()
	return ctrl.Result{}, r.setFinalizer(ctx, u, false)
}

// writeStatus updates the status of a KVUser. revision is the revision of the change that was applied, or 0 if there
// was none.
func (r *userReconciler) writeStatus(ctx context.Context, u *v1alpha1.KVUser, ready conditionValue, revision uint64) error {
	before := u.DeepCopy()
	u.Status.ObservedGeneration, u.Status.SecretName = u.Generation, secretOf(u)
	if revision > 0 {
		u.Status.Revision = int64(revision)
	}
	c := ready.withType(v1alpha1.ConditionReady)
	c.ObservedGeneration, c.LastTransitionTime = u.Generation, metav1.NewTime(r.Clock().Truncate(time.Second))
	meta.SetStatusCondition(&u.Status.Conditions, c)
	if equality.Semantic.DeepEqual(before.Status, u.Status) {
		return nil
	}
	if err := r.Status().Patch(ctx, u, client.MergeFrom(before)); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("write the status: %w", err))
	}
	return nil
}

func (r *userReconciler) recordEvent(u *v1alpha1.KVUser, reason, format string, args ...any) {
	r.Events.Eventf(u, nil, corev1.EventTypeNormal, reason, "Access", format, args...)
}

// setup registers the reconciler and its watches. It also watches KVClusters, which KVUsers may be waiting for.
func (r *userReconciler) setup(mgr manager.Manager, concurrency int) error {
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
			before.DeletionTimestamp.IsZero() != after.DeletionTimestamp.IsZero()
	}}
	err := ctrl.NewControllerManagedBy(mgr).
		For(&v1alpha1.KVUser{}, builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Watches(&v1alpha1.KVCluster{}, ofCluster, builder.WithPredicates(relevantChange)).
		WithOptions(controller.Options{MaxConcurrentReconciles: concurrency}).
		Complete(r)
	if err != nil {
		return fmt.Errorf("set up the KVUser controller: %w", err)
	}
	return nil
}
