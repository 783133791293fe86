package kube

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/ops/target"
)

const (
	// leaseName is the managers' leader election lease; see cmd/manager.
	leaseName = "ringkv-operator.ringkv.dev"
	// defaultOperatorNamespace is where the manual installs the operator. It is the only namespace checked if the user
	// may not list leases in all namespaces.
	defaultOperatorNamespace = "ringkv-system"

	// leaseTimeout is how long a lease may go without renewal. The leader renews it every 2 seconds, and another
	// manager takes over 15 to 25 seconds after the leader dies.
	leaseTimeout = 30 * time.Second
	// renewalWait is how long to watch an apparently expired lease for a renewal, in case the local clock and the
	// manager's differ.
	renewalWait = 5 * time.Second
	// refreshInterval is how long the operator's state is cached.
	refreshInterval = 5 * time.Second
)

// operatorMonitor tracks the health of the operator responsible for a namespace. If the user may not read the
// operator's lease or Deployment, the monitor knows less, but never fails.
type operatorMonitor struct {
	client    client.Client
	namespace string
	clock     func() time.Time
	sleep     func() // waits between polls of an apparently expired lease

	mu          sync.Mutex // guards the fields below
	refreshedAt time.Time
	lease       *coordinationv1.Lease // nil if none is visible
	renewed     time.Time             // last observed renewal, by the local clock
	deployment  *appsv1.Deployment    // nil if not visible
	reconciled  time.Time             // when the KVCluster was last seen with its spec observed
}

func newOperatorMonitor(c client.Client, namespace string) *operatorMonitor {
	return &operatorMonitor{client: c, namespace: namespace, clock: time.Now, sleep: func() { time.Sleep(renewalWait / 10) }}
}

// refresh updates the cached state if it is older than refreshInterval.
func (op *operatorMonitor) refresh(ctx context.Context) {
	if now := op.clock(); !op.refreshedAt.IsZero() && now.Sub(op.refreshedAt) < refreshInterval {
		return
	}
	if op.lease != nil {
		op.reload(ctx)
	}
	if op.lease == nil {
		op.find(ctx)
		for until := op.clock().Add(renewalWait); op.lease != nil && op.unresponsiveFor() > 0 && !op.scaledDown() && op.clock().Before(until) &&
			ctx.Err() == nil; {
			op.sleep()
			op.reload(ctx)
		}
	}
	op.refreshedAt = op.clock()
}

// find selects the operator for the namespace. If there are several, it prefers the most recently active one that
// watches the namespace.
func (op *operatorMonitor) find(ctx context.Context) {
	leases := op.leases(ctx)
	slices.SortFunc(leases, func(a, b coordinationv1.Lease) int { return renewedAt(&b).Compare(renewedAt(&a)) })
	for i := range leases {
		if d := op.deploymentIn(ctx, leases[i].Namespace); op.lease == nil || !op.isExcludedBy(d) {
			op.lease, op.renewed, op.deployment = &leases[i], renewedAt(&leases[i]), d
			if !op.isExcludedBy(d) {
				return
			}
		}
	}
}

// leases returns the leases of all operators visible to the user.
func (op *operatorMonitor) leases(ctx context.Context) []coordinationv1.Lease {
	var all coordinationv1.LeaseList
	if err := op.client.List(ctx, &all, client.MatchingFields{"metadata.name": leaseName}); err == nil {
		return all.Items
	}
	var usual coordinationv1.Lease
	if err := op.client.Get(ctx, client.ObjectKey{Namespace: defaultOperatorNamespace, Name: leaseName}, &usual); err != nil {
		return nil
	}
	return []coordinationv1.Lease{usual}
}

// deploymentIn returns the operator's Deployment in the given namespace, or nil.
func (op *operatorMonitor) deploymentIn(ctx context.Context, namespace string) *appsv1.Deployment {
	var found appsv1.DeploymentList
	err := op.client.List(ctx, &found, client.InNamespace(namespace), client.MatchingLabels{
		objects.LabelName: objects.AppName, objects.LabelComponent: "manager",
	})
	if err != nil || len(found.Items) != 1 {
		return nil
	}
	return &found.Items[0]
}

// reload rereads the lease and the Deployment.
func (op *operatorMonitor) reload(ctx context.Context) {
	lease := &coordinationv1.Lease{}
	if err := op.client.Get(ctx, client.ObjectKeyFromObject(op.lease), lease); err != nil {
		op.lease, op.deployment = nil, nil
		return
	}
	if !renewedAt(op.lease).Equal(renewedAt(lease)) {
		op.renewed = op.clock()
	}
	op.lease, op.deployment = lease, op.deploymentIn(ctx, lease.Namespace)
}

func renewedAt(l *coordinationv1.Lease) time.Time {
	return ptr.Deref(l.Spec.RenewTime, metav1.MicroTime{}).Time
}

// unresponsiveFor returns the time since the last lease renewal, or 0 if that is within leaseTimeout.
func (op *operatorMonitor) unresponsiveFor() time.Duration {
	if since := op.clock().Sub(op.renewed); since > leaseTimeout {
		return since
	}
	return 0
}

// scaledDown reports whether the operator's Deployment is scaled to zero.
func (op *operatorMonitor) scaledDown() bool {
	return op.deployment != nil && ptr.Deref(op.deployment.Spec.Replicas, 1) == 0
}

// checkHealth sets o.Stale and o.Remedy if no operator is reconciling kvc.
func (op *operatorMonitor) checkHealth(ctx context.Context, kvc *v1alpha1.KVCluster, o *target.Observation) {
	op.mu.Lock()
	defer op.mu.Unlock()
	op.refresh(ctx)
	unseen := op.unreconciledFor(kvc)
	switch {
	case op.lease != nil && op.unresponsiveFor() > 0:
		o.Stale = fmt.Sprintf("the operator has not responded for %s", formatDuration(op.unresponsiveFor()))
		o.Remedy = "check " + op.describe()
		if op.scaledDown() {
			o.Remedy = fmt.Sprintf("%s is scaled to 0: kubectl -n %s scale deployment/%[3]s --replicas=2",
				op.describe(), op.deployment.Namespace, op.deployment.Name)
		}
	case op.lease != nil && op.isExcludedBy(op.deployment):
		o.Stale = fmt.Sprintf("the operator does not watch namespace %s", kvc.Namespace)
		o.Remedy = fmt.Sprintf("add the namespace to --namespaces of %s (Helm value namespaces)", op.describe())
	case unseen > 0:
		o.Stale = fmt.Sprintf("the operator has not reconciled the spec since it was changed %s ago", formatDuration(unseen))
		o.Remedy = "check that it is running: kubectl get pods -A -l app.kubernetes.io/name=ringkv,app.kubernetes.io/component=manager"
		if op.lease != nil {
			o.Remedy = fmt.Sprintf("the operator is running: check the log of %s, and that it watches namespace %s", op.describe(), kvc.Namespace)
		}
	}
}

// describe names the operator's Deployment for use in messages.
func (op *operatorMonitor) describe() string {
	if op.deployment == nil {
		return "its deployment in namespace " + op.lease.Namespace
	}
	return fmt.Sprintf("deployment %s in namespace %s", op.deployment.Name, op.deployment.Namespace)
}

// isExcludedBy reports whether d restricts the operator to a list of namespaces that omits op.namespace.
func (op *operatorMonitor) isExcludedBy(d *appsv1.Deployment) bool {
	if d == nil {
		return false
	}
	for _, c := range d.Spec.Template.Spec.Containers {
		for _, arg := range c.Args {
			if list, ok := strings.CutPrefix(arg, "--namespaces="); ok && list != "" {
				return !slices.Contains(strings.Split(list, ","), op.namespace)
			}
		}
	}
	return false
}

// reconcileTimeout is how long the operator may take to notice a spec change.
const reconcileTimeout = 30 * time.Second

// unreconciledFor returns how long a spec change has gone unobserved by the operator, or 0 if it has been observed or
// is within reconcileTimeout.
func (op *operatorMonitor) unreconciledFor(kvc *v1alpha1.KVCluster) time.Duration {
	if kvc.Status.ObservedGeneration == kvc.Generation {
		op.reconciled = op.clock()
		return 0
	}
	// Removing a field does not update the times in managedFields, so they can be older than the change.
	changed := kvc.CreationTimestamp.Time
	if op.reconciled.After(changed) {
		changed = op.reconciled
	}
	for _, f := range kvc.ManagedFields {
		if f.Time != nil && f.Subresource != "status" && f.Time.After(changed) {
			changed = f.Time.Time
		}
	}
	if since := op.clock().Sub(changed); since > reconcileTimeout {
		return since
	}
	return 0
}

// formatDuration formats d in a single coarse unit, such as "90 seconds" or "3 hours".
func formatDuration(d time.Duration) string {
	switch {
	case d < 2*time.Minute:
		return fmt.Sprintf("%d seconds", int(d.Seconds()))
	case d < 2*time.Hour:
		return fmt.Sprintf("%d minutes", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d hours", int(d.Hours()))
	}
	return fmt.Sprintf("%d days", int(d.Hours()/24))
}
