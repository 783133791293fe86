package kvcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

func TestDecideClaim(t *testing.T) {
	empty, full := &departure{ordinal: 3, empty: true}, &departure{ordinal: 3}
	for name, c := range map[string]struct {
		in   claimState
		want claimAction
	}{
		"in use":                      {claimState{ordinal: 1, replicas: 3, live: 3, policy: v1alpha1.Delete}, claimKeep},
		"proven empty":                {claimState{ordinal: 3, replicas: 3, live: 4, policy: v1alpha1.Delete, leaves: empty}, claimMark},
		"proven empty, policy Retain": {claimState{ordinal: 3, replicas: 3, live: 4, policy: v1alpha1.Retain, leaves: empty}, claimKeep},
		"removable, not proven empty": {claimState{ordinal: 3, replicas: 3, live: 4, policy: v1alpha1.Delete, leaves: full}, claimKeep},
		"no proof at all":             {claimState{ordinal: 3, replicas: 3, live: 3, podGone: true, policy: v1alpha1.Delete}, claimKeep},
		"marked, not scaled down yet": {claimState{ordinal: 3, replicas: 3, live: 4, marked: true, podGone: true, policy: v1alpha1.Delete},
			claimKeep},
		"marked, removed in this pass": {claimState{ordinal: 3, replicas: 3, live: 4, marked: true, leaves: empty, policy: v1alpha1.Delete},
			claimMark},
		"marked, the pod still exists": {claimState{ordinal: 3, replicas: 3, live: 3, marked: true, policy: v1alpha1.Delete}, claimKeep},
		"marked, the pod is gone": {claimState{ordinal: 3, replicas: 3, live: 3, marked: true, podGone: true, policy: v1alpha1.Delete},
			claimDelete},
		"marked under an earlier policy": {claimState{ordinal: 3, replicas: 3, live: 3, marked: true, podGone: true, policy: v1alpha1.Retain},
			claimDelete},
		"kept under an earlier policy": {claimState{ordinal: 3, replicas: 3, live: 3, podGone: true, policy: v1alpha1.Delete}, claimKeep},
		"marked, wanted again": {claimState{ordinal: 3, replicas: 4, live: 3, marked: true, podGone: true, policy: v1alpha1.Delete},
			claimUnmark},
		"marked, a member again": {claimState{ordinal: 3, replicas: 3, live: 3, marked: true, podGone: true, member: true,
			policy: v1alpha1.Delete}, claimUnmark},
		"a member is never marked": {claimState{ordinal: 3, replicas: 3, live: 4, member: true, leaves: empty, policy: v1alpha1.Delete},
			claimKeep},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.want, decideClaim(c.in)) })
	}
}

// newTestClaim returns a claim of class "fast" with the given request and capacity. An empty capacity leaves it
// unbound.
func newTestClaim(request, capacity string) *corev1.PersistentVolumeClaim {
	c := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: "data-demo-0", Namespace: "shop"}}
	c.Spec.StorageClassName = ptr.To("fast")
	c.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse(request)}
	if capacity != "" {
		c.Spec.VolumeName = "pv"
		c.Status.Capacity = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse(capacity)}
	}
	return c
}

func TestDecideResize(t *testing.T) {
	grows := &storagev1.StorageClass{AllowVolumeExpansion: ptr.To(true)}
	for name, c := range map[string]struct {
		requests, has, wanted string
		class                 *storagev1.StorageClass
		request, waiting      string
		refused               string
	}{
		"desired size":                {requests: "2Gi", has: "2Gi", wanted: "2Gi"},
		"desired size in other units": {requests: "2048Mi", has: "2Gi", wanted: "2Gi"},
		"no volume yet":               {requests: "1Gi", wanted: "2Gi", class: grows},
		"larger than requested":       {requests: "2Gi", has: "3Gi", wanted: "2Gi"},
		"larger than the new size":    {requests: "4Gi", has: "4Gi", wanted: "2Gi"},
		"too small": {requests: "1Gi", has: "1Gi", wanted: "2Gi", class: grows, request: "2Gi",
			waiting: "expanding data-demo-0 from 1Gi to 2Gi"},
		"too small, already requested": {requests: "2Gi", has: "1Gi", wanted: "2Gi", class: grows,
			waiting: "expanding data-demo-0 from 1Gi to 2Gi"},
		"too small, and cannot grow": {requests: "1Gi", has: "1Gi", wanted: "2Gi", class: &storagev1.StorageClass{},
			refused: "cannot expand from 1Gi to 2Gi because StorageClass fast does not allow volume expansion. Set storage.size back to 1Gi"},
		"too small, class deleted":      {requests: "1Gi", has: "1Gi", wanted: "2Gi", refused: "cannot expand from 1Gi to 2Gi"},
		"not granted, reverted":         {requests: "10Ti", has: "1Gi", wanted: "1Gi", request: "1025Mi"},
		"not granted, already reverted": {requests: "1025Mi", has: "1Gi", wanted: "1Gi"},
		"not granted, partly reverted": {requests: "10Ti", has: "1Gi", wanted: "2Gi", request: "2Gi",
			waiting: "expanding data-demo-0 from 1Gi to 2Gi"},
		"not granted, set below capacity": {requests: "10Ti", has: "2Gi", wanted: "1Gi", request: "2049Mi"},
	} {
		t.Run(name, func(t *testing.T) {
			got := decideResize(newTestClaim(c.requests, c.has), resource.MustParse(c.wanted), c.class)
			request := ""
			if got.request != nil {
				request = got.request.String()
			}
			require.Equal(t, c.request, request)
			require.Equal(t, c.waiting, got.waiting)
			require.Contains(t, got.refused, c.refused)
			require.Equal(t, c.refused == "", got.refused == "")
		})
	}
}

func TestProvisioningProblemNamesStorageClass(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	made := func(ago time.Duration, edit func(*corev1.PersistentVolumeClaim)) *corev1.PersistentVolumeClaim {
		c := newTestClaim("1Gi", "")
		c.CreationTimestamp = metav1.NewTime(now.Add(-ago))
		edit(c)
		return c
	}
	asIs := func(*corev1.PersistentVolumeClaim) {}
	scheduled := func(c *corev1.PersistentVolumeClaim) {
		c.Annotations = map[string]string{"volume.kubernetes.io/selected-node": "worker"}
	}
	atOnce := &storagev1.StorageClass{}
	forPod := &storagev1.StorageClass{VolumeBindingMode: ptr.To(storagev1.VolumeBindingWaitForFirstConsumer)}
	require.Contains(t, provisioningProblem(made(0, asIs), nil, now), "no volume yet, because StorageClass fast does not exist")
	require.Empty(t, provisioningProblem(made(time.Second, asIs), atOnce, now), "provisioning may still be in progress")
	require.Contains(t, provisioningProblem(made(time.Hour, asIs), atOnce, now),
		"no volume from StorageClass fast after 2 minutes. `kubectl describe pvc --namespace shop`")
	require.Empty(t, provisioningProblem(made(time.Hour, asIs), forPod, now), "binding waits for the pod to be scheduled")
	require.Contains(t, provisioningProblem(made(time.Hour, scheduled), forPod, now), "from StorageClass fast")
	none := func(c *corev1.PersistentVolumeClaim) { c.Spec.StorageClassName = nil }
	require.Empty(t, provisioningProblem(made(0, none), nil, now))
	require.Contains(t, provisioningProblem(made(time.Hour, none), nil, now), "the default StorageClass (there is none)")
	require.Empty(t, provisioningProblem(newTestClaim("1Gi", "1Gi"), nil, now), "a volume outlives its class")
}

func TestSmallestGranted(t *testing.T) {
	spec := &v1alpha1.KVClusterSpec{Nodes: 2, Storage: v1alpha1.StorageSpec{Size: resource.MustParse("2Gi")}}
	claims := map[int]*corev1.PersistentVolumeClaim{0: newTestClaim("2Gi", "2Gi")}
	before := resource.MustParse("1Gi")
	require.Equal(t, before, smallestGranted(before, spec, claims), "one claim is missing")
	claims[1] = newTestClaim("2Gi", "1Gi")
	require.Equal(t, before, smallestGranted(before, spec, claims), "one claim is too small")
	claims[1] = newTestClaim("2Gi", "3Gi")
	require.Equal(t, spec.Storage.Size, smallestGranted(before, spec, claims))
}
