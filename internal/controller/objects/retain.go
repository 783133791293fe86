package objects

import (
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// AnnotationClusterUID names the KVCluster that last wrote an object which outlives it.
const AnnotationClusterUID = "ringkv.dev/cluster-uid"

// AnnotationConfirmRecovery on a KVCluster holds coordinator.Spec.ConfirmedRecovery.
const AnnotationConfirmRecovery = "ringkv.dev/confirm-recovery"

// AnnotationReplaceVolume set to "true" on a pod requests an empty volume. The operator first waits for proof that all other replicas
// are in sync. The annotation disappears with the pod.
const AnnotationReplaceVolume = "ringkv.dev/replace-volume"

// FinalizerHoldsData on the claim of a member keeps its volume until the data is safe. The admission policy rejects deleting such a claim.
const FinalizerHoldsData = "ringkv.dev/holds-data"

// AnnotationInUse is "true" on the record of a KVCluster that exists. The admission policy rejects deleting such a record.
const AnnotationInUse = "ringkv.dev/in-use"

// AnnotationAllowDeletion set to "true" on a claim or a record exempts it from the admission policy. The operator still
// rescues the data.
const AnnotationAllowDeletion = "ringkv.dev/allow-deletion"

// AnnotationDeleteBackup set to "true" on a KVBackup makes its deletion delete the backup even if it is one of the last.
const AnnotationDeleteBackup = "ringkv.dev/delete-backup"

// NoPrune returns the annotations that keep Argo CD from deleting an ownerless object. With label-based tracking, it
// treats every object with LabelInstance as part of the Application of that name.
func NoPrune() map[string]string {
	return map[string]string{
		"argocd.argoproj.io/sync-options":    "Prune=false,Delete=false",
		"argocd.argoproj.io/compare-options": "IgnoreExtraneous",
	}
}

// RecordAnnotations returns the annotations of the cluster record.
func RecordAnnotations(c *v1alpha1.KVCluster) map[string]string {
	annotations := map[string]string{AnnotationClusterUID: string(c.UID), AnnotationInUse: "true"}
	maps.Copy(annotations, NoPrune())
	return annotations
}

// RecordOwner returns an owner reference to the cluster record.
func RecordOwner(record metav1.Object) metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: "v1", Kind: "ConfigMap", Name: record.GetName(), UID: record.GetUID()}
}

// RetainedPasswordName returns the name of the Secret that keeps the generated password for as long as the volumes
// exist.
func RetainedPasswordName(cluster string) string { return cluster + "-retained-password" }

// RetainedPassword returns the Secret for the retained password. The caller sets its name. It is deleted with the
// cluster record.
func RetainedPassword(c *v1alpha1.KVCluster, record metav1.Object, data map[string][]byte) *corev1.Secret {
	owner := RecordOwner(record)
	owner.Controller = ptr.To(true)
	secret := Secret(c, corev1.SecretTypeOpaque, data)
	secret.OwnerReferences = []metav1.OwnerReference{owner}
	return secret
}
