package controller

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

// flakyImage can be pulled for the Job even if it is in badImages.
const flakyImage = "ringkv:flaky"

// runJobs simulates the Job that checks an image, and takes its pod out of k.seen.
func (k *fakeKube) runJobs(ctx context.Context) error {
	var jobs batchv1.JobList
	if err := informers.List(ctx, &jobs, client.InNamespace(k.ns)); err != nil {
		return err
	}
	var jobPods []corev1.Pod
	k.seen.pods.Items = slices.DeleteFunc(k.seen.pods.Items, func(pod corev1.Pod) bool {
		ofJob := pod.Labels[batchv1.JobNameLabel] != ""
		if ofJob {
			jobPods = append(jobPods, pod)
		}
		return ofJob
	})
	for _, pod := range jobPods {
		if len(jobs.Items) == 0 || !metav1.IsControlledBy(&pod, &jobs.Items[0]) {
			return k.write(api.Delete(ctx, &pod, client.GracePeriodSeconds(0)))
		}
		status := corev1.ContainerStatus{Name: objects.ContainerName, State: k.checkFormat(&pod.Spec.Containers[0])}
		if err := k.podStatus(ctx, &pod,
			corev1.PodStatus{Phase: corev1.PodPending, ContainerStatuses: []corev1.ContainerStatus{status}}); err != nil {
			return err
		}
	}
	if len(jobs.Items) == 0 || len(jobPods) > 0 || k.unschedulable[jobs.Items[0].Name] {
		return nil
	}
	job := &jobs.Items[0]
	pod := &corev1.Pod{ObjectMeta: job.Spec.Template.ObjectMeta, Spec: job.Spec.Template.Spec}
	pod.Namespace, pod.Name, pod.Spec.NodeName = k.ns, job.Name+"-pod", workerOf(0)
	pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(job, batchv1.SchemeGroupVersion.WithKind("Job"))}
	return k.write(api.Create(ctx, pod))
}

// checkFormat returns the state of a container that has run kvnode --check-format.
func (k *fakeKube) checkFormat(c *corev1.Container) corev1.ContainerState {
	if k.badImages[c.Image] && c.Image != flakyImage {
		return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff"}}
	}
	required, _ := strconv.Atoi(strings.TrimPrefix(c.Args[0], "--check-format=")) // the operator always passes a number
	ended := &corev1.ContainerStateTerminated{}
	k.withNodeState(func(k *fakeKube) {
		switch format := cmp.Or(k.imageFormats[c.Image], formats.Latest); {
		case format <= 5:
			ended.ExitCode, ended.Message = 2, "kvnode: unknown flag: --check-format; kvnode --help lists all"
		case format > formats.Minimum && required < formats.Minimum:
			ended.ExitCode, ended.Message = 1, fmt.Sprintf("kvnode: an upgrade to version v1 cannot roll from log format %d: first", required)
		case format < required:
			ended.ExitCode, ended.Message = 1, fmt.Sprintf("kvnode: version v1 reads log formats up to %d, not %d", format, required)
		}
	})
	return corev1.ContainerState{Terminated: ended}
}
