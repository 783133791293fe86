package kvcluster

import (
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// annotationLeft marks the claim of a departed node with the proof that it is empty. It is set before the StatefulSet
// is scaled down, so that after a crash the operator still knows which volumes may be deleted and which are kept for
// another reason. It is removed if the node is needed again.
const annotationLeft = "ringkv.dev/left"

// claimAction is the action to take for one volume claim.
type claimAction string

const (
	claimKeep   claimAction = ""
	claimMark   claimAction = "mark"   // proven empty: set annotationLeft
	claimUnmark claimAction = "unmark" // in use again: remove annotationLeft
	claimDelete claimAction = "delete"
)

// claimState is the input to decideClaim.
type claimState struct {
	ordinal  int
	replicas int // of the StatefulSet after this pass
	live     int // current replicas of the StatefulSet
	marked   bool
	podGone  bool
	member   bool       // the ordinal is a member of the map
	leaves   *departure // the proof, if there is one in this pass
	policy   v1alpha1.RetentionPolicy
}

// decideClaim chooses the action for a claim. The first matching row applies:
//
//	a member or below replicas, and marked           unmark
//	a member or below replicas                       keep
//	marked, StatefulSet scaled down, pod gone        delete
//	marked, StatefulSet scaled down                  keep until the pod is gone
//	whenScaled is Delete and it is proven empty      mark, even if already marked
//	otherwise                                        keep
//
// A claim is marked again because the cache may show a mark that was just removed. The write then fails, and no pod is
// removed until the cache has caught up.
//
// The policy at the time the node left decides. A marked claim is deleted even if the policy has since become Retain,
// and a retained claim stays if it becomes Delete.
func decideClaim(s claimState) claimAction {
	switch {
	case s.member || s.ordinal < s.replicas:
		if s.marked {
			return claimUnmark
		}
		return claimKeep
	case s.marked && s.ordinal >= s.live && s.podGone:
		return claimDelete
	case s.marked && s.ordinal >= s.live:
		return claimKeep
	case s.policy == v1alpha1.Delete && s.leaves != nil && s.leaves.empty:
		return claimMark
	}
	return claimKeep
}

// minRequestIncrement is the amount by which a lowered storage request exceeds the current capacity. Kubernetes allows
// lowering a request only to a value above the capacity.
var minRequestIncrement = resource.MustParse("1Mi")

// resize is a decision about the size of one volume.
type resize struct {
	request *resource.Quantity // the new request, or nil to keep it
	waiting string             // describes a pending expansion
	refused string             // why the volume cannot be resized, without the claim's name
}

// decideResize compares a volume's capacity, and then its claim's request, with the wanted size:
//
//	no volume yet                            nothing; see provisioningProblem
//	large enough, requests more than it has  cancel the pending expansion
//	large enough                             nothing, however large it is
//	too small, requests less than wanted     request it, if the class allows expansion
//	too small, requests more than wanted     lower the pending request
//	too small, requests the wanted size      wait, unless the expansion has failed
//
// class is nil if the claim has no existing StorageClass.
func decideResize(claim *corev1.PersistentVolumeClaim, wanted resource.Quantity, class *storagev1.StorageClass) resize {
	asked := claim.Spec.Resources.Requests[corev1.ResourceStorage]
	has := claim.Status.Capacity[corev1.ResourceStorage]
	if claim.DeletionTimestamp != nil || claim.Spec.VolumeName == "" || has.IsZero() {
		return resize{}
	}
	if has.Cmp(wanted) >= 0 {
		least := has.DeepCopy()
		least.Add(minRequestIncrement)
		if asked.Cmp(least) > 0 {
			return resize{request: &least}
		}
		return resize{}
	}
	grows := resize{waiting: fmt.Sprintf("expanding %s from %s to %s", claim.Name, has.String(), wanted.String())}
	switch c := asked.Cmp(wanted); {
	case c == 0 && expansionFailure(claim) != "":
		return resize{refused: expansionFailure(claim)}
	case c == 0:
		return grows
	case c < 0 && (class == nil || !ptr.Deref(class.AllowVolumeExpansion, false)):
		return resize{refused: fmt.Sprintf("cannot expand from %s to %s because %s does not allow volume expansion. Set storage.size back "+
			"to %s, or set allowVolumeExpansion in the class",
			has.String(), wanted.String(), className(claim), has.String())}
	}
	grows.request = &wanted
	return grows
}

// provisioningTimeout is how long a claim may remain unbound before that is reported.
const provisioningTimeout = 2 * time.Minute

// provisioningProblem describes why a claim is unbound, without naming it. It returns "" if the claim is bound or may
// still become so without intervention. class may be nil. With WaitForFirstConsumer binding, nothing is reported until
// the pod is scheduled, because the scheduler reports its own failures.
func provisioningProblem(claim *corev1.PersistentVolumeClaim, class *storagev1.StorageClass, now time.Time) string {
	scheduled := class == nil || ptr.Deref(class.VolumeBindingMode, storagev1.VolumeBindingImmediate) == storagev1.VolumeBindingImmediate ||
		claim.Annotations[objects.AnnotationSelectedNode] != ""
	switch {
	case claim.DeletionTimestamp != nil || claim.Spec.VolumeName != "":
		return ""
	case class == nil && ptr.Deref(claim.Spec.StorageClassName, "") != "":
		return fmt.Sprintf("no volume yet, because %s does not exist. Create it, or set storage.storageClassName to an existing class",
			className(claim))
	case scheduled && now.Sub(claim.CreationTimestamp.Time) > provisioningTimeout:
		return fmt.Sprintf("no volume from %s after %d minutes. `kubectl describe pvc --namespace %s` shows why", className(claim),
			int(provisioningTimeout.Minutes()), claim.Namespace)
	}
	return ""
}

func className(claim *corev1.PersistentVolumeClaim) string {
	switch name := claim.Spec.StorageClassName; {
	case name == nil:
		return "the default StorageClass (there is none)"
	case *name == "":
		return "no StorageClass"
	default:
		return "StorageClass " + *name
	}
}

// neverUsed reports whether a claim was never bound and would be recreated equivalently by its StatefulSet. A claim
// with a data source or selector was created deliberately by a user.
func neverUsed(claim *corev1.PersistentVolumeClaim) bool {
	return claim.DeletionTimestamp == nil && claim.Spec.VolumeName == "" &&
		claim.Spec.DataSource == nil && claim.Spec.DataSourceRef == nil && claim.Spec.Selector == nil
}

// outdatedTemplate reports whether the StatefulSet of a cluster that never started must be recreated: some claims are
// unbound, and its immutable claim template no longer matches the spec.
func outdatedTemplate(set *appsv1.StatefulSet, spec v1alpha1.StorageSpec, claims map[int]*corev1.PersistentVolumeClaim, nodes int) bool {
	size, class := claimTemplate(set)
	if size.Cmp(spec.Size) == 0 && ptr.Equal(class, spec.StorageClassName) {
		return false
	}
	for ordinal := range nodes {
		if claims[ordinal] == nil || claims[ordinal].Spec.VolumeName == "" {
			return true
		}
	}
	return false
}

// claimTemplate returns the size and storage class in a StatefulSet's claim template.
func claimTemplate(set *appsv1.StatefulSet) (resource.Quantity, *string) {
	for _, claim := range set.Spec.VolumeClaimTemplates {
		return claim.Spec.Resources.Requests[corev1.ResourceStorage], claim.Spec.StorageClassName
	}
	return resource.Quantity{}, nil
}

// smallestGranted returns the size that all volumes are known to have: the size in the spec once all have reached it,
// and before otherwise.
func smallestGranted(
	before resource.Quantity, spec *v1alpha1.KVClusterSpec, claims map[int]*corev1.PersistentVolumeClaim,
) resource.Quantity {
	for ordinal := range int(spec.DesiredNodes()) {
		claim := claims[ordinal]
		if claim == nil {
			return before
		}
		if has := claim.Status.Capacity[corev1.ResourceStorage]; has.Cmp(spec.Storage.Size) < 0 {
			return before
		}
	}
	return spec.Storage.Size
}
