package objects

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// form is a way to build the pod template of one and the same KVCluster. A change of
// the template replaces every pod, so a better form is for new clusters, and for
// others from the next change of their template on. Add a form for every change of
// podTemplate that shows in the template of a KVCluster that did not change.
type form int

// The forms, oldest first.
const (
	wholeSecret form = iota // all of the TLS Secret is mounted
	neededKeys              // only the keys that the node reads are

	latest = neededKeys
)

// template is the pod template in the latest form, or in the older one that the
// StatefulSet has now, if nothing else about it changes. So is it with what pods had mounted
// for a restore.
func template(c *v1alpha1.KVCluster, in StatefulSetInput) *corev1ac.PodTemplateSpecApplyConfiguration {
	next := podTemplate(c, in, latest)
	if in.Live == nil {
		return next
	}
	if left := RestoreOf(in.Live); in.Restore == (Place{}) && left != in.Restore {
		with := in
		with.Restore = left
		if same := podTemplate(c, with, latest); restartsNothing(in.Live.Spec.Template, same) {
			return same
		}
	}
	if has(in.Live.Spec.Template, next) {
		return next
	}
	for f := latest - 1; f >= 0; f-- {
		if older := podTemplate(c, in, f); has(in.Live.Spec.Template, older) {
			return older
		}
	}
	return next
}

// restartsNothing tells whether pods of a live template are current under config, too. See Current.
func restartsNothing(live corev1.PodTemplateSpec, config *corev1ac.PodTemplateSpecApplyConfiguration) bool {
	if digest := config.Annotations[annotationTemplate]; digest != "" {
		return digest == live.Annotations[annotationTemplate]
	}
	return has(live, config)
}

// has tells whether a live template has all that config sets. Fields that config does
// not set may have any value: the API server fills in defaults. So a change that only
// takes fields out is not seen here; it is made in the older form.
func has(live corev1.PodTemplateSpec, config *corev1ac.PodTemplateSpecApplyConfiguration) bool {
	wanted := convert[corev1.PodTemplateSpec](config)
	// DeepDerivative compares numbers even if they are not set, so the one that the API server defaults is ignored here.
	live = *live.DeepCopy()
	for _, ctr := range live.Spec.Containers {
		for _, p := range []*corev1.Probe{ctr.StartupProbe, ctr.LivenessProbe, ctr.ReadinessProbe} {
			if p != nil {
				p.SuccessThreshold = 0
			}
		}
	}
	return equality.Semantic.DeepDerivative(*wanted, live)
}
