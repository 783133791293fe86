package kube

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

// fakePods runs one HTTP server per node, standing in for forwarded pod ports.
type fakePods struct {
	backups *targettest.Backups // shared by all nodes
	servers map[string]*httptest.Server
	ended   map[string]chan struct{}
	opened  atomic.Int32 // number of forwards opened
}

// fakeNode responds with a fixed status.
type fakeNode struct {
	cluster.Admin
	status *cluster.NodeStatus
}

func (n fakeNode) Status(context.Context) (*cluster.NodeStatus, error) { return n.status, nil }

func startPods(t *testing.T, observed *target.Observation) *fakePods {
	p := &fakePods{backups: targettest.NewBackups(), servers: map[string]*httptest.Server{}, ended: map[string]chan struct{}{}}
	for i := range observed.Nodes {
		name := objects.PodName("demo", i)
		observed.Nodes[i].Status.Name = name
		mux := http.NewServeMux()
		mux.Handle("/admin/", admin.NewHandler(fakeNode{status: observed.Nodes[i].Status}))
		mux.Handle("/admin/backups", admin.NewBackupHandler(p.backups))
		p.servers[name] = httptest.NewServer(mux)
		p.ended[name] = make(chan struct{})
		t.Cleanup(p.servers[name].Close)
	}
	return p
}

func (p *fakePods) forward(_ context.Context, _, pod string, port int) (string, <-chan struct{}, func(), error) {
	server := p.servers[pod]
	if server == nil || port != objects.PortPeer {
		return "", nil, nil, errors.New("no such pod")
	}
	p.opened.Add(1)
	return strings.TrimPrefix(server.URL, "http://"), p.ended[pod], func() {}, nil
}

func pod(i int) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: objects.PodName("demo", i), Labels: objects.SelectorLabels("demo")},
		Status: corev1.PodStatus{
			Phase:             corev1.PodRunning,
			Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
			ContainerStatuses: []corev1.ContainerStatus{{Name: objects.ContainerName, RestartCount: 2}},
		},
	}
}

// demo returns a healthy KVCluster and the ConfigMap with its record.
func demo(observed *target.Observation) (*v1alpha1.KVCluster, *corev1.ConfigMap) {
	kvc := &v1alpha1.KVCluster{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "demo", Generation: 4},
		Spec:       v1alpha1.KVClusterSpec{Nodes: int32(len(observed.Nodes)), ReplicationFactor: 3, Partitions: 16, VirtualNodes: 128},
		Status: v1alpha1.KVClusterStatus{
			ObservedGeneration: 4, Nodes: int32(len(observed.Nodes)), ClusterID: "c1",
			Conditions: []metav1.Condition{
				{Type: v1alpha1.ConditionAvailable, Status: metav1.ConditionTrue},
				{Type: v1alpha1.ConditionRebalanced, Status: metav1.ConditionTrue},
				{Type: v1alpha1.ConditionProgressing, Status: metav1.ConditionFalse},
			},
		},
	}
	data, err := objects.RecordData(observed.Record)
	if err != nil {
		panic(err) // encoding plain data cannot fail
	}
	return kvc, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "demo-map"}, Data: data}
}

// open returns a Cluster backed by a fake client that contains objs and a pod for each observed node.
func open(t *testing.T, observed *target.Observation, name string, objs ...client.Object) (*Cluster, client.Client, *fakePods) {
	t.Helper()
	p := startPods(t, observed)
	for i := range observed.Nodes {
		objs = append(objs, pod(i))
	}
	c := fake.NewClientBuilder().WithScheme(scheme()).WithObjects(objs...).WithStatusSubresource(&v1alpha1.KVCluster{}).Build()
	k, err := New(t.Context(), c, p.forward, "shop", name)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, k.Close()) })
	return k, c, p
}

func TestObserveCombinesOperatorAndNodeStatus(t *testing.T) {
	observed := targettest.Observe(4, 16, 3)
	kvc, record := demo(observed)
	k, _, p := open(t, observed, "", kvc, record)
	require.Equal(t, "KVCluster shop/demo", k.String(), "the name is optional when there is only one cluster")
	o, err := k.Observe(t.Context())
	require.NoError(t, err)
	require.True(t, o.Ready())
	s := o.Summarize()
	require.EqualValues(t, 16*101, s.Keys)
	require.Equal(t, 3, s.ReplicationFactor)
	require.Len(t, s.Nodes, 4)
	require.Equal(t, "demo-0", s.Nodes[0].Name)
	require.Equal(t, "UP", s.Nodes[0].State)
	require.Equal(t, 2, s.Nodes[0].Restarts)
	require.Equal(t, "demo-0.demo-nodes.shop.svc:6379", s.Nodes[0].RESP)
	require.NotNil(t, o.Record)

	_, err = k.Observe(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, 4, p.opened.Load(), "port forwards are reused")
	close(p.ended["demo-1"])
	_, err = k.Observe(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, 5, p.opened.Load(), "a closed port forward is reopened")
}

func TestObserveReportsPodProblems(t *testing.T) {
	observed := targettest.Observe(3, 16, 3)
	kvc, record := demo(observed)
	kvc.Spec.Nodes = 5
	k, c, _ := open(t, observed, "demo", kvc, record)
	pending := pod(3)
	pending.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{
		{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: "Unschedulable", Message: "0/3 nodes are available"},
	}}
	require.NoError(t, c.Create(t.Context(), pending))
	crashing := &corev1.Pod{}
	require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(pod(1)), crashing))
	crashing.Status.ContainerStatuses[0].State.Waiting = &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}
	crashing.Status.ContainerStatuses[0].LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: "Error", ExitCode: 2}
	require.NoError(t, c.Status().Update(t.Context(), crashing))

	o, err := k.Observe(t.Context())
	require.NoError(t, err)
	require.False(t, o.Settled, "there are fewer nodes than desired")
	require.Len(t, o.Nodes, 5)
	require.Equal(t, "its container is not running: CrashLoopBackOff", o.Nodes[1].Problem())
	require.Equal(t, "Error, exit code 2", o.Nodes[1].LastExit)
	require.Equal(t, "its pod is Pending: Unschedulable: 0/3 nodes are available", o.Nodes[3].Problem())
	require.Equal(t, "pod demo-4 does not exist", o.Nodes[4].Problem())
	require.True(t, o.Nodes[2].Up())
}

func TestObserveReportsOperatorProgress(t *testing.T) {
	observed := targettest.Observe(3, 16, 3)
	kvc, record := demo(observed)
	eta := metav1.NewTime(time.Now().Add(time.Minute))
	kvc.Status.Rebalance = v1alpha1.RebalanceStatus{
		Reason: "2 nodes joined", MovesDone: 1, MovesTotal: 5, Blocked: "waiting for demo-3", ETA: &eta,
	}
	kvc.Status.Conditions[1].Status = metav1.ConditionFalse
	kvc.Status.Conditions = append(kvc.Status.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionTrue, Reason: "NodeDown", Message: "demo-2 is down",
	})
	kvc.Generation, kvc.CreationTimestamp = 5, metav1.NewTime(time.Now().Add(-time.Hour))
	k, _, _ := open(t, observed, "demo", kvc, record)
	o, err := k.Observe(t.Context())
	require.NoError(t, err)
	require.False(t, o.Settled)
	require.Equal(t, []string{"waiting for demo-3", "NodeDown: demo-2 is down"}, o.Summarize().Blocked)
	require.Equal(t, "2 nodes joined", o.Notes[0])
	require.Equal(t, 5, o.Progress.MovesTotal)
	require.InDelta(t, time.Minute.Seconds(), o.Progress.ETA.Seconds(), 10)
	require.Contains(t, o.Stale, "the operator has not reconciled the spec")
}

func TestReportedProblems(t *testing.T) {
	status := func(degraded metav1.ConditionStatus, reason string) *v1alpha1.KVClusterStatus {
		return &v1alpha1.KVClusterStatus{
			Conditions: []metav1.Condition{
				{Type: v1alpha1.ConditionAvailable, Status: metav1.ConditionFalse, Reason: health.PartitionsUnavailable, Message: "1 of 4"},
				{Type: v1alpha1.ConditionDegraded, Status: degraded, Reason: reason, Message: "a summary"},
			},
			Problems: []v1alpha1.Problem{{Reason: health.PartitionsUnavailable, Message: "1 of 4"}, {Reason: health.NotOurs, Message: "a Service"}},
		}
	}
	unavailable := health.Problemf(health.PartitionsUnavailable, "1 of 4")
	require.Equal(t, []health.Finding{unavailable, health.Problemf(health.NotOurs, "a Service")},
		reportedProblems(status(metav1.ConditionTrue, health.PartitionsUnavailable)))
	// After a rollback of the operator, nothing updates or removes the list.
	require.Equal(t, []health.Finding{unavailable}, reportedProblems(status(metav1.ConditionFalse, health.AsExpected)))
	require.Equal(t, []health.Finding{unavailable, health.Problemf(health.DataLost, "a summary")},
		reportedProblems(status(metav1.ConditionTrue, health.DataLost)))
}

func TestScalingUpdatesSpec(t *testing.T) {
	observed := targettest.Observe(4, 16, 3)
	kvc, record := demo(observed)
	k, c, _ := open(t, observed, "demo", kvc, record)
	spec := func() (nodes, replicas int32) {
		var now v1alpha1.KVCluster
		require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(kvc), &now))
		return now.Spec.Nodes, now.Spec.ReplicationFactor
	}
	o, err := k.Observe(t.Context())
	require.NoError(t, err)
	require.Equal(t, "demo-4", k.NextName(o))
	require.NoError(t, k.AddNode(t.Context(), target.NewNode{Name: "demo-4"}))
	nodes, _ := spec()
	require.EqualValues(t, 5, nodes)
	require.NoError(t, k.RemoveNode(t.Context(), "demo-4"))
	require.NoError(t, k.RemoveNode(t.Context(), "demo-3"))
	require.NoError(t, k.SetReplicationFactor(t.Context(), 2))
	require.NoError(t, k.Rebalance(t.Context()))
	nodes, replicas := spec()
	require.EqualValues(t, []int32{3, 2}, []int32{nodes, replicas})

	for _, refused := range []error{
		k.AddNode(t.Context(), target.NewNode{Name: "demo-9"}), k.AddNode(t.Context(), target.NewNode{Name: "demo-3", Port: 5003}),
		k.RemoveNode(t.Context(), "demo-0"), k.RemoveNode(t.Context(), "demo-3"), k.RemoveNode(t.Context(), "other"),
	} {
		require.ErrorIs(t, refused, target.ErrRefused)
	}
	nodes, replicas = spec()
	require.EqualValues(t, []int32{3, 2}, []int32{nodes, replicas}, "a rejected request changes nothing")
}

func TestConcurrentSpecUpdates(t *testing.T) {
	observed := targettest.Observe(3, 16, 3)
	kvc, record := demo(observed)
	k, c, _ := open(t, observed, "demo", kvc, record)
	errs := make(chan error, 2)
	go func() { errs <- k.SetReplicationFactor(t.Context(), 2) }()
	go func() { errs <- k.AddNode(t.Context(), target.NewNode{Name: "demo-3"}) }()
	require.NoError(t, errors.Join(<-errs, <-errs))
	var now v1alpha1.KVCluster
	require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(kvc), &now))
	require.EqualValues(t, []int32{4, 2}, []int32{now.Spec.Nodes, now.Spec.ReplicationFactor})
}

func TestClusterNotFound(t *testing.T) {
	observed := targettest.Observe(0, 16, 1)
	k, c, _ := open(t, observed, "none")
	_, err := k.Observe(t.Context())
	require.ErrorIs(t, err, target.ErrUnreachable)
	require.ErrorContains(t, err, "KVCluster none not found in namespace shop")
	_, err = New(t.Context(), c, nil, "shop", "")
	require.ErrorContains(t, err, "no KVCluster found in namespace shop")
	for i := range 2 {
		require.NoError(t, c.Create(t.Context(),
			&v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprintf("c%d", i)}}))
	}
	_, err = New(t.Context(), c, nil, "shop", "")
	require.ErrorContains(t, err, "choose one with --cluster: c0 c1")
	_, err = Open(t.Context(), Options{Kubeconfig: "/no/such/file"})
	require.ErrorIs(t, err, target.ErrUnreachable)
}

func TestOpenWithoutKubeconfig(t *testing.T) {
	t.Setenv("KUBECONFIG", t.TempDir()+"/none")
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	_, err := Open(t.Context(), Options{})
	require.ErrorIs(t, err, target.ErrUnreachable)
	require.EqualError(t, err, "Kubernetes is not configured: set KUBECONFIG or pass --kubeconfig, as for kubectl")
}
