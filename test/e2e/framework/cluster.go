package framework

import (
	"context"
	"fmt"
	"strconv"

	"github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// Cluster is the KVCluster under test.
type Cluster struct {
	env  *Environment
	Name string
	// Load is the load running against the cluster; nil before StartLoad.
	Load  *Load
	ports peerPorts
}

// NewCluster returns a handle for the named KVCluster. Call Apply to create it.
func NewCluster(env *Environment, name string) *Cluster { return &Cluster{env: env, Name: name} }

// Key returns the cluster's namespace and name.
func (kc *Cluster) Key() client.ObjectKey {
	return client.ObjectKey{Namespace: Namespace, Name: kc.Name}
}

// Apply creates the KVCluster with 3 nodes, replication factor 3 and otherwise default settings, modified by edits. If
// partitions is 0, the default is used. Pods do not warm up, which saves time and makes the nodes cope with stale DNS answers. The
// cluster is open, because most scenarios' clients do not log in.
func (kc *Cluster) Apply(ctx context.Context, partitions int32, edits ...func(*v1alpha1.KVClusterSpec)) {
	c := &v1alpha1.KVCluster{
		ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: kc.Name},
		Spec: v1alpha1.KVClusterSpec{
			Nodes: 3, ReplicationFactor: 3, Partitions: partitions, MinReadySeconds: new(int32(0)),
			Access:  &v1alpha1.AccessSpec{Mode: v1alpha1.AccessOpen},
			Storage: v1alpha1.StorageSpec{Size: resource.MustParse("1Gi")},
			Resources: corev1.ResourceRequirements{
				Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("200m"), corev1.ResourceMemory: resource.MustParse("64Mi")},
				Limits:   corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("512Mi")},
			},
		},
	}
	for _, edit := range edits {
		edit(&c.Spec)
	}
	gomega.Expect(kc.env.Client.Create(ctx, c)).To(gomega.Succeed(), "create KVCluster %s", kc.Name)
}

// ApplySmallest creates a KVCluster whose spec has only the two given fields.
func (kc *Cluster) ApplySmallest(ctx context.Context, nodes, replicationFactor int64) {
	c := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"nodes": nodes, "replicationFactor": replicationFactor}}}
	c.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("KVCluster"))
	c.SetNamespace(Namespace)
	c.SetName(kc.Name)
	gomega.Expect(kc.env.Client.Create(ctx, c)).To(gomega.Succeed(), "create KVCluster %s", kc.Name)
}

// Get reads the KVCluster.
func (kc *Cluster) Get(ctx context.Context) (*v1alpha1.KVCluster, error) {
	c := &v1alpha1.KVCluster{}
	return c, kc.env.Client.Get(ctx, kc.Key(), c)
}

// MustGet is like Get, but fails the spec on error.
func (kc *Cluster) MustGet(ctx context.Context) *v1alpha1.KVCluster {
	c, err := kc.Get(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return c
}

// UpdateSpec patches the spec and returns the API server's error, if any.
func (kc *Cluster) UpdateSpec(ctx context.Context, edit func(*v1alpha1.KVClusterSpec)) error {
	c, err := kc.Get(ctx)
	if err != nil {
		return err
	}
	patch := client.MergeFrom(c.DeepCopy())
	edit(&c.Spec)
	return kc.env.Client.Patch(ctx, c, patch)
}

// Scale runs `kubectl scale` and returns its output.
func (kc *Cluster) Scale(ctx context.Context, nodes int) (string, error) {
	return kc.env.Kubectl(ctx, "--namespace", Namespace, "scale", "kvcluster/"+kc.Name, "--replicas="+strconv.Itoa(nodes))
}

// MustScale is like Scale, but fails the spec on error.
func (kc *Cluster) MustScale(ctx context.Context, nodes int) {
	Step("kubectl scale kvcluster/%s --replicas=%d", kc.Name, nodes)
	_, err := kc.Scale(ctx, nodes)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
}

// WaitAvailable waits for the Available condition.
func (kc *Cluster) WaitAvailable(ctx context.Context, b Budget) {
	Within(ctx, b, func(g gomega.Gomega) {
		c, err := kc.Get(ctx)
		g.Expect(err).NotTo(gomega.HaveOccurred())
		expectCondition(g, c, v1alpha1.ConditionAvailable, metav1.ConditionTrue)
	})
}

// WaitRebalanced waits until the conditions of the current generation, the members, the StatefulSet and its pods all
// match the spec.
func (kc *Cluster) WaitRebalanced(ctx context.Context, b Budget) {
	Within(ctx, b, func(g gomega.Gomega) {
		c, err := kc.Get(ctx)
		g.Expect(err).NotTo(gomega.HaveOccurred())
		g.Expect(c.Status.ObservedGeneration).To(gomega.Equal(c.Generation), "observed generation")
		expectCondition(g, c, v1alpha1.ConditionAvailable, metav1.ConditionTrue)
		expectCondition(g, c, v1alpha1.ConditionRebalanced, metav1.ConditionTrue)
		expectCondition(g, c, v1alpha1.ConditionProgressing, metav1.ConditionFalse)
		expectCondition(g, c, v1alpha1.ConditionDegraded, metav1.ConditionFalse)
		g.Expect(c.Status.ReplicationFactor).To(gomega.Equal(c.Spec.ReplicationFactor), "replication factor in effect")
		g.Expect(c.Status.ReadyNodes).To(gomega.Equal(c.Spec.DesiredNodes()), "ready nodes")
		g.Expect(c.Status.Nodes).To(gomega.Equal(c.Spec.DesiredNodes()), "nodes")
		g.Expect(c.Status.Members).To(gomega.HaveLen(int(c.Spec.DesiredNodes())), "members")
		for _, m := range c.Status.Members {
			g.Expect(m.State).To(gomega.Equal(v1alpha1.MemberActive), "state of %s", m.Name)
		}

		sts, err := kc.StatefulSet(ctx)
		g.Expect(err).NotTo(gomega.HaveOccurred())
		g.Expect(*sts.Spec.Replicas).To(gomega.Equal(c.Spec.DesiredNodes()), "replicas of the StatefulSet")
		pods, err := kc.Pods(ctx)
		g.Expect(err).NotTo(gomega.HaveOccurred())
		g.Expect(pods).To(gomega.HaveLen(int(c.Spec.DesiredNodes())), "pods")
		for _, p := range pods {
			g.Expect(p.DeletionTimestamp).To(gomega.BeNil(), "%s is terminating", p.Name)
		}
	})
}

// WaitReason waits until a condition is True with the given reason, and returns its message.
func (kc *Cluster) WaitReason(ctx context.Context, b Budget, kind, reason string) (message string) {
	Within(ctx, b, func(g gomega.Gomega) {
		c := kc.MustGet(ctx)
		expectCondition(g, c, kind, metav1.ConditionTrue)
		condition := meta.FindStatusCondition(c.Status.Conditions, kind)
		g.Expect(condition.Reason).To(gomega.Equal(reason), condition.Message)
		message = condition.Message
	})
	return message
}

func expectCondition(g gomega.Gomega, c *v1alpha1.KVCluster, kind string, status metav1.ConditionStatus) {
	condition := meta.FindStatusCondition(c.Status.Conditions, kind)
	g.Expect(condition).NotTo(gomega.BeNil(), "condition %s of %s", kind, c.Name)
	g.Expect(condition.Status).To(gomega.Equal(status), "condition %s of %s: %s: %s", kind, c.Name, condition.Reason, condition.Message)
}

// StatefulSet reads the StatefulSet of the KVCluster.
func (kc *Cluster) StatefulSet(ctx context.Context) (*appsv1.StatefulSet, error) {
	s := &appsv1.StatefulSet{}
	return s, kc.env.Client.Get(ctx, kc.Key(), s)
}

// labels returns the selector for all objects of the KVCluster.
func (kc *Cluster) labels() client.MatchingLabels {
	return client.MatchingLabels{
		"app.kubernetes.io/name": "ringkv", "app.kubernetes.io/instance": kc.Name, "app.kubernetes.io/component": "node",
	}
}

// Pods returns the node pods, including terminating ones.
func (kc *Cluster) Pods(ctx context.Context) ([]corev1.Pod, error) {
	var list corev1.PodList
	err := kc.env.Client.List(ctx, &list, client.InNamespace(Namespace), kc.labels())
	return list.Items, err
}

// Pod reads one pod.
func (kc *Cluster) Pod(ctx context.Context, name string) (*corev1.Pod, error) {
	p := &corev1.Pod{}
	return p, kc.env.Client.Get(ctx, client.ObjectKey{Namespace: Namespace, Name: name}, p)
}

// PodName returns the name of the pod with the given ordinal.
func (kc *Cluster) PodName(ordinal int) string { return fmt.Sprintf("%s-%d", kc.Name, ordinal) }

// Claims returns the nodes' volume claims, keyed by pod name.
func (kc *Cluster) Claims(ctx context.Context) (map[string]*corev1.PersistentVolumeClaim, error) {
	var list corev1.PersistentVolumeClaimList
	if err := kc.env.Client.List(ctx, &list, client.InNamespace(Namespace), kc.labels()); err != nil {
		return nil, err
	}
	claims := map[string]*corev1.PersistentVolumeClaim{}
	for i := range list.Items {
		claims[list.Items[i].Name[len("data-"):]] = &list.Items[i]
	}
	return claims, nil
}

// Delete deletes the KVCluster, if it exists, and waits until it and its pods are gone.
func (kc *Cluster) Delete(ctx context.Context, options ...client.DeleteOption) {
	c := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: kc.Name}}
	gomega.Expect(client.IgnoreNotFound(kc.env.Client.Delete(ctx, c, options...))).To(gomega.Succeed())
	Within(ctx, Deleted, func(g gomega.Gomega) {
		_, err := kc.Get(ctx)
		g.Expect(apierrors.IsNotFound(err)).To(gomega.BeTrue(), "KVCluster %s: %v", kc.Name, err)
		pods, err := kc.Pods(ctx)
		g.Expect(err).NotTo(gomega.HaveOccurred())
		g.Expect(pods).To(gomega.BeEmpty(), "pods")
	})
}
