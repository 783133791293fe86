package kvcluster

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// newTestPod returns a ready pod with the given changes applied.
func newTestPod(name string, change ...func(*corev1.Pod)) *corev1.Pod {
	p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name, UID: "uid-of-" + "x"}, Spec: corev1.PodSpec{NodeName: "worker"}}
	ready(p)
	for _, c := range change {
		c(p)
	}
	return p
}

func ready(p *corev1.Pod) {
	p.Status = corev1.PodStatus{
		Phase:      corev1.PodRunning,
		Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
		ContainerStatuses: []corev1.ContainerStatus{{Name: objects.ContainerName,
			Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}},
	}
}

func starting(p *corev1.Pod) {
	p.Status = corev1.PodStatus{Phase: corev1.PodPending, ContainerStatuses: []corev1.ContainerStatus{{Name: objects.ContainerName,
		State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ContainerCreating"}}}}}
}

func unschedulable(p *corev1.Pod) {
	p.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{
		Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, Message: "no worker has room"}}}
}

func crashing(p *corev1.Pod) {
	p.Status = corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{Name: objects.ContainerName,
		RestartCount: 3, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}}}}
}

func stopping(p *corev1.Pod) { p.DeletionTimestamp = &metav1.Time{} }

// noon is the current time in these tests.
var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// healthyCluster returns a converged cluster of three nodes.
func healthyCluster() conditionInput {
	s := conditionInput{generation: 7, maintenance: maintenanceState{now: noon}, wanted: 3, replicas: 3, pods: map[int]*corev1.Pod{},
		result: &coordinator.Result{
			Initialized: true, ClusterID: "c", Epoch: 4, Converged: true,
			Health:   coordinator.Health{Partitions: 64, Available: 64, Full: 64, Lacking: map[string]int{}},
			Progress: coordinator.Progress{Percent: 100},
		}}
	for i, name := range []string{"demo-0", "demo-1", "demo-2"} {
		s.pods[i] = newTestPod(name)
		s.result.Members = append(s.result.Members,
			coordinator.MemberStatus{Name: name, Node: cluster.NodeID("node-" + name), State: cluster.MemberActive, Up: true})
	}
	return s
}

// withNodeDown makes node i unresponsive.
func (in conditionInput) withNodeDown(i int) conditionInput {
	in.result.Members[i].Up = false
	in.result.Members[i].Since = noon.Add(-time.Minute)
	in.result.Health.Lacking[in.result.Members[i].Name] = 64
	in.result.Members[i].Problem = "does not answer"
	return in
}

func (in conditionInput) blocked(reason coordinator.Reason, message string) conditionInput {
	in.result.Blocked = append(in.result.Blocked, coordinator.Blocked{Reason: reason, Message: message})
	return in
}

func (in conditionInput) moving() conditionInput {
	in.result.Converged = false
	in.result.Progress = coordinator.Progress{Active: true, MovesTotal: 10, MovesDone: 4, Percent: 40, Running: 2,
		ByCause: map[coordinator.Cause]int{coordinator.CauseBalance: 6}}
	return in
}

func TestConditions(t *testing.T) {
	with := func(s conditionInput, change func(*conditionInput)) conditionInput { change(&s); return s }
	for name, c := range map[string]struct {
		in conditionInput
		// in the order Available, Progressing, Rebalanced, Degraded
		want [4]string
		// a substring of one of the messages
		wantText string
	}{
		"at rest": {healthyCluster(),
			[4]string{"True AllPartitionsAvailable", "False Complete", "True Balanced", "False AsExpected"}, "epoch 4"},
		"splitting": {with(healthyCluster().moving(), func(s *conditionInput) {
			s.result.Progress.Splitting = "16 of 16 partitions are to be split: 9 nodes need 64"
		}),
			[4]string{"True AllPartitionsAvailable", "True Splitting", "False Splitting", "False AsExpected"}, "9 nodes need 64"},
		"merging": {with(healthyCluster(), func(s *conditionInput) { s.result.Progress.Merges, s.result.Progress.Cleanups = 4, 3 }),
			[4]string{"True AllPartitionsAvailable", "True Merging", "False Merging", "False AsExpected"}, "merging 4 partitions"},
		"being deleted": {with(healthyCluster(), func(s *conditionInput) { s.deleting, s.result = true, nil }),
			[4]string{"False Deleting", "True Deleting", "False Deleting", "False Deleting"}, ""},
		"not observed": {with(healthyCluster(), func(s *conditionInput) { s.result = nil }),
			[4]string{"Unknown NotObserved", "Unknown NotObserved", "Unknown NotObserved", "Unknown NotObserved"}, ""},
		"record unreadable": {with(healthyCluster(), func(s *conditionInput) { s.result, s.coordinatorErr = nil, "ConfigMap gone" }),
			[4]string{"Unknown RecordUnreadable", "Unknown RecordUnreadable", "Unknown RecordUnreadable",
				"True RecordUnreadable"}, "ConfigMap gone"},
		"starting": {with(healthyCluster(),
			func(s *conditionInput) { s.result = &coordinator.Result{} }).blocked(coordinator.ReasonWaitingForNodes, "waiting for demo-2"),
			[4]string{"False Starting", "True Starting", "False Starting", "False Starting"}, "waiting for demo-2"},
		"cannot start": {with(healthyCluster(),
			func(s *conditionInput) { s.result = &coordinator.Result{} }).blocked(coordinator.ReasonForeignData, "demo-0 belongs elsewhere"),
			[4]string{"False Starting", "False ForeignData", "False Starting", "True ForeignData"}, "demo-0 belongs elsewhere"},
		"crashes at startup": {with(healthyCluster(), func(s *conditionInput) {
			s.result = &coordinator.Result{Members: []coordinator.MemberStatus{{Name: "demo-0", Problem: "does not answer"}}}
			s.pods[0] = newTestPod("demo-0", crashing)
		}),
			[4]string{"False Starting", "True Starting", "False Starting", "True NodesDown"}, "CrashLoopBackOff"},
		"an object is refused": {with(healthyCluster(), func(s *conditionInput) {
			s.refusals = []health.Finding{{Reason: health.ApplyFailed, Message: "invalid affinity"}}
		}),
			[4]string{"True AllPartitionsAvailable", "False ApplyFailed", "True Balanced", "True ApplyFailed"}, "invalid affinity"},
		"moving": {healthyCluster().moving(),
			[4]string{"True AllPartitionsAvailable", "True Moving", "False Moving", "False AsExpected"}, "4 of 10 moves are done (left: Balance 6)"},
		"paused": {with(healthyCluster().moving(), func(s *conditionInput) { s.paused = true; s.result.Progress.Running = 0 }),
			[4]string{"True AllPartitionsAvailable", "False Paused", "False Paused", "False AsExpected"}, "6 moves are pending"},
		"paused while moves finish": {with(healthyCluster().moving(), func(s *conditionInput) { s.paused = true }),
			[4]string{"True AllPartitionsAvailable", "True Moving", "False Moving", "False AsExpected"}, ""},
		"insufficient capacity": {healthyCluster().blocked(coordinator.ReasonNotEnoughRoom, "demo-0 is full"),
			[4]string{"True AllPartitionsAvailable", "False NotEnoughRoom", "False NotEnoughRoom", "True NotEnoughRoom"}, "demo-0 is full"},
		"a member leaves": {with(healthyCluster(), func(s *conditionInput) {
			s.wanted = 2
			s.result.Members[2].State = cluster.MemberLeaving
			s.result.Kept = []coordinator.Removal{{MemberSlot: "demo-2",
				Proof: []coordinator.Check{{Name: "HoldsNothing", Message: "demo-2 holds 3 replicas"}}}}
		}),
			[4]string{"True AllPartitionsAvailable", "True ScalingIn", "False ScalingIn",
				"False AsExpected"}, "demo-2 is kept until it is confirmed empty: demo-2 holds 3 replicas"},
		"a pod is not a member yet": {with(healthyCluster(), func(s *conditionInput) {
			s.wanted, s.replicas = 4, 4
			s.result.Members = append(s.result.Members, coordinator.MemberStatus{Name: "demo-3"})
		}),
			[4]string{"True AllPartitionsAvailable", "True ScalingOut", "False ScalingOut", "False AsExpected"}, "not yet members: demo-3"},
		"a pod is replaced": {with(healthyCluster(), func(s *conditionInput) { s.pods[1] = newTestPod("demo-1", stopping) }),
			[4]string{"True AllPartitionsAvailable", "True PodsStarting", "False CopiesMissing",
				"False AsExpected"}, "partitions are missing a replica: demo-1 is stopping. Do not remove another pod or volume"},
		"a pod is gone": {with(healthyCluster(), func(s *conditionInput) { delete(s.pods, 1) }),
			[4]string{"True AllPartitionsAvailable", "True ScalingOut", "False CopiesMissing", "False AsExpected"}, "demo-1 has no pod"},
		"a volume is being deleted": {with(healthyCluster(), func(s *conditionInput) { s.maintenance.losingVolume = []string{"demo-1"} }),
			[4]string{"True AllPartitionsAvailable", "False Complete", "False CopiesMissing", "False AsExpected"}, "demo-1 is losing its volume"},
		"a replica is behind": {with(healthyCluster(), func(s *conditionInput) {
			s.result.Health.Full, s.result.Health.Lacking = 63, map[string]int{"demo-2": 1}
		}),
			[4]string{"True AllPartitionsAvailable", "False Complete", "False CopiesMissing",
				"False AsExpected"}, "demo-2 is not responding, or its replicas are not in sync (partitions: 1)"},
		"a replica lags for too long": {with(healthyCluster(), func(s *conditionInput) {
			s.result.Health.Full, s.result.Health.Lacking, s.maintenance.missingLong = 63, map[string]int{"demo-2": 1}, true
		}),
			[4]string{"True AllPartitionsAvailable", "False Complete", "False CopiesMissing", "True CopiesMissing"}, ""},
		"full replication is unconfirmed": {with(healthyCluster(), func(s *conditionInput) { s.result.Health.Full = 63 }),
			[4]string{"True AllPartitionsAvailable", "False Complete", "False CopiesMissing",
				"False AsExpected"}, "1 of 64 partitions are not confirmed"},
		"a pod starts": {with(healthyCluster().withNodeDown(1), func(s *conditionInput) { s.pods[1] = newTestPod("demo-1", starting) }),
			[4]string{"True AllPartitionsAvailable", "True PodsStarting", "False CopiesMissing", "False AsExpected"}, "not ready: demo-1"},
		"a pod takes too long to start": {with(healthyCluster().withNodeDown(1), func(s *conditionInput) {
			s.pods[1] = newTestPod("demo-1", starting)
			s.maintenance.now = noon.Add(startGrace)
		}),
			[4]string{"True AllPartitionsAvailable", "True PodsStarting", "False CopiesMissing",
				"True NodesDown"}, "demo-1: not responding since 11:59:00 UTC"},
		"a new pod waits for its volume": {with(healthyCluster().withNodeDown(1), func(s *conditionInput) {
			s.pods[1] = newTestPod("demo-1", unschedulable)
			s.pods[1].CreationTimestamp.Time = noon.Add(-time.Second)
		}),
			[4]string{"True AllPartitionsAvailable", "True PodsStarting", "False CopiesMissing", "False AsExpected"}, ""},
		"a pod cannot be scheduled": {with(healthyCluster().withNodeDown(1),
			func(s *conditionInput) { s.pods[1] = newTestPod("demo-1", unschedulable) }),
			[4]string{"True AllPartitionsAvailable", "True PodsStarting", "False CopiesMissing", "True NodesDown"}, "cannot be scheduled"},
		"a pod crashes": {with(healthyCluster().withNodeDown(1), func(s *conditionInput) { s.pods[1] = newTestPod("demo-1", crashing) }),
			[4]string{"True AllPartitionsAvailable", "True PodsStarting", "False CopiesMissing",
				"True NodesDown"}, "demo-1: does not answer; CrashLoopBackOff"},
		"a volume is lost": {with(healthyCluster().moving(), func(s *conditionInput) { s.result.Members[1].State = cluster.MemberLost }),
			[4]string{"True AllPartitionsAvailable", "True Moving", "False Moving", "True VolumeLost"}, "the volume of demo-1 is lost"},
		"a volume is replaced on purpose": {with(healthyCluster().moving(), func(s *conditionInput) {
			s.result.Members[1].State = cluster.MemberLost
			s.maintenance.replaced = map[cluster.NodeID]bool{s.result.Members[1].Node: true}
		}),
			[4]string{"True AllPartitionsAvailable", "True Moving", "False Moving", "False AsExpected"}, ""},
		"a volume waits to be replaced": {with(healthyCluster(), func(s *conditionInput) {
			s.maintenance.replacing = "raise replicationFactor first"
			s.refusals = []health.Finding{{Reason: health.StorageRefused, Message: "cannot grow"}}
		}),
			[4]string{"True AllPartitionsAvailable", "True ReplacingVolume", "True Balanced",
				"True StorageRefused"}, "raise replicationFactor first"},
		"the worst problem is first": {with(healthyCluster().withNodeDown(1).blocked(coordinator.ReasonQuorumLost, "partitions 3, 4"),
			func(s *conditionInput) {
				s.refusals = []health.Finding{{Reason: health.StorageRefused, Message: "data-demo-0 cannot grow"}}
				s.pods[1] = newTestPod("demo-1", crashing)
			}),
			[4]string{"True AllPartitionsAvailable", "False QuorumLost", "False QuorumLost", "True QuorumLost"},
			"partitions 3, 4. Besides: NodesDown: demo-1: does not answer; CrashLoopBackOff; StorageRefused: data-demo-0 cannot grow"},
		"moves are delayed briefly": {healthyCluster().moving().blocked(coordinator.ReasonWaiting, "demo-1 is being filled"),
			[4]string{"True AllPartitionsAvailable", "True Moving", "False Moving", "False AsExpected"}, "demo-1 is being filled"},
		"moves are delayed for too long": {with(healthyCluster().moving().blocked(coordinator.ReasonWaiting, "demo-1 is being drained"),
			func(s *conditionInput) { s.maintenance.waitsLong = true }),
			[4]string{"True AllPartitionsAvailable", "False Waiting", "False Waiting", "True Waiting"}, "demo-1 is being drained"},
		"about to stop": {with(healthyCluster().withNodeDown(1), func(s *conditionInput) { s.maintenance.stopBlocker = "demo-1 is away" }),
			[4]string{"True AllPartitionsAvailable", "True Stopping", "False CopiesMissing",
				"True NodesDown"}, "the pods will stop once all replicas are in sync: demo-1 is away"},
		"stopping": {with(healthyCluster().withNodeDown(1), func(s *conditionInput) { s.maintenance.stopped = true }),
			[4]string{"False Stopped", "True Stopping", "False Stopped", "False Stopped"}, "3 pods are stopping"},
		"stopped": {with(healthyCluster(), func(s *conditionInput) {
			s.maintenance.stopped, s.pods, s.result.Health = true, nil, coordinator.Health{Partitions: 64}
		}),
			[4]string{"False Stopped", "False Stopped", "False Stopped", "False Stopped"}, "spec.stopped to false"},
		"initial elections": {with(healthyCluster(), func(s *conditionInput) {
			s.result.Health.Available, s.result.Health.Full, s.maintenance.starting = 0, 0, true
		}),
			[4]string{"False Starting", "True Starting", "False Starting", "False Starting"}, ""},
		"ready pods do not respond": {with(healthyCluster().withNodeDown(0).withNodeDown(1).withNodeDown(2),
			func(s *conditionInput) { s.result.Health = coordinator.Health{Partitions: 64} }),
			[4]string{"Unknown NodesUnreachable", "Unknown NodesUnreachable", "Unknown NodesUnreachable",
				"Unknown NodesUnreachable"}, "unreachable from the operator"},
		"no node responds or is ready": {with(healthyCluster().withNodeDown(0).withNodeDown(1).withNodeDown(2), func(s *conditionInput) {
			s.result.Health = coordinator.Health{Partitions: 64}
			s.pods = map[int]*corev1.Pod{0: newTestPod("demo-0", starting), 1: newTestPod("demo-1", starting), 2: newTestPod("demo-2", starting)}
		}),
			[4]string{"False PartitionsUnavailable", "True PodsStarting", "Unknown NodesUnreachable",
				"True PartitionsUnavailable"}, "64 of 64 partitions"},
		"an election of normal duration": {with(healthyCluster(), func(s *conditionInput) {
			s.result.Health.Available, s.result.Health.Full, s.electing, s.maintenance.settling = 60, 60, true, true
		}),
			[4]string{"True AllPartitionsAvailable", "False Complete", "True Balanced", "False AsExpected"}, ""},
		"an election that does not end": {with(healthyCluster(), func(s *conditionInput) { s.result.Health.Available = 60 }),
			[4]string{"False PartitionsUnavailable", "False Complete", "Unknown NodesUnreachable",
				"True PartitionsUnavailable"}, "4 of 64 partitions"},
		"restarting": {with(healthyCluster(), func(s *conditionInput) {
			s.maintenance.restartPlan = restartPlan{pending: []string{"demo-1"}, waiting: "demo-2 is not ready"}
		}),
			[4]string{"True AllPartitionsAvailable", "True Restarting", "True Balanced",
				"False AsExpected"}, "pending restart: demo-1; waiting because demo-2 is not ready"},
		"growing volumes": {with(healthyCluster(), func(s *conditionInput) { s.growing = []string{"data-demo-0 grows"} }),
			[4]string{"True AllPartitionsAvailable", "True ResizingVolumes", "True Balanced", "False AsExpected"}, "data-demo-0 grows"},
		"a node reports a problem": {with(healthyCluster(), func(s *conditionInput) {
			sc := newScope(&v1alpha1.KVCluster{}, noon)
			sc.pods, sc.result = s.pods, s.result
			sc.nodeStatuses = map[string]cluster.NodeStatus{
				"demo-1": {Problems: []string{"a cold"}}, "demo-2": {Problems: []string{"the disk is full"}},
			}
			s.nodeFindings = sc.checkNodes()
		}),
			[4]string{"True AllPartitionsAvailable", "False Complete", "True Balanced", "True NodeProblems"},
			"node demo-1: a cold; node demo-2: the disk is full"},
	} {
		t.Run(name, func(t *testing.T) {
			got := conditions(c.in)
			require.Len(t, got, 4)
			var messages []string
			for i, conditionType := range []string{v1alpha1.ConditionAvailable, v1alpha1.ConditionProgressing, v1alpha1.ConditionRebalanced,
				v1alpha1.ConditionDegraded} {
				require.Equal(t, conditionType, got[i].Type)
				require.Equal(t, c.want[i], string(got[i].Status)+" "+got[i].Reason, "%s: %s", conditionType, got[i].Message)
				require.NotEmpty(t, got[i].Message)
				require.EqualValues(t, 7, got[i].ObservedGeneration)
				messages = append(messages, got[i].Message)
			}
			require.Contains(t, strings.Join(messages, "\n"), c.wantText)
		})
	}
}

func TestRejectedNodeReportsNoProblems(t *testing.T) {
	in := healthyCluster().withNodeDown(1)
	s := newScope(&v1alpha1.KVCluster{}, noon)
	s.pods, s.result = in.pods, in.result
	s.nodeStatuses = map[string]cluster.NodeStatus{"demo-1": {ClusterID: "another", Problems: []string{"the disk is full"}}}
	require.Empty(t, s.checkNodes())
}

func TestConditionMessageIsTruncated(t *testing.T) {
	c := condition.True("Reason", "%s", strings.Repeat("ü", 5000)).WithType("Type")
	require.LessOrEqual(t, len(c.Message), 1024)
	require.True(t, strings.HasSuffix(c.Message, "..."))
}

func TestGracePeriods(t *testing.T) {
	unhealthy := coordinator.Health{Partitions: 64, Available: 63, Full: 63}
	newCondition := func(condition, reason string, status metav1.ConditionStatus) metav1.Condition {
		return metav1.Condition{Type: condition, Reason: reason, Status: status}
	}
	now := noon
	runner := &coordinatorRunner{timers: conditionTimers{}}
	observe := func(after time.Duration, h coordinator.Health, before ...metav1.Condition) *scope {
		now = now.Add(after)
		s := newScope(&v1alpha1.KVCluster{Status: v1alpha1.KVClusterStatus{Conditions: before}}, now)
		s.applyGracePeriods(runner, &coordinator.Result{Initialized: true, Health: h}, now)
		return s
	}
	available := newCondition(v1alpha1.ConditionAvailable, health.AllPartitionsAvailable, metav1.ConditionTrue)
	balanced := newCondition(v1alpha1.ConditionRebalanced, health.Balanced, metav1.ConditionTrue)
	healthy := coordinator.Health{Partitions: 64, Available: 64, Full: 64}

	require.False(t, observe(0, healthy, available, balanced).electing)
	s := observe(0, unhealthy, available, balanced)
	require.True(t, s.electing && s.maintenance.settling && !s.maintenance.starting)
	require.True(t, observe(electionGrace-time.Millisecond, unhealthy, available, balanced).electing)
	require.False(t, observe(0, unhealthy, available).maintenance.settling, "a cluster that was not balanced is not settling")
	s = observe(time.Millisecond, unhealthy, available, balanced)
	require.False(t, s.electing || s.maintenance.settling || s.maintenance.missingLong)
	require.True(t, observe(startGrace, unhealthy, available).maintenance.missingLong)
	require.False(t, observe(0, healthy).electing)
	require.True(t, observe(0, unhealthy, available).electing, "the grace period restarts after recovery")

	observe(0, healthy)
	require.True(t, observe(0, unhealthy).maintenance.starting, "there is no previous condition")
	starts := newCondition(v1alpha1.ConditionAvailable, health.Starting, metav1.ConditionFalse)
	require.True(t, observe(startGrace-1, unhealthy, starts).maintenance.starting)
	require.False(t, observe(1, unhealthy, starts).maintenance.starting)
}
