package controller

import (
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// annotationLeft marks the volume claim of a node that has left, with what was
// proven. It is set before the StatefulSet is made smaller, so that an operator
// that dies in between still knows which volumes may go, and which are kept for
// another reason. It is taken off when the node is wanted again.
const annotationLeft = "ringkv.dev/left"

// claimAction is what to do with one volume claim.
type claimAction string

const (
	claimKeep   claimAction = ""
	claimMark   claimAction = "mark"   // proven empty: set annotationLeft
	claimUnmark claimAction = "unmark" // in use again: take it off
	claimDelete claimAction = "delete"
)

// claimState is what decides over one volume claim.
type claimState struct {
	ordinal  int
	replicas int // that the StatefulSet will have after this pass
	live     int // that it has now
	marked   bool
	podGone  bool
	member   bool       // the map names the seat
	leaves   *departure // the proof, if there is one in this pass
	policy   v1alpha1.RetentionPolicy
}

// decideClaim walks this table, from the top:
//
//	the seat is a member, or below replicas, and marked        unmark
//	the seat is a member, or below replicas                    keep
//	marked, the StatefulSet is smaller already, the pod gone   delete
//	marked, the StatefulSet is smaller already                 keep (until the pod is gone)
//	whenScaled is Delete and the proof says that it is empty   mark, again if it is
//	else                                                       keep
//
// It is marked again since the cache may show a mark that has just been taken off: then
// the write fails, and nothing goes before the cache is right.
//
// "Marked" is enough to delete even when the policy has become Retain since:
// the user wanted it deleted when the node left. The other way round, a volume
// that was kept stays when the policy becomes Delete.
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

// leastMore is the least by which a request for storage is above the capacity that
// is there: Kubernetes takes a request back down to the capacity, but not as far.
var leastMore = resource.MustParse("1Mi")

// resize says what to do about the size of the volume of a claim.
type resize struct {
	request *resource.Quantity // to ask for from now on; nil if that stays
	waiting string             // what it waits for
	refused string             // why it cannot have the size, without its name
}

// decideResize walks this table. It compares the capacity of the volume with the
// size that is wanted, and then what the claim asks for:
//
//	no volume yet                              nothing: see waitsForVolume
//	large enough, asks for more than it has    take that back: it was not granted
//	large enough                               nothing, however large it is
//	too small, asks for less than wanted       ask for it, if class lets it grow
//	too small, asks for more than wanted       ask for less: that was not granted
//	too small, asks for it                     wait
//
// class is nil if there is none.
func decideResize(claim *corev1.PersistentVolumeClaim, wanted resource.Quantity, class *storagev1.StorageClass) resize {
	asked := claim.Spec.Resources.Requests[corev1.ResourceStorage]
	has := claim.Status.Capacity[corev1.ResourceStorage]
	if claim.DeletionTimestamp != nil || claim.Spec.VolumeName == "" || has.IsZero() {
		return resize{}
	}
	if has.Cmp(wanted) >= 0 {
		least := has.DeepCopy()
		least.Add(leastMore)
		if asked.Cmp(least) > 0 {
			return resize{request: &least}
		}
		return resize{}
	}
	grows := resize{waiting: fmt.Sprintf("expanding %s from %s to %s", claim.Name, has.String(), wanted.String())}
	switch c := asked.Cmp(wanted); {
	case c == 0:
		return grows
	case c < 0 && (class == nil || !ptr.Deref(class.AllowVolumeExpansion, false)):
		return resize{refused: fmt.Sprintf("cannot expand from %s to %s because %s does not allow volume expansion. Set storage.size back to %s, or set allowVolumeExpansion in the class",
			has.String(), wanted.String(), className(claim), has.String())}
	}
	grows.request = &wanted
	return grows
}

// patience is how long a claim may wait for its volume before that is a fault.
const patience = 2 * time.Minute

// waitsForVolume says what is wrong with a claim that has no volume, without its name;
// empty if it has one, or may still get one by itself. class is nil if there is none. Where volumes
// are made for the machine of a pod, the scheduler comes first and speaks for itself.
func waitsForVolume(claim *corev1.PersistentVolumeClaim, class *storagev1.StorageClass, now time.Time) string {
	scheduled := class == nil || ptr.Deref(class.VolumeBindingMode, storagev1.VolumeBindingImmediate) == storagev1.VolumeBindingImmediate ||
		claim.Annotations[annotationSelectedNode] != ""
	switch {
	case claim.DeletionTimestamp != nil || claim.Spec.VolumeName != "":
		return ""
	case class == nil && ptr.Deref(claim.Spec.StorageClassName, "") != "":
		return fmt.Sprintf("no volume yet, because %s does not exist. Create it, or set storage.storageClassName to an existing class (possible until the cluster has started)", className(claim))
	case scheduled && now.Sub(claim.CreationTimestamp.Time) > patience:
		return fmt.Sprintf("no volume from %s after %d minutes. `kubectl describe pvc --namespace %s` shows why", className(claim), int(patience.Minutes()), claim.Namespace)
	}
	return ""
}

// annotationSelectedNode is where the scheduler says for which machine it wants a volume.
const annotationSelectedNode = "volume.kubernetes.io/selected-node"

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

// neverUsed tells whether a claim never had a volume, and asks for nothing that its
// StatefulSet would not ask for again. One that is to be filled from a snapshot, or
// that chooses its volume, was made by somebody else for a purpose.
func neverUsed(claim *corev1.PersistentVolumeClaim) bool {
	return claim.DeletionTimestamp == nil && claim.Spec.VolumeName == "" &&
		claim.Spec.DataSource == nil && claim.Spec.DataSourceRef == nil && claim.Spec.Selector == nil
}

// outdatedTemplate tells whether a StatefulSet has to be replaced before all pods of
// a cluster that has never started can get their volumes: some have none, and its
// claim template, which cannot be changed, is not what the spec says now.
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

// claimTemplate is the size and the class of the volumes that a StatefulSet makes.
func claimTemplate(set *appsv1.StatefulSet) (resource.Quantity, *string) {
	for _, claim := range set.Spec.VolumeClaimTemplates {
		return claim.Spec.Resources.Requests[corev1.ResourceStorage], claim.Spec.StorageClassName
	}
	return resource.Quantity{}, nil
}

// smallestGranted is the size that no volume of the cluster can go below: the wanted
// one if all volumes have it, else the one that they had before.
func smallestGranted(before resource.Quantity, spec *v1alpha1.KVClusterSpec, claims map[int]*corev1.PersistentVolumeClaim) resource.Quantity {
	for ordinal := range int(spec.Nodes) {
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
