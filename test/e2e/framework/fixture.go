package framework

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// ArbitraryUID is a user ID that the image does not know, like those that OpenShift assigns.
const ArbitraryUID = 1000680000

// FirstNodePort is the external port of pod 0 of the shared KVCluster. Kubernetes allocates ports this low only if all others are taken.
const FirstNodePort = 30010

// PlatformSettings configures the shared KVCluster, so that all scenarios run with these features: the security context that
// OpenShift gives a pod, a node port per pod, and a generated certificate. The other clusters run with the defaults.
func PlatformSettings(s *v1alpha1.KVClusterSpec) {
	s.Pod.SecurityContext = &corev1.PodSecurityContext{
		RunAsNonRoot: new(true), RunAsUser: new(int64(ArbitraryUID)), RunAsGroup: new(int64(0)), FSGroup: new(int64(ArbitraryUID)),
		SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
	}
	s.ExternalAccess = &v1alpha1.ExternalAccessSpec{Type: corev1.ServiceTypeNodePort, FirstNodePort: FirstNodePort}
	s.TLS = &v1alpha1.TLSSpec{SecretName: "demo-tls", Generate: &v1alpha1.GeneratedCertificate{}, Plain: v1alpha1.PlainAllowed}
}

// Fixture manages the KVCluster shared by the scenarios. Each scenario inherits the cluster from the previous one, or
// gets a fresh cluster if that one failed.
type Fixture struct {
	env     *Environment
	cluster *Cluster
	dirty   bool
}

// NewFixture returns a fixture without a cluster.
func NewFixture(env *Environment) *Fixture { return &Fixture{env: env} }

// Cluster returns the current KVCluster, or nil.
func (f *Fixture) Cluster() *Cluster { return f.cluster }

// SetCluster sets the KVCluster for subsequent scenarios. Its load must be running.
func (f *Fixture) SetCluster(kv *Cluster) { f.cluster = kv }

// MarkDirty makes the next scenario start with a new KVCluster.
func (f *Fixture) MarkDirty() { f.dirty = true }

// Ready returns a converged KVCluster under load, with 3 nodes, replication factor 3 and a running operator. It reuses
// the current cluster unless it is dirty.
func (f *Fixture) Ready(ctx context.Context) *Cluster {
	f.env.Uncordon(ctx)
	f.env.ensureOperator(ctx)
	if f.cluster != nil && !f.dirty {
		return f.cluster
	}
	f.Clear(ctx) // the volumes and Secrets of an earlier cluster with this name may remain
	kv := f.Replace(ctx, "demo", 0, PlatformSettings)
	kv.StartLoad(ctx)
	f.dirty = false
	return kv
}

// Replace deletes all KVClusters and returns a new, converged one without load, created by Cluster.Apply. It is not reused by later
// scenarios. Its name must be new to the namespace, which keeps the volumes and Secrets of deleted clusters.
func (f *Fixture) Replace(ctx context.Context, name string, partitions int32, edits ...func(*v1alpha1.KVClusterSpec)) *Cluster {
	f.Empty(ctx)
	kv := NewCluster(f.env, name)
	kv.Apply(ctx, partitions, edits...)
	f.SetCluster(kv)
	kv.WaitRebalanced(ctx, Rebalanced)
	return kv
}

// Empty is like Prepare, and also deletes all KVClusters.
func (f *Fixture) Empty(ctx context.Context) {
	f.Prepare(ctx)
	f.MarkDirty()
	f.env.deleteWorkloads(ctx)
}

// Prepare ensures that the workers are schedulable, the operator is running and the namespace exists.
func (f *Fixture) Prepare(ctx context.Context) {
	f.env.Uncordon(ctx)
	f.env.ensureOperator(ctx)
	f.env.EnsureNamespace(ctx)
}

// Clear deletes the suite's namespace, including all KVClusters and their objects.
func (f *Fixture) Clear(ctx context.Context) {
	f.cluster, f.dirty = nil, false
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: Namespace}}
	if apierrors.IsNotFound(f.env.Client.Get(ctx, client.ObjectKeyFromObject(namespace), namespace)) {
		return
	}
	f.env.deleteWorkloads(ctx) // the namespace controller would wait for the pods' grace period before it looks again
	gomega.Expect(client.IgnoreNotFound(f.env.Client.Delete(ctx, namespace))).To(gomega.Succeed())
	Within(ctx, Deleted, func(g gomega.Gomega) {
		err := f.env.Client.Get(ctx, client.ObjectKeyFromObject(namespace), namespace)
		g.Expect(apierrors.IsNotFound(err)).To(gomega.BeTrue(), "namespace %s: %v", Namespace, err)
	})
}

// deleteWorkloads deletes all KVClusters and pods in the suite's namespace. The load stops before its Service disappears.
func (e *Environment) deleteWorkloads(ctx context.Context) {
	e.deletePods(ctx, loadLabels)
	e.deleteClusters(ctx)
	e.releaseBackups(ctx)
	e.releaseClaims(ctx)
	e.deletePods(ctx, nil)
}

// deletePods deletes the pods with the given labels and waits until they are gone.
func (e *Environment) deletePods(ctx context.Context, labels client.MatchingLabels) {
	namespace := client.InNamespace(Namespace)
	Within(ctx, Deleted, func(g gomega.Gomega) {
		g.Expect(e.Client.DeleteAllOf(ctx, &corev1.Pod{}, namespace, labels, client.GracePeriodSeconds(1))).To(gomega.Succeed())
		var pods corev1.PodList
		g.Expect(e.Client.List(ctx, &pods, namespace, labels)).To(gomega.Succeed())
		g.Expect(len(pods.Items)).To(gomega.BeZero(), "remaining pods")
	})
}

// deleteClusters deletes all KVClusters. It removes their finalizers after 30s, so that a missing or stuck operator
// cannot block the next scenario. Normal deletion has its own scenario.
func (e *Environment) deleteClusters(ctx context.Context) {
	err := e.Client.DeleteAllOf(ctx, &v1alpha1.KVCluster{}, client.InNamespace(Namespace))
	if meta.IsNoMatchError(err) {
		return // the CRD is not installed
	}
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	deadline := time.Now().Add(30 * time.Second)
	Within(ctx, Deleted, func(g gomega.Gomega) {
		var list v1alpha1.KVClusterList
		g.Expect(e.Client.List(ctx, &list, client.InNamespace(Namespace))).To(gomega.Succeed())
		for i := range list.Items {
			if c := &list.Items[i]; time.Now().After(deadline) && len(c.Finalizers) > 0 {
				patch := client.MergeFrom(c.DeepCopy())
				c.Finalizers = nil
				g.Expect(client.IgnoreNotFound(e.Client.Patch(ctx, c, patch))).To(gomega.Succeed())
			}
		}
		g.Expect(list.Items).To(gomega.BeEmpty())
	})
}

// releaseBackups removes the finalizers of KVBackups, in case the operator is stuck.
func (e *Environment) releaseBackups(ctx context.Context) {
	var list v1alpha1.KVBackupList
	if err := e.Client.List(ctx, &list, client.InNamespace(Namespace)); !meta.IsNoMatchError(err) {
		gomega.Expect(err).NotTo(gomega.HaveOccurred())
	}
	for i := range list.Items {
		patch := client.MergeFrom(list.Items[i].DeepCopy())
		list.Items[i].Finalizers = nil
		gomega.Expect(client.IgnoreNotFound(e.Client.Patch(ctx, &list.Items[i], patch))).To(gomega.Succeed())
	}
}

// releaseClaims removes the operator's finalizer from the volume claims, in case the operator is stuck.
func (e *Environment) releaseClaims(ctx context.Context) {
	Within(ctx, Deleted, func(g gomega.Gomega) {
		var list corev1.PersistentVolumeClaimList
		g.Expect(e.Client.List(ctx, &list, client.InNamespace(Namespace))).To(gomega.Succeed())
		for i := range list.Items {
			if claim := &list.Items[i]; controllerutil.RemoveFinalizer(claim, objects.FinalizerHoldsData) {
				g.Expect(client.IgnoreNotFound(e.Client.Update(ctx, claim))).To(gomega.Succeed())
			}
		}
	})
}

// EnsureNamespace creates the namespace for the KVClusters if it does not exist.
func (e *Environment) EnsureNamespace(ctx context.Context) {
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
		Name: Namespace,
		// Node pods must satisfy the strictest Pod Security profile.
		Labels: map[string]string{"pod-security.kubernetes.io/enforce": "restricted"},
	}}
	gomega.Expect(client.IgnoreAlreadyExists(e.Client.Create(ctx, ns))).To(gomega.Succeed())
}

// ensureOperator installs the operator if necessary and waits until both managers are running.
func (e *Environment) ensureOperator(ctx context.Context) {
	if _, err := e.manager(ctx); err != nil {
		_, err := e.InstallOperator(ctx, e.Image)
		gomega.Expect(err).NotTo(gomega.HaveOccurred())
	}
	d, err := e.manager(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	if d.Spec.Replicas == nil || *d.Spec.Replicas != 2 {
		e.ScaleOperator(ctx, 2)
	}
	e.WaitForOperator(ctx)
}

// Drain runs kubectl drain for the pods of ringkv that also match the given label selectors, and returns its output. Without a
// selector, kubectl refuses to drain a worker while kind's volume provisioner runs a helper pod there, which has no controller.
func (e *Environment) Drain(ctx context.Context, worker string, timeout time.Duration, selectors ...string) (string, error) {
	selector := strings.Join(append([]string{"app.kubernetes.io/name=ringkv"}, selectors...), ",")
	return e.Kubectl(ctx, "drain", worker, "--ignore-daemonsets", "--delete-emptydir-data", "--pod-selector="+selector,
		"--timeout="+timeout.String())
}

// Uncordon makes every worker schedulable.
func (e *Environment) Uncordon(ctx context.Context) {
	var nodes corev1.NodeList
	gomega.Expect(e.Client.List(ctx, &nodes)).To(gomega.Succeed())
	for i := range nodes.Items {
		if node := &nodes.Items[i]; node.Spec.Unschedulable {
			patch := client.MergeFrom(node.DeepCopy())
			node.Spec.Unschedulable = false
			gomega.Expect(e.Client.Patch(ctx, node, patch)).To(gomega.Succeed(), "uncordon %s", node.Name)
		}
	}
}

// Workers returns the names of the Kubernetes worker nodes.
func (e *Environment) Workers(ctx context.Context) ([]string, error) {
	var nodes corev1.NodeList
	if err := e.Client.List(ctx, &nodes); err != nil {
		return nil, err
	}
	var names []string
	for _, n := range nodes.Items {
		if _, controls := n.Labels["node-role.kubernetes.io/control-plane"]; !controls {
			names = append(names, n.Name)
		}
	}
	return names, nil
}

// TagImage adds a tag to the image under test on every Kubernetes node.
func (e *Environment) TagImage(ctx context.Context, image string) error {
	var nodes corev1.NodeList
	if err := e.Client.List(ctx, &nodes); err != nil {
		return err
	}
	for _, n := range nodes.Items {
		if _, err := e.OnNode(ctx, n.Name, "ctr", "--namespace", "k8s.io", "images", "tag", "--force",
			fullName(e.Image), fullName(image)); err != nil {
			return fmt.Errorf("tag on %s: %w", n.Name, err)
		}
	}
	return nil
}

// fullName returns the fully qualified image name that containerd uses.
func fullName(image string) string {
	if first, _, ok := strings.Cut(image, "/"); ok && strings.ContainsAny(first, ".:") {
		return image
	}
	return "docker.io/" + image
}
