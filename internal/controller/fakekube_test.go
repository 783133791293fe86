package controller

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator/coordtest"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

// fakeKube simulates, for one namespace, the components that a bare API server lacks: the StatefulSet controller, the
// scheduler, the kubelet, the volume provisioner and the disruption controller. Each running pod is a simulated node.
type fakeKube struct {
	ns    string
	data  *coordtest.Cluster
	stale atomic.Bool // seen is out of date
	// identities holds the certificates that were parsed, by the resource version of their Secret, and those that were checked.
	identities sync.Map

	mu             sync.Mutex
	seen           namespaceObjects
	standby        *cluster.StandbyStatus
	unschedulable  map[string]bool      // pods that cannot be scheduled
	slowStart      map[string]bool      // pods that are scheduled, but whose containers do not start yet
	setsIgnored    bool                 // the StatefulSet controller is behind
	badImages      map[string]bool      // images that cannot be pulled
	quota          string               // if set, pod creation fails with this message
	backsOff       bool                 // after such a failure, the StatefulSet controller waits for a change of the StatefulSet
	failedVersion  string               // of the StatefulSet, at that failure
	restarts       []string             // pods that were stopped, in order
	maxNotReady    int                  // peak number of unready pods while watching is set
	deadMachine    map[string]bool      // pods whose kubelet is gone
	machines       map[string]string    // the Kubernetes node of each pod, if not the default
	strandedClaims map[string]types.UID // by pod: a claim whose volume no machine can mount
	watching       bool
	// expansion, if set, is the condition that a claim gets instead of a larger capacity. A new pod completes a pending one.
	expansion *corev1.PersistentVolumeClaimCondition

	nodesMu      sync.Mutex                // guards the fields below
	nodes        map[string]corev1.PodSpec // specs of the running pods
	users        *access.Users             // the nodes' user list
	maps         map[string]cluster.Settings
	backups      fakeBackups
	origin       *cluster.OriginStatus // of every node
	imageFormats map[string]int        // the format of each image, if not formats.Latest
	memoryFull   bool
	evicts       bool // the nodes have an eviction policy
}

// namespaceObjects holds the objects that a fakeKube acts on.
type namespaceObjects struct {
	sets    appsv1.StatefulSetList
	pods    corev1.PodList
	claims  corev1.PersistentVolumeClaimList
	budgets policyv1.PodDisruptionBudgetList
}

// workers is the number of Kubernetes nodes.
const workers = 6

// zones holds the zones that the Kubernetes nodes are assigned to in turn.
var zones = []string{"zone-a", "zone-b", "zone-c"}

func workerOf(ordinal int) string { return fmt.Sprintf("worker-%d", ordinal%workers) }

func newFakeKube(ns string) *fakeKube {
	return &fakeKube{ns: ns, data: coordtest.New(), unschedulable: map[string]bool{}, badImages: map[string]bool{},
		slowStart: map[string]bool{}, deadMachine: map[string]bool{}, machines: map[string]string{}, imageFormats: map[string]int{},
		nodes: map[string]corev1.PodSpec{}, users: access.Open(), maps: map[string]cluster.Settings{}}
}

// fakeKubes holds the running *fakeKube of each namespace.
var fakeKubes sync.Map

// watchForFakeKubes tells each fakeKube when objects in its namespace change, so that it need not poll the API server.
func watchForFakeKubes(ctx context.Context) (err error) {
	informers, err = cache.New(apiConfig, cache.Options{Scheme: scheme, Mapper: api.RESTMapper()})
	if err != nil {
		return err
	}
	for _, kind := range []client.Object{
		&appsv1.StatefulSet{}, &corev1.Pod{}, &corev1.PersistentVolumeClaim{}, &policyv1.PodDisruptionBudget{}, &batchv1.Job{},
	} {
		informer, err := informers.GetInformer(ctx, kind)
		if err != nil {
			return err
		}
		changed := func(o any) {
			name, _ := toolscache.DeletionHandlingObjectToName(o) // fails only for objects without metadata
			if k, ok := fakeKubes.Load(name.Namespace); ok {
				k.(*fakeKube).stale.Store(true)
			}
		}
		handler := toolscache.ResourceEventHandlerFuncs{AddFunc: changed, DeleteFunc: changed, UpdateFunc: func(_, o any) { changed(o) }}
		if _, err := informer.AddEventHandler(handler); err != nil {
			return err
		}
	}
	go func() { _ = informers.Start(ctx) }() // fails only if it was started before
	informers.WaitForCacheSync(ctx)
	return nil
}

// run runs the simulation until ctx is canceled.
func (k *fakeKube) run(ctx context.Context, t *testing.T) {
	fakeKubes.Store(k.ns, k)
	defer fakeKubes.Delete(k.ns)
	k.stale.Store(true)
	for ctx.Err() == nil {
		err := k.step(ctx)
		if err != nil && ctx.Err() == nil && !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) && !apierrors.IsAlreadyExists(err) {
			t.Errorf("the fake Kubernetes failed: %v", err)
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// write must wrap every write to the API server, so that the next step does not depend on the watch to see it.
func (k *fakeKube) write(err error) error {
	k.stale.Store(true)
	return err
}

func (k *fakeKube) step(ctx context.Context) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.stale.Swap(false) {
		k.seen = namespaceObjects{}
		for _, l := range []client.ObjectList{&k.seen.sets, &k.seen.pods, &k.seen.claims, &k.seen.budgets} {
			if err := api.List(ctx, l, client.InNamespace(k.ns)); err != nil {
				return err
			}
		}
		if err := k.runJobs(ctx); err != nil {
			k.stale.Store(true)
			return err
		}
	}
	sets, pods, claims, budgets := k.seen.sets, k.seen.pods, k.seen.claims, k.seen.budgets
	if changed, err := k.transferPods(ctx, sets.Items, pods.Items); changed || err != nil {
		return err
	}
	for i := range claims.Items {
		if err := k.volume(ctx, &claims.Items[i], pods.Items); err != nil {
			return err
		}
	}
	ready := 0
	for i := range pods.Items {
		ok, err := k.kubelet(ctx, &pods.Items[i], sets.Items)
		if err != nil {
			return err
		}
		if ok {
			ready++
		}
	}
	if k.watching {
		k.maxNotReady = max(k.maxNotReady, len(pods.Items)-ready)
	}
	for i := range sets.Items {
		if err := k.statefulSet(ctx, &sets.Items[i], pods.Items, claims.Items); err != nil {
			return err
		}
	}
	for i := range budgets.Items {
		if err := k.budget(ctx, &budgets.Items[i], len(pods.Items), ready); err != nil {
			return err
		}
	}
	return nil
}

// transferPods orphans the pods of a StatefulSet that is deleted without them, and lets its successor adopt them. It reports whether
// it changed anything.
func (k *fakeKube) transferPods(ctx context.Context, sets []appsv1.StatefulSet, pods []corev1.Pod) (bool, error) {
	for i := range sets {
		set := &sets[i]
		orphaning := slices.Contains(set.Finalizers, metav1.FinalizerOrphanDependents)
		for j := range pods {
			pod := &pods[j]
			switch {
			case orphaning && metav1.IsControlledBy(pod, set):
				pod.OwnerReferences = nil
			case !orphaning && len(pod.OwnerReferences) == 0 && pod.Labels[appsv1.ControllerRevisionHashLabelKey] != "":
				pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("StatefulSet"))}
			default:
				continue
			}
			return true, k.write(api.Update(ctx, pod))
		}
		if orphaning {
			set.Finalizers = nil
			return true, k.write(api.Update(ctx, set))
		}
	}
	return false, nil
}

// statefulSet creates and deletes pods, as with parallel pod management.
func (k *fakeKube) statefulSet(
	ctx context.Context, sts *appsv1.StatefulSet, pods []corev1.Pod, claims []corev1.PersistentVolumeClaim,
) error {
	if k.setsIgnored {
		return nil
	}
	have := map[string]bool{}
	for i := range pods {
		have[pods[i].Name] = true
		if n, ok := objects.Ordinal(sts.Name, pods[i].Name); ok && n >= int(*sts.Spec.Replicas) && pods[i].DeletionTimestamp == nil {
			if err := k.write(api.Delete(ctx, &pods[i])); err != nil {
				return err
			}
		}
	}
	for i := range int(*sts.Spec.Replicas) {
		if name := objects.PodName(sts.Name, i); !have[name] {
			if err := k.createPod(ctx, sts, i, claims); err != nil {
				return err
			}
		}
	}
	status := appsv1.StatefulSetStatus{
		ObservedGeneration: sts.Generation,
		UpdateRevision:     revision(sts), CurrentRevision: revision(sts),
	}
	if equality.Semantic.DeepEqual(sts.Status, status) {
		return nil
	}
	sts.Status = status
	return k.write(api.Status().Update(ctx, sts))
}

func revision(sts *appsv1.StatefulSet) string {
	b, _ := json.Marshal(sts.Spec.Template) // API types always encode
	sum := sha256.Sum256(b)
	return sts.Name + "-" + hex.EncodeToString(sum[:5])
}

func (k *fakeKube) createPod(ctx context.Context, sts *appsv1.StatefulSet, ordinal int, claims []corev1.PersistentVolumeClaim) error {
	template := sts.Spec.VolumeClaimTemplates[0]
	claimName := objects.ClaimName(sts.Name, ordinal)
	i := slices.IndexFunc(claims, func(c corev1.PersistentVolumeClaim) bool { return c.Name == claimName })
	switch {
	case i >= 0 && claims[i].DeletionTimestamp != nil:
		return nil // the pod waits until the old claim is gone
	case i < 0:
		claim := &corev1.PersistentVolumeClaim{
			ObjectMeta: metav1.ObjectMeta{Namespace: k.ns, Name: claimName, Labels: template.Labels},
			Spec:       template.Spec,
		}
		if err := k.write(api.Create(ctx, claim)); err != nil {
			return err
		}
	}
	if k.backsOff && k.failedVersion == sts.ResourceVersion {
		return nil
	}
	if k.quota != "" {
		k.failedVersion = sts.ResourceVersion
		return k.recordFailedCreate(ctx, sts, ordinal)
	}
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: k.ns, Name: objects.PodName(sts.Name, ordinal),
			Labels: maps.Clone(sts.Spec.Template.Labels), Annotations: sts.Spec.Template.Annotations,
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(sts, appsv1.SchemeGroupVersion.WithKind("StatefulSet"))},
		},
		Spec: *sts.Spec.Template.Spec.DeepCopy(),
	}
	pod.Labels[appsv1.ControllerRevisionHashLabelKey] = revision(sts)
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: template.Name, VolumeSource: corev1.VolumeSource{
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claimName}}})
	return k.write(api.Create(ctx, pod))
}

// recordFailedCreate emits the StatefulSet controller's event for a rejected pod.
func (k *fakeKube) recordFailedCreate(ctx context.Context, sts *appsv1.StatefulSet, ordinal int) error {
	pod, now := objects.PodName(sts.Name, ordinal), metav1.Now()
	return client.IgnoreAlreadyExists(api.Create(ctx, &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: k.ns, Name: pod + ".refused"},
		InvolvedObject: corev1.ObjectReference{APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: k.ns, Name: sts.Name, UID: sts.UID},
		Type:           corev1.EventTypeWarning, Reason: "FailedCreate", FirstTimestamp: now, LastTimestamp: now,
		Message: fmt.Sprintf("Create Pod %s in StatefulSet %s failed error: pods %q is forbidden: %s", pod, sts.Name, pod, k.quota),
	}))
}

// kubelet advances a pod by one step and reports whether it is ready. It also schedules pods and deletes those whose
// StatefulSet is gone.
func (k *fakeKube) kubelet(ctx context.Context, pod *corev1.Pod, sets []appsv1.StatefulSet) (bool, error) {
	owner := metav1.GetControllerOf(pod)
	ownerGone := owner != nil && !slices.ContainsFunc(sets, func(s appsv1.StatefulSet) bool { return s.UID == owner.UID })
	switch {
	case k.deadMachine[pod.Name] && pod.Spec.NodeName != "":
		k.data.Stop(pod.Name)
		status := *pod.Status.DeepCopy()
		status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse}}
		return false, k.podStatus(ctx, pod, status)
	case pod.DeletionTimestamp != nil:
		k.restarts = append(k.restarts, pod.Name)
		if k.data.NodeID(pod.Name) != "" {
			k.data.Stop(pod.Name)
		}
		return false, k.write(api.Delete(ctx, pod, client.GracePeriodSeconds(0)))
	case ownerGone:
		return false, k.write(api.Delete(ctx, pod))
	case pod.Spec.NodeName == "" && (k.unschedulable[pod.Name] || k.isStranded(pod)):
		return false, k.podStatus(ctx, pod, corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{
			Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, Message: "no worker has room"}}})
	case pod.Spec.NodeName == "":
		delete(k.deadMachine, pod.Name)
		n, _ := objects.Ordinal(pod.Labels[objects.LabelInstance], pod.Name)
		return false, k.write(api.SubResource("binding").Create(ctx, pod,
			&corev1.Binding{Target: corev1.ObjectReference{Kind: "Node", Name: cmp.Or(k.machines[pod.Name], workerOf(n))}}))
	case k.slowStart[pod.Name]:
		return false, nil
	case k.badImages[pod.Spec.Containers[0].Image]:
		return false, k.podStatus(ctx, pod, corev1.PodStatus{Phase: corev1.PodPending, ContainerStatuses: []corev1.ContainerStatus{{
			Name: objects.ContainerName, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff"}}}}})
	}
	if pod.Status.Phase != corev1.PodRunning {
		k.data.AddNode(pod.Name, "")
		k.withNodeState(func(k *fakeKube) { k.nodes[pod.Name] = pod.Spec })
	}
	status, err := k.data.Dial(coordinator.MemberSlot{Name: pod.Name}).Status(ctx)
	ready := err == nil && status.ClusterID != ""
	if errors.Is(err, context.DeadlineExceeded) {
		ready = podReady(pod) // only the operator is partitioned, not the kubelet
	}
	var containers []corev1.ContainerStatus
	for _, c := range pod.Spec.Containers {
		status := corev1.ContainerStatus{Name: c.Name, Ready: ready && !k.badImages[c.Image], Started: ptr.To(!k.badImages[c.Image])}
		status.Resources = &c.Resources // shows the API server that the kubelet can resize pods
		if k.badImages[c.Image] {
			status.State.Waiting = &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff"}
		} else {
			status.State.Running = &corev1.ContainerStateRunning{}
		}
		containers, ready = append(containers, status), status.Ready
	}
	return ready, k.podStatus(ctx, pod, corev1.PodStatus{
		Phase: corev1.PodRunning, PodIP: "10.0.0.1", PodIPs: []corev1.PodIP{{IP: "10.0.0.1"}},
		HostIP: hostIP, HostIPs: []corev1.HostIP{{IP: hostIP}},
		Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, Status: conditionStatus(ready)}},
		ContainerStatuses: containers,
	})
}

// isStranded reports whether a pod still has a claim in strandedClaims, or has not got its new one yet.
func (k *fakeKube) isStranded(pod *corev1.Pod) bool {
	old, stranded := k.strandedClaims[pod.Name]
	return stranded && !slices.ContainsFunc(k.seen.claims.Items, func(c corev1.PersistentVolumeClaim) bool {
		return c.Name == "data-"+pod.Name && c.UID != old
	})
}

// hostIP is the address of every Kubernetes node.
const hostIP = "192.0.2.1"

func conditionStatus(ok bool) corev1.ConditionStatus {
	if ok {
		return corev1.ConditionTrue
	}
	return corev1.ConditionFalse
}

func (k *fakeKube) podStatus(ctx context.Context, pod *corev1.Pod, status corev1.PodStatus) error {
	status.QOSClass = pod.Status.QOSClass
	if equality.Semantic.DeepEqual(pod.Status, status) {
		return nil
	}
	pod.Status = status
	return k.write(api.Status().Update(ctx, pod))
}

// volume binds the claims of scheduled pods, expands them on request, and removes deleted claims and their data once no
// pod uses them.
func (k *fakeKube) volume(ctx context.Context, claim *corev1.PersistentVolumeClaim, pods []corev1.Pod) error {
	i := slices.IndexFunc(pods, func(p corev1.Pod) bool { return "data-"+p.Name == claim.Name })
	switch {
	case claim.DeletionTimestamp != nil && claim.Status.Phase != corev1.ClaimLost && k.isReserved(ctx, claim):
		claim.Status.Phase = corev1.ClaimLost
		return k.write(api.Status().Update(ctx, claim))
	case claim.DeletionTimestamp != nil && i < 0 && !slices.Contains(claim.Finalizers, objects.FinalizerHoldsData):
		if claim.Status.Phase != corev1.ClaimLost { // otherwise the next claim gets the volume
			k.data.RemoveNode(claim.Name[len("data-"):])
		}
		claim.Finalizers = nil
		return k.write(api.Update(ctx, claim))
	case claim.DeletionTimestamp != nil:
		return nil
	case claim.Spec.VolumeName == "" && i >= 0 && pods[i].Spec.NodeName != "":
		claim.Spec.VolumeName = "pv-" + string(claim.UID)
		return k.write(api.Update(ctx, claim))
	case claim.Spec.VolumeName != "" && !claim.Status.Capacity.Storage().Equal(*claim.Spec.Resources.Requests.Storage()):
		if k.expansion != nil && len(claim.Status.Conditions) == 0 {
			claim.Status.Conditions = []corev1.PersistentVolumeClaimCondition{*k.expansion}
			return k.write(api.Status().Update(ctx, claim))
		}
		if k.expansion != nil && (i < 0 || pods[i].CreationTimestamp.Before(&k.expansion.LastTransitionTime)) {
			return nil
		}
		claim.Status.Phase, claim.Status.Conditions = corev1.ClaimBound, nil
		claim.Status.Capacity = corev1.ResourceList{corev1.ResourceStorage: *claim.Spec.Resources.Requests.Storage()}
		return k.write(api.Status().Update(ctx, claim))
	}
	return nil
}

// isReserved reports whether the volume of a claim refers to it only by name. See testEnv.createVolumes.
func (k *fakeKube) isReserved(ctx context.Context, claim *corev1.PersistentVolumeClaim) bool {
	volume := &corev1.PersistentVolume{}
	return informers.Get(ctx, client.ObjectKey{Name: claim.Spec.VolumeName}, volume) == nil && volume.Spec.ClaimRef.UID == ""
}

func (k *fakeKube) budget(ctx context.Context, b *policyv1.PodDisruptionBudget, pods, ready int) error {
	desired := max(0, pods-b.Spec.MaxUnavailable.IntValue())
	status := policyv1.PodDisruptionBudgetStatus{
		ObservedGeneration: b.Generation, CurrentHealthy: int32(ready), DesiredHealthy: int32(desired), ExpectedPods: int32(pods),
		DisruptionsAllowed: int32(max(0, ready-desired)), Conditions: b.Status.Conditions,
	}
	if equality.Semantic.DeepEqual(b.Status, status) {
		return nil
	}
	b.Status = status
	return k.write(api.Status().Update(ctx, b))
}

// set calls change with k.mu held.
func (k *fakeKube) set(change func(k *fakeKube)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	change(k)
	k.stale.Store(true) // a Job may be able to run now
}

func podReady(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}
