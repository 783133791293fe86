package kvcluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// annotationReplacedNodes on a KVCluster lists the IDs of the members whose volumes the operator has deleted on purpose, separated by
// spaces. It keeps a restarted operator from reporting them as lost.
const annotationReplacedNodes = "ringkv.dev/replaced-nodes"

// terminationMargin is how long a pod may outlast its grace period before its kubelet is considered gone.
const terminationMargin = 10 * time.Second

// toReplace returns the next pod whose volume should be replaced, or nil. A replacement in progress takes priority. Then comes a
// pod that is not ready, such as one whose machine was drained, because every other replacement would wait for it, and then one whose
// claim is deleted.
func (s *scope) toReplace() *corev1.Pod {
	var next *corev1.Pod
	nextRank := 0
	for _, n := range slices.Sorted(maps.Keys(s.pods)) {
		pod, claim := s.pods[n], s.claims[n]
		moves := s.isMovingNow(claim)
		deleted, rank := claim != nil && claim.DeletionTimestamp != nil, 0
		switch {
		case !s.isReplacementRequested(n) && !s.isStranded(claim):
		case n >= s.wanted() && !s.blocksScaleIn(n):
		case isUnbound(claim), s.isDetached(n): // see rescueVolumes
		case moves && claim.Spec.VolumeName == "": // an earlier move could not provision it, and the others wait for this node
			return pod
		case pod.DeletionTimestamp != nil:
			return pod
		case s.isDown(n):
			rank = 3
		case deleted:
			rank = 2
		default:
			rank = 1
		}
		if rank > nextRank {
			next, nextRank = pod, rank
		}
	}
	return next
}

// isReplacementRequested reports whether a user's action calls for a new volume for the pod with an ordinal. The pod must exist.
func (s *scope) isReplacementRequested(ordinal int) bool {
	claim := s.claims[ordinal]
	deleted := claim != nil && claim.DeletionTimestamp != nil
	return deleted || s.isMovingNow(claim) || s.pods[ordinal].Annotations[objects.AnnotationReplaceVolume] == "true"
}

// isMovingNow reports whether a claim is marked for another storage class, and its successor would get that class.
func (s *scope) isMovingNow(claim *corev1.PersistentVolumeClaim) bool {
	return s.isMarkedForMove(claim) && s.createsWantedClass()
}

// blocksScaleIn reports whether a pod that is no longer wanted is down, and is still a member. It can leave only once a node responds
// in its place.
func (s *scope) blocksScaleIn(ordinal int) bool {
	name := s.pods[ordinal].Name
	isLeaving := func(m v1alpha1.MemberStatus) bool { return m.Name == name && m.NodeID != "" && !m.Up }
	return ordinal < s.liveReplicas() && s.isDown(ordinal) && slices.ContainsFunc(s.oldStatus.Members, isLeaving)
}

// replaceVolume deletes the claim that toReplace selects and then the pod, once there is fresh proof that all its replicas
// exist elsewhere. The claim is deleted first: it remains until the pod is gone, and the StatefulSet then creates a new
// one. If the operator crashes in between, its successor finds the terminating claim and continues under the same
// proof.
func (r *Reconciler) replaceVolume(ctx context.Context, s *scope) error {
	r.recordReplaced(ctx, s)
	pod := s.toReplace()
	if pod == nil {
		return nil
	}
	if s.result != nil && s.result.ReplicationFactor == 1 && slices.Contains(s.maintenance.losingVolume, pod.Name) {
		s.maintenance.replacing = pod.Name + " will restart with a new claim, once its volume is reserved for that"
		return nil
	}
	// A pod on a dead machine stays terminating, because no kubelet confirms that it has stopped.
	up := isNodeUp(s.result, pod.Name)
	stuck := pod.DeletionTimestamp != nil && !up && r.Clock().After(pod.DeletionTimestamp.Add(terminationMargin))
	if pod.DeletionTimestamp != nil && !stuck {
		s.maintenance.replacing = pod.Name + " is stopping and will restart with an empty volume"
		return nil
	}
	if delay := s.replacementDelay(pod, s.result); delay != "" {
		s.maintenance.replacing = fmt.Sprintf("the volume of %s will be replaced next; first, %s", pod.Name, delay)
		return nil
	}
	if r.replacementRefusal(ctx, s, pod) != "" || (s.templateUnseen && up) {
		s.maintenance.replacing = "the volume of " + pod.Name + " will be replaced once Kubernetes would admit its new pod"
		return nil
	}
	proof := s.replacementOf(pod.Name)
	waitReason := coordinator.DescribeFailures(proof.Proof)
	if waitReason == "" && !s.drainsBlocked {
		waitReason = "the PodDisruptionBudget still allows other pods to be evicted"
	}
	if waitReason == "" {
		// The cache may be stale, and another pod may have been deleted in the meantime.
		if err := r.observePods(ctx, r.Reader, s); err != nil {
			return err
		}
		if current := s.toReplace(); current == nil || current.UID != pod.UID {
			s.maintenance.replacing = "the volume of " + pod.Name + " has been replaced"
			return nil
		}
		switch {
		case proof.Abandoned: // the pods of several abandoned nodes may be stuck, and would wait for each other
		case proof.ByQuorum:
			waitReason = s.respondersMissing()
		default:
			waitReason = s.othersMissing(pod.Name)
		}
	}
	if waitReason != "" {
		needed := "all other replicas are in sync"
		if proof.ByQuorum {
			needed = "its partitions have a quorum without it"
		}
		s.maintenance.replacing = fmt.Sprintf("the volume of %s will be replaced once %s: %s", pod.Name, needed, waitReason)
		return nil
	}
	ordinal, _ := objects.Ordinal(s.kvc.Name, pod.Name)
	if !s.isReplacementRequested(ordinal) {
		if ok, err := r.confirmStranded(ctx, s, ordinal, proof); !ok {
			return err
		}
	}
	r.runners.getOrStart(s.kvc).replaced[proof.Node] = true
	r.recordReplaced(ctx, s)
	if claim := s.claims[ordinal]; claim != nil {
		if err := r.setHeld(ctx, claim, false); err != nil {
			return err
		}
		if err := kubeutil.Delete(ctx, r, "volume claim", claim); err != nil {
			return err
		}
	}
	s.maintenance.replacing = pod.Name + " is stopping and will restart with an empty volume"
	options := []client.DeleteOption{client.Preconditions{UID: &pod.UID}}
	if stuck {
		// If the process still runs, it does no harm: the new pod has another volume and therefore another node ID.
		options = append(options, client.GracePeriodSeconds(0))
	} else if !up {
		options = append(options, client.GracePeriodSeconds(1)) // it leads no partition
	}
	if err := r.Delete(ctx, pod, options...); err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
		return fmt.Errorf("delete pod %s: %w", pod.Name, err)
	}
	if stuck {
		r.event(s, corev1.EventTypeWarning, "PodForceDeleted", "Replace",
			"deleted %s without confirmation from machine %s, which does not respond", pod.Name, pod.Spec.NodeName)
		return nil
	}
	r.event(s, corev1.EventTypeNormal, "VolumeReplaced", "Replace",
		"replacing the volume of %s and rebuilding its replicas from the other nodes: %s", pod.Name, coordinator.Describe(proof.Proof))
	return nil
}

// confirmStranded reports whether a volume may be replaced although no user has asked for that, and announces it. The machine may have
// returned since it was checked. An abandoned volume may have the only copy of some writes, so it is never given up unasked.
func (r *Reconciler) confirmStranded(ctx context.Context, s *scope, ordinal int, proof coordinator.Removal) (bool, error) {
	if !proof.ByQuorum {
		return false, nil
	}
	gone, err := r.describeGoneHost(ctx, s.claims[ordinal])
	if gone == "" {
		return false, err
	}
	r.event(s, corev1.EventTypeWarning, "MachineGone", "Replace", "%s gets a new volume: %s", proof.MemberSlot, gone)
	return true, nil
}

// replacementOf returns the coordinator's proof that the volume of a pod can be replaced.
func (s *scope) replacementOf(pod string) coordinator.Removal {
	if s.result != nil {
		for _, p := range s.result.Replacements {
			if p.MemberSlot == pod {
				return p
			}
		}
	}
	return coordinator.Removal{Proof: []coordinator.Check{{Message: "the status of the nodes is unavailable"}}}
}

// replacementRefusal is successorRefusal for a pod that still serves. One that is down has nothing to lose.
func (r *Reconciler) replacementRefusal(ctx context.Context, s *scope, pod *corev1.Pod) string {
	ordinal, _ := objects.Ordinal(s.kvc.Name, pod.Name)
	if pod.DeletionTimestamp != nil || s.isDown(ordinal) {
		return ""
	}
	return r.successorRefusal(ctx, s, pod)
}

// replacementDelay describes the pods that must warm up before the volume of pod is replaced, or returns "". A node that is down or
// stopping has no leadership to pass on, so its repair does not wait.
func (s *scope) replacementDelay(pod *corev1.Pod, result *coordinator.Result) string {
	if pod.DeletionTimestamp != nil || !isNodeUp(result, pod.Name) {
		return ""
	}
	return s.warmUp.delaysStopOf(pod.Name, result)
}

// recordReplaced updates annotationReplacedNodes, and removes it once those members have left the cluster map. The annotation affects
// only the conditions, so a failure does not delay a replacement. The next pass tries again.
func (r *Reconciler) recordReplaced(ctx context.Context, s *scope) {
	if s.result == nil || !s.result.Initialized {
		return
	}
	replaced := r.runners.getOrStart(s.kvc).replaced
	var ids []string
	for _, m := range s.result.Members {
		if m.Node != "" && replaced[m.Node] {
			ids = append(ids, string(m.Node))
		}
	}
	slices.Sort(ids)
	value := strings.Join(ids, " ")
	if value == s.kvc.Annotations[annotationReplacedNodes] {
		return
	}
	encoded := "null"
	if value != "" {
		encoded = strconv.Quote(value)
	}
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%s}}}`, annotationReplacedNodes, encoded)
	if err := r.Patch(ctx, s.kvc.DeepCopy(), client.RawPatch(types.MergePatchType, patch)); client.IgnoreNotFound(err) != nil {
		ctrl.LoggerFrom(ctx).Error(err, "cannot record the replaced volumes on the KVCluster")
	}
}

// othersMissing describes another pod that is missing or being deleted, or returns "".
func (s *scope) othersMissing(pod string) string {
	return s.describeMissing(func(other string) bool { return other != pod })
}

// respondersMissing is othersMissing for the pods whose nodes have responded, which are all that a proof by quorum relies on.
func (s *scope) respondersMissing() string {
	return s.describeMissing(func(pod string) bool { return isNodeUp(s.result, pod) })
}

// describeMissing describes a pod that matters and is missing or being deleted, or returns "".
func (s *scope) describeMissing(matters func(pod string) bool) string {
	for n := range s.liveReplicas() {
		name, pod := objects.PodName(s.kvc.Name, n), s.pods[n]
		switch {
		case !matters(name):
		case pod == nil:
			return "there is no pod " + name
		case pod.DeletionTimestamp != nil:
			return name + " is stopping"
		}
	}
	return ""
}

// removePod removes a pod so that the StatefulSet recreates it. A broken pod is deleted. Any other is evicted, so that
// the disruption budget protects against a concurrent drain. If the pod cannot be removed yet, waitReason says why.
func (r *Reconciler) removePod(ctx context.Context, pod *corev1.Pod, broken bool) (waitReason string, err error) {
	if broken {
		err = r.Delete(ctx, pod, client.Preconditions{UID: &pod.UID})
	} else {
		err = r.evict(ctx, pod)
	}
	switch {
	case apierrors.IsNotFound(err), apierrors.IsConflict(err):
		return "", nil // the pod was already replaced
	case apierrors.IsTooManyRequests(err):
		return "the PodDisruptionBudget does not allow an eviction right now", nil
	case err != nil:
		return "", fmt.Errorf("remove pod %s: %w", pod.Name, err)
	}
	return "", nil
}
