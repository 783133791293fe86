package controller

import (
	"context"
	"fmt"
	"regexp"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func (e *testEnv) claim(ctx context.Context, ordinal int) *corev1.PersistentVolumeClaim {
	e.t.Helper()
	claim := &corev1.PersistentVolumeClaim{}
	e.Expect(api.Get(ctx, e.key(objects.ClaimName("demo", ordinal)), claim)).To(Succeed())
	return claim
}

// createVolumes creates the PersistentVolumes of the bound claims, which fakeKube otherwise does without.
func (e *testEnv) createVolumes(ctx context.Context) {
	e.t.Helper()
	for n := range e.claims(ctx) {
		claim := e.claim(ctx, n)
		e.Expect(api.Create(ctx, &corev1.PersistentVolume{
			ObjectMeta: metav1.ObjectMeta{Name: claim.Spec.VolumeName},
			Spec: corev1.PersistentVolumeSpec{
				Capacity: claim.Spec.Resources.Requests, AccessModes: claim.Spec.AccessModes,
				ClaimRef:               &corev1.ObjectReference{Namespace: e.ns, Name: claim.Name, UID: claim.UID},
				PersistentVolumeSource: corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/data"}},
			},
		})).To(Succeed())
	}
}

func (e *testEnv) deleteAll(ctx context.Context, kind client.Object) {
	e.t.Helper()
	e.Expect(api.DeleteAllOf(ctx, kind, client.InNamespace(e.ns))).To(Succeed())
}

// waitRescued waits until no claim is being deleted, and the cluster has converged.
func (e *testEnv) waitRescued(ctx context.Context) *v1alpha1.KVCluster {
	e.t.Helper()
	e.Eventually(func(g Gomega) {
		var claims corev1.PersistentVolumeClaimList
		g.Expect(api.List(ctx, &claims, client.InNamespace(e.ns))).To(Succeed())
		g.Expect(claims.Items).To(HaveLen(int(e.get(ctx).Spec.Nodes)))
		for _, claim := range claims.Items {
			g.Expect(claim.DeletionTimestamp).To(BeNil())
			g.Expect(claim.Finalizers).To(ContainElement(objects.FinalizerHoldsData))
		}
	}).Should(Succeed())
	return e.waitConverged(ctx)
}

func (e *testEnv) nodeIDs(ctx context.Context) (ids []cluster.NodeID) {
	for n := range int(e.get(ctx).Spec.Nodes) {
		ids = append(ids, e.kube.data.NodeID(objects.PodName("demo", n)))
	}
	return ids
}

func TestDeletedClaims(t *testing.T) {
	t.Parallel()
	for _, replicas := range []int{2, 3} {
		t.Run(fmt.Sprintf("with %d replicas are replaced before the cluster stops", replicas), func(t *testing.T) {
			ctx, e := newTestEnv(t)
			e.create(ctx, fmt.Sprintf(`{replicationFactor: %d}`, replicas))
			e.waitRescued(ctx)
			e.kube.data.Write(100, 100)
			e.kube.data.ExpectReplacement("demo-0", "demo-1", "demo-2")
			old := e.nodeIDs(ctx)
			e.stallRepairs.Store(true)
			e.stopOperator()
			e.deleteAll(ctx, &corev1.PersistentVolumeClaim{})
			e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Stopped = true })
			e.startOperator()
			e.Expect(e.waitCondition(ctx, v1alpha1.ConditionDegraded, "True ClaimsDeleted")).To(ContainSubstring("data-demo-2"))
			e.Eventually(e.events.allWarnings).Should(ContainElement(HavePrefix("ClaimsDeleted")))
			e.Expect(e.waitCondition(ctx, v1alpha1.ConditionProgressing, "True Stopping")).To(ContainSubstring("must be rescued first"))
			e.stallRepairs.Store(false)
			e.waitCondition(ctx, v1alpha1.ConditionReady, "True Stopped")
			e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Stopped = false })
			e.waitRescued(ctx)
			e.Expect(e.nodeIDs(ctx)).NotTo(ContainElement(BeElementOf(old)))
		})
	}

	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprintf("with the only replicas of %d nodes are bound to their volumes again", nodes), func(t *testing.T) {
			ctx, e := newTestEnv(t)
			e.create(ctx, fmt.Sprintf(`{nodes: %d, replicationFactor: 1}`, nodes))
			e.waitRescued(ctx)
			e.createVolumes(ctx)
			old := e.nodeIDs(ctx)
			e.deleteAll(ctx, &corev1.PersistentVolumeClaim{})
			e.waitRescued(ctx)
			e.Expect(e.nodeIDs(ctx)).To(Equal(old))
		})
	}

	t.Run("wait for the command in the message if the operator may not change their volumes", func(t *testing.T) {
		ctx, e := newTestEnv(t)
		e.noVolumes.Store(true)
		e.create(ctx, `{nodes: 1, replicationFactor: 1}`)
		e.waitRescued(ctx)
		e.createVolumes(ctx)
		old := e.nodeIDs(ctx)
		e.deleteAll(ctx, &corev1.PersistentVolumeClaim{})
		message := e.waitCondition(ctx, v1alpha1.ConditionDegraded, "True ClaimsDeleted")
		command := regexp.MustCompile(`kubectl patch pv (\S+) --type json -p '(.*)'$`).FindStringSubmatch(message)
		e.Expect(command).NotTo(BeNil(), message)
		volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: command[1]}}
		e.Expect(api.Patch(ctx, volume, client.RawPatch(types.JSONPatchType, []byte(command[2])))).To(Succeed())
		e.waitRescued(ctx)
		e.Expect(e.nodeIDs(ctx)).To(Equal(old))
	})

	for _, exempt := range []string{"false", "true"} {
		t.Run("keep their data if all pods are deleted too, with allow-deletion="+exempt, func(t *testing.T) {
			ctx, e := newTestEnv(t)
			e.create(ctx, "")
			e.waitRescued(ctx)
			e.createVolumes(ctx)
			old := e.nodeIDs(ctx)
			for n := range old {
				e.annotate(ctx, e.claim(ctx, n), objects.AnnotationAllowDeletion, exempt)
			}
			e.stopOperator()
			e.deleteAll(ctx, &corev1.PersistentVolumeClaim{})
			e.deleteAll(ctx, &corev1.Pod{})
			e.Eventually(func() map[string]types.UID { return e.pods(ctx) }).Should(BeEmpty())
			e.startOperator()
			e.waitCondition(ctx, v1alpha1.ConditionDegraded, "True ClaimsDeleted")
			e.clockOffset.Add(int64(podGrace))
			e.waitRescued(ctx)
			e.Expect(e.nodeIDs(ctx)).To(Equal(old))
		})
	}

	t.Run("are held while the cluster is stopped, and keep their volumes if it is deleted", func(t *testing.T) {
		ctx, e := newTestEnv(t)
		e.create(ctx, `{nodes: 1, replicationFactor: 1}`)
		id := e.waitRescued(ctx).Status.ClusterID
		e.createVolumes(ctx)
		e.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Stopped = true })
		e.waitCondition(ctx, v1alpha1.ConditionReady, "True Stopped")
		e.deleteAll(ctx, &corev1.PersistentVolumeClaim{})
		e.Expect(e.waitCondition(ctx, v1alpha1.ConditionDegraded, "True ClaimsDeleted")).To(ContainSubstring("Set spec.stopped to false"))
		e.waitCondition(ctx, v1alpha1.ConditionReady, "False ClaimsDeleted")
		deleted := e.claim(ctx, 0).DeletionTimestamp
		e.Eventually(func() bool { return metav1.Now().Rfc3339Copy().After(deleted.Time) }).Should(BeTrue())
		e.Expect(api.Delete(ctx, e.get(ctx))).To(Succeed())
		e.waitDeleted(ctx)
		e.Expect(e.events.allWarnings()).To(ContainElement(HavePrefix("VolumeKept")))
		e.collectGarbage(ctx)
		e.create(ctx, `{nodes: 1, replicationFactor: 1, access: {}}`)
		e.Expect(e.waitRescued(ctx).Status.ClusterID).To(Equal(id))
	})

	t.Run("go if the KVCluster has gone without its finalizer", func(t *testing.T) {
		ctx, e := newTestEnv(t)
		e.allowDataLoss = true
		e.create(ctx, `{nodes: 2, replicationFactor: 1}`)
		e.waitRescued(ctx)
		e.stopOperator()
		e.Expect(api.Patch(ctx, e.get(ctx), client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`)))).To(Succeed())
		e.Expect(api.Delete(ctx, e.get(ctx))).To(Succeed())
		e.startOperator()
		e.Eventually(func() []string { return e.claim(ctx, 1).Finalizers }).ShouldNot(ContainElement(objects.FinalizerHoldsData))
	})
}
