package kvcluster

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"
)

// quotaRefusal is what the API server says about the first quota that a pod exceeds.
type quotaRefusal struct {
	quota string
	// requested has the exceeded resources. Unlike the template, it includes defaults and injected containers.
	requested corev1.ResourceList
}

// quotaMessage matches the error of CheckRequest in k8s.io/apiserver/pkg/admission/plugin/resourcequota, which has no structured form.
var quotaMessage = regexp.MustCompile(`exceeded quota: (\S+), requested: (\S+), used: `)

func parseQuotaRefusal(message string) (quotaRefusal, bool) {
	match := quotaMessage.FindStringSubmatch(message)
	if match == nil {
		return quotaRefusal{}, false
	}
	refusal := quotaRefusal{quota: match[1], requested: corev1.ResourceList{}}
	for item := range strings.SplitSeq(match[2], ",") {
		name, text, _ := strings.Cut(item, "=")
		if amount, err := resource.ParseQuantity(text); err == nil {
			refusal.requested[corev1.ResourceName(name)] = amount
		}
	}
	return refusal, true
}

// exceededQuota describes a quota that has no room for next even without old, or returns "". A quota with scopes counts only if the
// refusal names it, because it may not apply to the pod.
func exceededQuota(quotas []corev1.ResourceQuota, refusal quotaRefusal, old, next *corev1.Pod) string {
	needed := quotaUsage(next)
	maps.Copy(needed, refusal.requested)
	for i := range quotas {
		quota, freed := &quotas[i], quotaUsage(old)
		if quota.Name != refusal.quota && (len(quota.Spec.Scopes) > 0 || quota.Spec.ScopeSelector != nil) {
			continue
		}
		if !countsPriorityClass(quota, old.Spec.PriorityClassName) {
			freed = nil
		}
		for _, name := range slices.Sorted(maps.Keys(quota.Status.Hard)) {
			room, need := quota.Status.Hard[name].DeepCopy(), needed[name]
			room.Sub(quota.Status.Used[name])
			room.Add(freed[name])
			if !need.IsZero() && need.Cmp(room) > 0 {
				return fmt.Sprintf("the new pod needs %s=%s, and quota %s has %s left without the old one", name, &need, quota.Name, &room)
			}
		}
	}
	return ""
}

// countsPriorityClass reports whether a quota applies to pods of a priority class, which is empty for pods without one.
func countsPriorityClass(quota *corev1.ResourceQuota, class string) bool {
	for _, r := range ptr.Deref(quota.Spec.ScopeSelector, corev1.ScopeSelector{}).MatchExpressions {
		selected := slices.Contains(r.Values, class) || (len(r.Values) == 0 && class != "")
		wanted := r.Operator == corev1.ScopeSelectorOpIn || r.Operator == corev1.ScopeSelectorOpExists
		if r.ScopeName == corev1.ResourceQuotaScopePriorityClass && selected != wanted {
			return false
		}
	}
	return true
}

// quotaUsage returns what a pod counts against quotas, by the names that quotas use; see PodUsageFunc in Kubernetes'
// pkg/quota/v1/evaluator/core. An init container runs beside the sidecars that precede it, but not beside the other containers.
func quotaUsage(pod *corev1.Pod) corev1.ResourceList {
	total, starting := corev1.ResourceList{}, corev1.ResourceList{}
	for _, c := range pod.Spec.InitContainers {
		if ptr.Deref(c.RestartPolicy, "") == corev1.ContainerRestartPolicyAlways {
			addUsage(total, c.Resources)
			continue
		}
		withSidecars := total.DeepCopy()
		addUsage(withSidecars, c.Resources)
		raiseUsage(starting, withSidecars)
	}
	for _, c := range pod.Spec.Containers {
		addUsage(total, c.Resources)
	}
	raiseUsage(total, starting)
	overhead := corev1.ResourceRequirements{Requests: pod.Spec.Overhead, Limits: pod.Spec.Overhead}
	addUsage(total, overhead)
	total[corev1.ResourcePods], total["count/pods"] = resource.MustParse("1"), resource.MustParse("1")
	return total
}

// addUsage adds a container's resources to total. A request defaults to the limit.
func addUsage(total corev1.ResourceList, r corev1.ResourceRequirements) {
	add := func(name corev1.ResourceName, amount resource.Quantity) {
		sum := amount.DeepCopy()
		sum.Add(total[name])
		total[name] = sum
	}
	requests := corev1.ResourceList{}
	maps.Copy(requests, r.Limits)
	maps.Copy(requests, r.Requests)
	for name, amount := range requests {
		add(name, amount)
		add("requests."+name, amount)
	}
	for name, amount := range r.Limits {
		add("limits."+name, amount)
	}
}

// raiseUsage raises each amount in total to the one in other.
func raiseUsage(total, other corev1.ResourceList) {
	for name, amount := range other {
		if amount.Cmp(total[name]) > 0 {
			total[name] = amount
		}
	}
}
