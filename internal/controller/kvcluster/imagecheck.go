package kvcluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

// The nodes get a new image only after a Job has run it with kvnode --check-format:
//
//	the Job's pod                      the nodes
//	succeeds                           get the image
//	reports an older format, or        keep theirs: ImageTooOld
//	does not know the flag
//	cannot roll from the format        keep theirs: FormatTooOld
//	cannot be pulled, or fails         keep theirs: ImageUnusable
//	is not created or not scheduled    get the image after imageCheckTimeout, so that a quota cannot prevent upgrades
//
// No Job is needed for an image that a node is running, because the node reports its format. Below formats.Minimum, the timeout
// does not apply, and a stopped cluster gets any image: that is how it upgrades without rolling.

// imageCheckTimeout is how long the Job's pod may take to be scheduled.
const imageCheckTimeout = time.Minute

// imageCheck is what the operator remembers between passes.
type imageCheck struct {
	// accepted is the last image that passed, for format. A stale cache can still show the template from before that.
	accepted string
	format   int
	// refused is the last image that failed, with the reason. It stands while the check is repeated.
	refused string
	refusal *health.Finding
	hasJob  bool
}

// imageVerdict is the state of a check. The zero value accepts the image.
type imageVerdict struct {
	pending     bool
	unscheduled bool // it is pending for a reason that is unrelated to the image
	refusal     *health.Finding
}

// checkImage sets s.heldImage if the nodes must not get the desired image, or not yet.
func (r *Reconciler) checkImage(ctx context.Context, s *scope) error {
	runner, desired, current, format := r.runners.getOrStart(s.kvc), r.desiredImage(s), s.oldStatus.Image, s.logFormat()
	if s.statefulSet != nil {
		current = templateImage(s.statefulSet)
	}
	check := &runner.imageCheck
	isOld := format < formats.Minimum
	if isOld && s.isStopped() && len(s.pods) == 0 {
		check.accepted, check.format = desired, format
	}
	if desired == current || current == "" || format == 0 || (check.accepted == desired && check.format == format) {
		runner.timers.since("image check", false, r.Clock())
		// A node's cached status may briefly outlive the replacement of its pod.
		if s.outdatedImage = s.describeOutdatedNode(format); runner.timers.since("outdated node", s.outdatedImage != "", r.Clock()) >= podGrace {
			s.refuse(health.ImageTooOld, s.outdatedImage)
		}
		return r.deleteImageCheck(ctx, s, check)
	}
	s.heldImage = current
	verdict, err := r.judgeImage(ctx, s, check, desired, format)
	if err != nil {
		return err
	}
	if verdict.pending && check.refused == desired {
		verdict = imageVerdict{refusal: check.refusal}
	}
	switch waited := runner.timers.since("image check", verdict.unscheduled, r.Clock()); {
	case verdict.refusal != nil:
		s.refusals, check.refused, check.refusal = append(s.refusals, *verdict.refusal), desired, verdict.refusal
		return nil
	case waited > imageCheckTimeout && !isOld:
		r.event(s, corev1.EventTypeWarning, "ImageNotChecked", "Upgrade",
			"using image %s without a check, because the pod of Job %s was not scheduled", desired, objects.ImageCheckName(s.kvc.Name))
	case verdict.pending:
		s.checkingImage = desired
		return nil
	}
	s.heldImage, check.refused, check.accepted, check.format = "", "", desired, format
	return nil
}

// judgeImage decides whether an image can read a format. It starts the Job if necessary.
func (r *Reconciler) judgeImage(ctx context.Context, s *scope, check *imageCheck, image string, format int) (imageVerdict, error) {
	for _, pod := range s.pods {
		// A node's status can outlive its pod, but then the new pod is not ready yet.
		if n, ok := s.nodeStatuses[pod.Name]; ok && podReady(pod) && podImage(&pod.Spec) == image {
			if max(n.BatchFormat, formats.Base) < format {
				return imageVerdict{refusal: imageTooOld(image, format)}, nil
			}
			return imageVerdict{}, nil
		}
	}
	assignedIDs, err := r.platformAssignsIDs(ctx, s)
	if err != nil {
		return imageVerdict{}, err
	}
	wanted := objects.ImageCheck(s.kvc, objects.StatefulSetInput{Image: image, AssignedIDs: assignedIDs}, format)
	job, err := kubeutil.Find(ctx, r.Reader, &batchv1.Job{}, wanted.Namespace, wanted.Name)
	if err == nil && job == nil {
		job, err = wanted, r.Create(ctx, wanted, client.FieldOwner(kubeutil.FieldOwner))
	}
	switch {
	case apierrors.IsForbidden(err), apierrors.IsInvalid(err), err == nil && !metav1.IsControlledBy(job, s.kvc):
		return imageVerdict{pending: true, unscheduled: true}, nil
	case err != nil:
		return imageVerdict{}, fmt.Errorf("check image %s: %w", image, err)
	}
	check.hasJob = true
	if !objects.IsSameImageCheck(job, wanted) {
		return imageVerdict{pending: true}, r.deleteImageCheck(ctx, s, check)
	}
	var pods corev1.PodList
	if err := r.List(ctx, &pods, client.InNamespace(job.Namespace), client.MatchingLabels(objects.ImageCheckLabels(s.kvc))); err != nil {
		return imageVerdict{}, fmt.Errorf("list the pods of Job %s: %w", job.Name, err)
	}
	for i := range pods.Items {
		if metav1.IsControlledBy(&pods.Items[i], job) {
			return verdictOf(&pods.Items[i], image, format), nil
		}
	}
	return imageVerdict{pending: true, unscheduled: true}, nil
}

// verdictOf interprets the status of the Job's pod.
func verdictOf(pod *corev1.Pod, image string, format int) imageVerdict {
	unusable := func(why string) imageVerdict {
		f := health.Problemf(health.ImageUnusable, "image %s cannot be run, so the nodes keep their image: %s", image, why)
		return imageVerdict{refusal: &f}
	}
	for _, c := range pod.Status.ContainerStatuses {
		switch ended, waiting := c.State.Terminated, c.State.Waiting; {
		case c.Name != objects.ContainerName:
		case waiting != nil && strings.Contains(waiting.Reason, "Image"): // such as ImagePullBackOff and InvalidImageName
			return unusable(strings.TrimSuffix(waiting.Reason+": "+waiting.Message, ": "))
		case waiting != nil && strings.HasSuffix(waiting.Reason, "Error"): // such as CreateContainerConfigError
			return imageVerdict{pending: true, unscheduled: true}
		case ended == nil:
		case ended.ExitCode == 0:
			return imageVerdict{}
		case strings.Contains(ended.Message, "cannot roll from"):
			return imageVerdict{refusal: formatTooOld(image, format)}
		case strings.Contains(ended.Message, "unknown flag: "+objects.CheckFormatFlag), strings.Contains(ended.Message, "log formats up to"):
			return imageVerdict{refusal: imageTooOld(image, format)}
		default:
			return unusable(fmt.Sprintf("%s, exit code %d: %s", ended.Reason, ended.ExitCode, strings.TrimSpace(ended.Message)))
		}
	}
	return imageVerdict{pending: true, unscheduled: pod.Spec.NodeName == "" || pod.Status.Phase == corev1.PodFailed}
}

func imageTooOld(image string, format int) *health.Finding {
	f := health.Problemf(health.ImageTooOld, "image %s cannot read log format %d, which this cluster writes, so the nodes keep their "+
		"image: revert spec.image. To return to that version, restore a backup that it took into a new cluster", image, format)
	return &f
}

func formatTooOld(image string, format int) *health.Finding {
	f := health.Problemf(health.FormatTooOld, "image %s cannot join a running cluster that writes log format %d, so "+
		"the nodes keep their image: first upgrade them to %s and finalize that upgrade, or set spec.stopped until all pods are gone",
		image, format, formats.MinimumRelease)
	return &f
}

// deleteImageCheck deletes the Job, if there may be one.
func (r *Reconciler) deleteImageCheck(ctx context.Context, s *scope, check *imageCheck) error {
	if !check.hasJob { // an earlier operator process may have left one
		var pods corev1.PodList
		err := r.List(ctx, &pods, client.InNamespace(s.kvc.Namespace), client.MatchingLabels(objects.ImageCheckLabels(s.kvc)))
		if err != nil || len(pods.Items) == 0 {
			return err
		}
	}
	job, err := kubeutil.Find(ctx, r.Reader, &batchv1.Job{}, s.kvc.Namespace, objects.ImageCheckName(s.kvc.Name))
	if job != nil && metav1.IsControlledBy(job, s.kvc) {
		err = r.Delete(ctx, job, client.PropagationPolicy(metav1.DeletePropagationBackground), client.Preconditions{UID: &job.UID})
	}
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("delete the Job that checked an image: %w", err)
	}
	check.hasJob = false
	return nil
}

// describeOutdatedNode describes a node that shows the template's image to be too old, or returns "". That can happen if the
// image could not be checked.
func (s *scope) describeOutdatedNode(format int) string {
	for _, name := range s.podNames() {
		image := podImage(&podNamed(s.pods, name).Spec)
		n, ok := s.nodeStatuses[name]
		if ok && max(n.BatchFormat, formats.Base) < format && s.statefulSet != nil && image == templateImage(s.statefulSet) {
			return fmt.Sprintf("image %s on %s cannot read log format %d, which this cluster writes: set spec.image to a newer image", image, name,
				format)
		}
	}
	return ""
}
