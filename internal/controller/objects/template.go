package objects

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// templateVersion selects how the pod template is built from a KVCluster. Changing the template replaces every pod, so
// a new version applies only to new clusters, and to existing ones once their template changes anyway. Add a version
// for every change to podTemplate that alters the template of an unchanged KVCluster.
type templateVersion int

// Template versions, oldest first.
const (
	versionUnstatedPorts templateVersion = iota
	versionStatedPorts                   // says which ports serve other machines; see stateOpenPorts

	latestVersion = versionStatedPorts
)

// template returns the latest version of the pod template. If nothing else has changed, it keeps the live StatefulSet's
// older version and any mounts left over from a restore.
func template(c *v1alpha1.KVCluster, in StatefulSetInput) *corev1ac.PodTemplateSpecApplyConfiguration {
	if in.Live == nil {
		return podTemplate(c, in, latestVersion)
	}
	live := in.Live.Spec.Template
	candidates := []StatefulSetInput{in}
	if liveRestore := RestoreMountsOf(in.Live); in.Restore == (BackupMounts{}) && liveRestore != in.Restore {
		with := in
		with.Restore = liveRestore
		candidates = []StatefulSetInput{with, in}
	}
	for f := latestVersion; f >= oldestVersionFor(live); f-- {
		for _, candidate := range candidates {
			if same := podTemplate(c, candidate, f); restartsNothing(live, same) {
				return same
			}
		}
	}
	return podTemplate(c, in, latestVersion)
}

// oldestVersionFor returns the oldest version that may replace a live template. Its image may depend on versionStatedPorts, and
// templateMatches cannot tell that an older version would remove those settings.
func oldestVersionFor(live corev1.PodTemplateSpec) templateVersion {
	for _, ctr := range live.Spec.Containers {
		if ctr.Name == ContainerName && hasEnv(ctr.Env, envProtectedMode) {
			return versionStatedPorts
		}
	}
	return versionUnstatedPorts
}

func hasEnv(vars []corev1.EnvVar, name string) bool {
	return slices.ContainsFunc(vars, func(e corev1.EnvVar) bool { return e.Name == name })
}

// restartsNothing reports whether pods created from the live template would still be current under config. See
// IsPodCurrent.
func restartsNothing(live corev1.PodTemplateSpec, config *corev1ac.PodTemplateSpecApplyConfiguration) bool {
	if digest := config.Annotations[annotationTemplate]; digest != "" {
		return digest == live.Annotations[annotationTemplate]
	}
	return templateMatches(live, config)
}

// templateMatches reports whether the live template has every value that config sets. Unset fields may have any value,
// because the API server fills in defaults. A change that only removes fields therefore goes undetected and is applied
// in the older version.
func templateMatches(live corev1.PodTemplateSpec, config *corev1ac.PodTemplateSpecApplyConfiguration) bool {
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
