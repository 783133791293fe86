package kvcluster

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

func TestPodKeepsRunningIfItsSuccessorIsRejected(t *testing.T) {
	pods := corev1.Resource("pods")
	forbidden := func(why string) error { return apierrors.NewForbidden(pods, "demo-2", errors.New(why)) }
	for name, c := range map[string]struct {
		response error
		stopped  bool
	}{
		"only the name is taken": {apierrors.NewAlreadyExists(pods, "demo-2"), true},
		"the role is outdated":   {forbidden(`User "operator" cannot create resource "pods" in API group ""`), true},
		"a LimitRange":           {forbidden("maximum memory usage per Container is 512Mi, but limit is 1Gi"), false},
		"a quota needs limits":   {forbidden("failed quota: team: must specify limits.memory for: kvnode"), false},
		"a webhook is down":      {apierrors.NewInternalError(errors.New("failed calling webhook")), false},
	} {
		t.Run(name, func(t *testing.T) {
			kvc, healthy := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Name: "demo"}}, healthyCluster()
			stopped := false
			r := newIdleReconciler(interceptor.NewClient(newFakeClient(t).(client.WithWatch), interceptor.Funcs{
				Create: func(_ context.Context, _ client.WithWatch, _ client.Object, options ...client.CreateOption) error {
					require.Contains(t, options, client.DryRunAll)
					return c.response
				},
				SubResourceCreate: func(context.Context, client.Client, string, client.Object, client.Object, ...client.SubResourceCreateOption) error {
					stopped = true
					return nil
				},
			}), kvc)
			r.Events = &events.FakeRecorder{}
			s := newScope(kvc, noon)
			s.result, s.pods = healthy.result, healthy.pods
			s.pods[2].UID = "old"
			s.statefulSet = &appsv1.StatefulSet{Status: appsv1.StatefulSetStatus{UpdateRevision: "another"}}
			require.NoError(t, r.restartPods(t.Context(), s))
			require.Equal(t, c.stopped, stopped)
			require.Equal(t, c.stopped, len(s.refusals) == 0)
		})
	}
}

func TestQuotaCountsTheSuccessorInsteadOfTheOldPod(t *testing.T) {
	podWith := func(memory string) *corev1.Pod {
		limits := corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(memory)}
		return &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Resources: corev1.ResourceRequirements{Limits: limits}}}}}
	}
	quota := func(name string, of corev1.ResourceName, used, hard string) corev1.ResourceQuota {
		return corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.ResourceQuotaStatus{
			Used: corev1.ResourceList{of: resource.MustParse(used)}, Hard: corev1.ResourceList{of: resource.MustParse(hard)},
		}}
	}
	ofClass := func(q corev1.ResourceQuota) corev1.ResourceQuota {
		q.Spec.ScopeSelector = &corev1.ScopeSelector{MatchExpressions: []corev1.ScopedResourceSelectorRequirement{{
			ScopeName: corev1.ResourceQuotaScopePriorityClass, Operator: corev1.ScopeSelectorOpIn, Values: []string{"high"},
		}}}
		return q
	}
	full := quota("first", "pods", "3", "3")
	for name, c := range map[string]struct {
		quotas            []corev1.ResourceQuota
		requested, memory string // according to the API server and the template; the old pod has 1Gi
		fits              bool
	}{
		"the same size":         {[]corev1.ResourceQuota{full}, "pods=1", "1Gi", true},
		"lowered below the use": {[]corev1.ResourceQuota{quota("first", "pods", "3", "2")}, "pods=1", "1Gi", false},
		"larger, within limits": {[]corev1.ResourceQuota{quota("first", "limits.memory", "3Gi", "4Gi")}, "limits.memory=2Gi", "2Gi", true},
		"larger by injection":   {[]corev1.ResourceQuota{quota("first", "limits.memory", "3Gi", "4Gi")}, "limits.memory=3Gi", "2Gi", false},
		"a second quota":        {[]corev1.ResourceQuota{full, quota("second", "requests.memory", "3Gi", "3Gi")}, "pods=1", "2Gi", false},
		"another scope":         {[]corev1.ResourceQuota{full, ofClass(quota("second", "pods", "0", "0"))}, "pods=1", "1Gi", true},
		"a new priority class":  {[]corev1.ResourceQuota{ofClass(full)}, "pods=1", "1Gi", false},
	} {
		t.Run(name, func(t *testing.T) {
			refusal, ok := parseQuotaRefusal("is forbidden: exceeded quota: first, requested: " + c.requested + ", used: x=1, limited: x=1")
			require.True(t, ok)
			why := exceededQuota(c.quotas, refusal, podWith("1Gi"), podWith(c.memory))
			require.Equal(t, c.fits, why == "", why)
		})
	}
}
