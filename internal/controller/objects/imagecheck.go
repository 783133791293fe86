package objects

import (
	"maps"
	"slices"
	"strconv"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// CheckFormatFlag makes kvnode report with its exit status whether it can read a log format.
const CheckFormatFlag = "--check-format"

// ImageCheckName returns the name of the Job that checks a new image.
func ImageCheckName(cluster string) string { return cluster + "-check" }

// ImageCheckLabels returns the labels of that Job and its pod. They do not match the selector of the nodes.
func ImageCheckLabels(c *v1alpha1.KVCluster) map[string]string {
	labels := Labels(c)
	labels[LabelComponent] = "image-check"
	return labels
}

// annotationChecks on the Job says what it checks.
const annotationChecks = "ringkv.dev/checks"

// ImageCheck returns a Job that checks whether in.Image can read a log format. Its pod is admitted, scheduled and pulled like a
// node's, but has no volumes, opens no ports and exits at once.
func ImageCheck(c *v1alpha1.KVCluster, in StatefulSetInput, format int) *batchv1.Job {
	node := convert[corev1.PodTemplateSpec](StatefulSet(c, in).Spec.Template)
	kvnode := node.Spec.Containers[slices.IndexFunc(node.Spec.Containers, func(c corev1.Container) bool { return c.Name == ContainerName })]
	checks := map[string]string{annotationChecks: in.Image + " " + strconv.Itoa(format)}
	for _, secret := range node.Spec.ImagePullSecrets {
		checks[annotationChecks] += " " + secret.Name
	}
	pod := corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: node.Labels, Annotations: c.Spec.PodAnnotations},
		Spec: corev1.PodSpec{
			RestartPolicy: corev1.RestartPolicyNever, TerminationGracePeriodSeconds: ptr.To[int64](1),
			ServiceAccountName: node.Spec.ServiceAccountName, AutomountServiceAccountToken: ptr.To(false), EnableServiceLinks: ptr.To(false),
			SecurityContext: node.Spec.SecurityContext, ImagePullSecrets: node.Spec.ImagePullSecrets,
			NodeSelector: node.Spec.NodeSelector, Tolerations: node.Spec.Tolerations,
			Containers: []corev1.Container{{
				Name: ContainerName, Image: in.Image, ImagePullPolicy: kvnode.ImagePullPolicy, SecurityContext: kvnode.SecurityContext,
				Command: kvnode.Command, Args: []string{CheckFormatFlag + "=" + strconv.Itoa(format)},
				TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
				// A namespace with a quota requires limits. The requests default to them.
				Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{
					corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("64Mi"),
				}},
			}},
		},
	}
	maps.Copy(pod.Labels, ImageCheckLabels(c))
	if a := node.Spec.Affinity; a != nil && a.NodeAffinity != nil {
		pod.Spec.Affinity = &corev1.Affinity{NodeAffinity: a.NodeAffinity}
	}
	return &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: c.Namespace, Name: ImageCheckName(c.Name), Labels: ImageCheckLabels(c), Annotations: checks,
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(c, v1alpha1.GroupVersion.WithKind("KVCluster"))},
		},
		// A refused image is checked again once Kubernetes has deleted the finished Job.
		Spec: batchv1.JobSpec{Template: pod, BackoffLimit: ptr.To[int32](0), TTLSecondsAfterFinished: ptr.To[int32](300)},
	}
}

// IsSameImageCheck reports whether two Jobs check the same image for the same format, with the same pull secrets.
func IsSameImageCheck(a, b *batchv1.Job) bool {
	return a.Annotations[annotationChecks] == b.Annotations[annotationChecks]
}
