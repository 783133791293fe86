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

	"github.com/ringkv/ringkv/api/v1alpha1"
)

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
func (s *Fixture) Cluster() *Cluster { return s.cluster }

// SetCluster sets the KVCluster for subsequent scenarios. Its load must be running.
func (s *Fixture) SetCluster(kv *Cluster) { s.cluster = kv }

// MarkDirty makes the next scenario start with a new KVCluster.
func (s *Fixture) MarkDirty() { s.dirty = true }

// Ready returns a converged KVCluster under load, with 3 nodes, replication factor 3 and a running operator. It reuses
// the current cluster unless it is dirty.
func (s *Fixture) Ready(ctx context.Context) *Cluster {
	if s.cluster != nil && !s.dirty {
		s.env.Uncordon(ctx)
		s.env.ensureOperator(ctx)
		return s.cluster
	}
	kv := s.Recreate(ctx, 0)
	kv.StartLoad(ctx)
	s.dirty = false
	return kv
}

// Recreate returns a new, converged KVCluster without load, created by Cluster.Apply. It is not reused by later
// scenarios.
func (s *Fixture) Recreate(ctx context.Context, partitions int32, edits ...func(*v1alpha1.KVClusterSpec)) *Cluster {
	s.Reset(ctx)
	kv := NewCluster(s.env, "demo")
	kv.Apply(ctx, partitions, edits...)
	s.SetCluster(kv)
	s.MarkDirty()
	kv.WaitRebalanced(ctx, Rebalanced)
	return kv
}

// Reset ensures that the operator is running and the namespace is empty.
func (s *Fixture) Reset(ctx context.Context) {
	s.env.Uncordon(ctx)
	s.env.ensureOperator(ctx)
	s.Clear(ctx)
	s.env.EnsureNamespace(ctx)
}

// Clear deletes the suite's namespace, including all KVClusters and their objects.
func (s *Fixture) Clear(ctx context.Context) {
	s.cluster, s.dirty = nil, false
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: Namespace}}
	if apierrors.IsNotFound(s.env.Client.Get(ctx, client.ObjectKeyFromObject(namespace), namespace)) {
		return
	}
	s.env.deleteClusters(ctx)
	s.env.releaseBackups(ctx)
	gomega.Expect(client.IgnoreNotFound(s.env.Client.Delete(ctx, namespace))).To(gomega.Succeed())
	Within(ctx, Deleted, func(g gomega.Gomega) {
		err := s.env.Client.Get(ctx, client.ObjectKeyFromObject(namespace), namespace)
		g.Expect(apierrors.IsNotFound(err)).To(gomega.BeTrue(), "namespace %s: %v", Namespace, err)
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
	if !e.OperatorInstalled(ctx) {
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

// Uncordon makes every worker schedulable.
func (e *Environment) Uncordon(ctx context.Context) {
	workers, err := e.Workers(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	for _, w := range workers {
		_, err := e.Kubectl(ctx, "uncordon", w)
		gomega.Expect(err).NotTo(gomega.HaveOccurred())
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
		if _, err := e.OnNode(ctx, n.Name, "ctr", "--namespace", "k8s.io", "images", "tag", "--force", fullName(e.Image), fullName(image)); err != nil {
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
