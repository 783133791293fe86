package kvcluster

import (
	"cmp"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/internal/controller/objects"
)

// image returns the image that the nodes should run now.
func (r *Reconciler) image(s *scope) string { return cmp.Or(s.heldImage, r.desiredImage(s)) }

// desiredImage returns the image that the spec calls for.
func (r *Reconciler) desiredImage(s *scope) string {
	return cmp.Or(s.kvc.Spec.Image, r.fallbackImage(s))
}

// fallbackImage returns the image to use when spec.image is empty. The first matching row applies:
//
//	all nodes run the StatefulSet's template and are in sync   its image
//	the status records a fallback image                        that image
//	spec.image is empty and a StatefulSet exists               its image
//	no StatefulSet exists                                      the last image, or the operator's default
//	otherwise                                                  "" (not known yet)
//
// Thus an image that cannot be pulled or does not start never becomes the fallback, and upgrading to an operator with
// another default changes nothing.
func (r *Reconciler) fallbackImage(s *scope) string {
	if proven := s.provenImage(); proven != "" {
		return proven
	}
	switch remembered := s.oldStatus.FallbackImage; {
	case remembered != "":
		return remembered
	case s.pods == nil: // the pass ended before observing the pods
		return ""
	case s.statefulSet == nil:
		return cmp.Or(s.oldStatus.Image, r.DefaultImage)
	case s.kvc.Spec.Image == "":
		return templateImage(s.statefulSet)
	}
	return ""
}

// provenImage returns the StatefulSet's image if all nodes run it, are ready and have all their data. Otherwise it
// returns "".
func (s *scope) provenImage() string {
	set := s.statefulSet
	if set == nil || set.Status.ObservedGeneration < set.Generation || set.Status.UpdateRevision == "" ||
		s.result == nil || !s.result.Health.AllFull() || len(s.pods) < max(1, s.liveReplicas()) {
		return ""
	}
	for _, pod := range s.pods {
		if !objects.IsPodCurrent(set, pod) || !podReady(pod) || pod.DeletionTimestamp != nil {
			return ""
		}
	}
	return templateImage(set)
}

// holdsFormat reports whether the log format must not be raised. Besides spec.holdFormat, that is so while an image other than
// the running one is desired: it may be an older one.
func (r *Reconciler) holdsFormat(s *scope) bool {
	set := s.statefulSet
	if s.kvc.Spec.HoldFormat || set == nil || templateImage(set) != r.desiredImage(s) || set.Status.ObservedGeneration < set.Generation {
		return true
	}
	for _, pod := range s.pods {
		// An admission webhook can rewrite the image of a pod, for example to use a mirror.
		if podImage(&pod.Spec) != templateImage(set) && !objects.IsPodCurrent(set, pod) {
			return true
		}
	}
	return false
}

// logFormat returns the format that the cluster writes, or 0 if it has not started.
func (s *scope) logFormat() int {
	if s.result != nil && s.result.Format > 0 {
		return s.result.Format
	}
	return int(s.oldStatus.LogFormat)
}

func templateImage(set *appsv1.StatefulSet) string { return podImage(&set.Spec.Template.Spec) }

// podImage returns the image of the kvnode container.
func podImage(pod *corev1.PodSpec) string {
	for _, c := range pod.Containers {
		if c.Name == objects.ContainerName {
			return c.Image
		}
	}
	return ""
}
