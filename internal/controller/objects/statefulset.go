package objects

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	appsv1ac "k8s.io/client-go/applyconfigurations/apps/v1"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"
	metav1ac "k8s.io/client-go/applyconfigurations/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// AnnotationRestartedAt is the annotation that kubectl rollout restart sets on the pod template.
const AnnotationRestartedAt = "kubectl.kubernetes.io/restartedAt"

// StatefulSetInput holds the inputs to StatefulSet other than the KVCluster.
type StatefulSetInput struct {
	// Replicas follows the cluster's membership and may differ from spec.nodes: it is raised before nodes join and
	// lowered after they have left.
	Replicas int32
	// Image is spec.image, or the image that the operator chose when the cluster was created.
	Image string
	// TLS is spec.tls, or the pods' current settings while its Secret is unusable. Nil disables TLS.
	TLS *v1alpha1.TLSSpec
	// Security holds the authentication settings, or nil for none.
	Security *Security
	// Backup and Restore are the mounts for the backup location and for the initial restore. Pods keep the restore
	// mounts until their template changes for another reason.
	Backup, Restore BackupMounts
	// VolumeSize and VolumeClass go into the immutable claim template, so they are the values of spec.storage when the
	// StatefulSet was created. A nil class selects the default.
	VolumeSize  resource.Quantity
	VolumeClass *string
	// AssignedIDs is true if the platform assigns the user and group IDs of pods, as OpenShift does.
	AssignedIDs bool
	// RestartedAt is the value of AnnotationRestartedAt, or empty to leave it to kubectl. spec.podAnnotations takes precedence.
	RestartedAt string
	// Live is the existing StatefulSet, or nil.
	Live *appsv1.StatefulSet
}

// StatefulSet returns the StatefulSet that runs the nodes.
//
// Pods start in parallel, since none waits for another. Only the operator replaces them (OnDelete), after checking the
// partitions. The StatefulSet never deletes volumes (Retain, regardless of the KVCluster's policy): anyone might scale
// or delete it, and only the operator has proof that a volume is empty.
func StatefulSet(c *v1alpha1.KVCluster, in StatefulSetInput) *appsv1ac.StatefulSetApplyConfiguration {
	pod := template(c, in)
	if _, set := pod.Annotations[AnnotationRestartedAt]; !set && in.RestartedAt != "" {
		pod.WithAnnotations(map[string]string{AnnotationRestartedAt: in.RestartedAt})
	}
	return appsv1ac.StatefulSet(StatefulSetName(c.Name), c.Namespace).
		WithLabels(Labels(c)).
		WithOwnerReferences(Owner(c)).
		WithSpec(appsv1ac.StatefulSetSpec().
			WithReplicas(in.Replicas).
			WithServiceName(HeadlessName(c.Name)).
			WithPodManagementPolicy(appsv1.ParallelPodManagement).
			WithUpdateStrategy(appsv1ac.StatefulSetUpdateStrategy().WithType(appsv1.OnDeleteStatefulSetStrategyType)).
			WithPersistentVolumeClaimRetentionPolicy(appsv1ac.StatefulSetPersistentVolumeClaimRetentionPolicy().
				WithWhenScaled(appsv1.RetainPersistentVolumeClaimRetentionPolicyType).
				WithWhenDeleted(appsv1.RetainPersistentVolumeClaimRetentionPolicyType)).
			WithSelector(metav1ac.LabelSelector().WithMatchLabels(SelectorLabels(c.Name))).
			WithTemplate(pod).
			WithVolumeClaimTemplates(volumeClaim(c, in)))
}

func volumeClaim(c *v1alpha1.KVCluster, in StatefulSetInput) *corev1ac.PersistentVolumeClaimApplyConfiguration {
	spec := corev1ac.PersistentVolumeClaimSpec().
		WithAccessModes(corev1.ReadWriteOnce).
		WithResources(corev1ac.VolumeResourceRequirements().
			WithRequests(corev1.ResourceList{corev1.ResourceStorage: in.VolumeSize}))
	if in.VolumeClass != nil {
		spec.WithStorageClassName(*in.VolumeClass)
	}
	// Some provisioners read a claim's metadata when it is created, so the template has the metadata as of its own creation.
	var metadata metav1.ObjectMeta
	if in.Live != nil && len(in.Live.Spec.VolumeClaimTemplates) > 0 {
		metadata = in.Live.Spec.VolumeClaimTemplates[0].ObjectMeta
	} else {
		SetCustomMetadata(&metadata, c.Spec.Storage.ClaimMetadata)
	}
	claim := &corev1ac.PersistentVolumeClaimApplyConfiguration{}
	return claim.WithName(volumeName).WithLabels(metadata.Labels).WithLabels(SelectorLabels(c.Name)).
		WithAnnotations(metadata.Annotations).WithSpec(spec)
}
