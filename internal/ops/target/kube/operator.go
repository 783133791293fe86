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
	// leaseName is what the managers elect their leader by; see cmd/manager.
	leaseName = "ringkv-operator.ringkv.dev"
	// usualNamespace is where the manuals install the operator: the only place to look
	// for those who may not list the leases of all namespaces.
	usualNamespace = "ringkv-system"

	// leasePatience is how long a lease may stay as it is. The leader renews it every
	// two seconds; when it dies another manager takes over after 15.
	leasePatience = 20 * time.Second
	// renewalWithin is how long a lease that looks old is watched before that is
	// believed: the clocks of this machine and the manager's may differ.
	renewalWithin = 5 * time.Second
	// lookEvery is how long what is known of the operator counts.
	lookEvery = 5 * time.Second
)

// operator is what can be told from here about the operator that looks after a namespace.
// Users may lack the rights to see its lease or its Deployment: then it is less, and never
// an error.
type operator struct {
	client    client.Client
	namespace string
	clock     func() time.Time
	pause     func() // between two looks at a lease that seems to be old

	mu         sync.Mutex // guards all below
	looked     time.Time
	lease      *coordinationv1.Lease // nil if none can be seen
	renewed    time.Time             // when the lease was last seen to change, by the clock here
	deployment *appsv1.Deployment    // nil if it cannot be seen
}

func newOperator(c client.Client, namespace string) *operator {
	return &operator{client: c, namespace: namespace, clock: time.Now, pause: func() { time.Sleep(renewalWithin / 10) }}
}

// look brings what is known up to date.
func (op *operator) look(ctx context.Context) {
	if now := op.clock(); !op.looked.IsZero() && now.Sub(op.looked) < lookEvery {
		return
	}
	if op.lease != nil {
		op.renew(ctx)
	}
	if op.lease == nil {
		op.find(ctx)
		for until := op.clock().Add(renewalWithin); op.lease != nil && op.silent() > 0 && !op.scaledDown() && op.clock().Before(until) && ctx.Err() == nil; {
			op.pause()
			op.renew(ctx)
		}
	}
	op.looked = op.clock()
}

// find chooses the operator of the namespace, if there are several: the one that was there
// last and does not leave it out.
func (op *operator) find(ctx context.Context) {
	leases := op.leases(ctx)
	slices.SortFunc(leases, func(a, b coordinationv1.Lease) int { return renewedAt(&b).Compare(renewedAt(&a)) })
	for i := range leases {
		if d := op.deploymentIn(ctx, leases[i].Namespace); op.lease == nil || !op.leftOutBy(d) {
			op.lease, op.renewed, op.deployment = &leases[i], renewedAt(&leases[i]), d
			if !op.leftOutBy(d) {
				return
			}
		}
	}
}

// leases are those of all operators that may be seen.
func (op *operator) leases(ctx context.Context) []coordinationv1.Lease {
	var all coordinationv1.LeaseList
	if err := op.client.List(ctx, &all, client.MatchingFields{"metadata.name": leaseName}); err == nil {
		return all.Items
	}
	var usual coordinationv1.Lease
	if err := op.client.Get(ctx, client.ObjectKey{Namespace: usualNamespace, Name: leaseName}, &usual); err != nil {
		return nil
	}
	return []coordinationv1.Lease{usual}
}

// deploymentIn is the operator's Deployment in its namespace, or nil.
func (op *operator) deploymentIn(ctx context.Context, namespace string) *appsv1.Deployment {
	var found appsv1.DeploymentList
	err := op.client.List(ctx, &found, client.InNamespace(namespace), client.MatchingLabels{objects.LabelName: objects.AppName, objects.LabelComponent: "manager"})
	if err != nil || len(found.Items) != 1 {
		return nil
	}
	return &found.Items[0]
}

// renew reads the lease and the Deployment again.
func (op *operator) renew(ctx context.Context) {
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

// silent is for how long no manager has worked; 0 if one does.
func (op *operator) silent() time.Duration {
	if since := op.clock().Sub(op.renewed); since > leasePatience {
		return since
	}
	return 0
}

// scaledDown tells whether nobody wants the operator to run.
func (op *operator) scaledDown() bool {
	return op.deployment != nil && ptr.Deref(op.deployment.Spec.Replicas, 1) == 0
}

// judge fills in whether somebody carries out what is wished of the KVCluster.
func (op *operator) judge(ctx context.Context, kvc *v1alpha1.KVCluster, o *target.Observation) {
	op.mu.Lock()
	defer op.mu.Unlock()
	op.look(ctx)
	unseen := op.unseen(kvc)
	switch {
	case op.lease != nil && op.silent() > 0:
		o.Stale = fmt.Sprintf("the operator has not responded for %s", words(op.silent()))
		o.Remedy = "check " + op.where()
		if op.scaledDown() {
			o.Remedy = fmt.Sprintf("%s is scaled to 0: kubectl -n %s scale deployment/%[3]s --replicas=2", op.where(), op.deployment.Namespace, op.deployment.Name)
		}
	case op.lease != nil && op.leftOutBy(op.deployment):
		o.Stale = fmt.Sprintf("the operator does not watch namespace %s", kvc.Namespace)
		o.Remedy = fmt.Sprintf("add the namespace to --namespaces of %s (Helm value namespaces)", op.where())
	case unseen > 0:
		o.Stale = fmt.Sprintf("the operator has not reconciled the spec since it was changed %s ago", words(unseen))
		o.Remedy = "check that it is running: kubectl get pods -A -l app.kubernetes.io/name=ringkv,app.kubernetes.io/component=manager"
		if op.lease != nil {
			o.Remedy = fmt.Sprintf("the operator is running: check the log of %s, and that it watches namespace %s", op.where(), kvc.Namespace)
		}
	}
}

// where names the operator for people.
func (op *operator) where() string {
	if op.deployment == nil {
		return "its deployment in namespace " + op.lease.Namespace
	}
	return fmt.Sprintf("deployment %s in namespace %s", op.deployment.Name, op.deployment.Namespace)
}

// leftOutBy tells whether an operator was given namespaces, and this one is not among
// them.
func (op *operator) leftOutBy(d *appsv1.Deployment) bool {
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

// operatorPatience is how long the operator may take to notice a change of the spec.
const operatorPatience = 30 * time.Second

// unseen is for how long the operator has not looked at a spec that is not that new; 0
// if it has.
func (op *operator) unseen(kvc *v1alpha1.KVCluster) time.Duration {
	if kvc.Status.ObservedGeneration == kvc.Generation {
		return 0
	}
	changed := kvc.CreationTimestamp.Time
	for _, f := range kvc.ManagedFields {
		if f.Time != nil && f.Subresource != "status" && f.Time.After(changed) {
			changed = f.Time.Time
		}
	}
	if since := op.clock().Sub(changed); since > operatorPatience {
		return since
	}
	return 0
}

// words is a time as it is said: "90 seconds", "3 hours".
func words(d time.Duration) string {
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
