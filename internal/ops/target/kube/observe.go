package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// Observe implements target.Target.
func (cl *Cluster) Observe(ctx context.Context) (*target.Observation, error) {
	return target.ObserveStable(ctx, cl.observeOnce, target.IsElecting)
}

func (cl *Cluster) observeOnce(ctx context.Context) (*target.Observation, error) {
	kvc, err := cl.get(ctx)
	if err != nil {
		return nil, err
	}
	var pods corev1.PodList
	if err := cl.client.List(ctx, &pods, client.InNamespace(cl.key.Namespace),
		client.MatchingLabelsSelector{Selector: objects.Selector(cl.key.Name)}); err != nil {
		return nil, unreachable("list the pods of %s: %w", cl, err)
	}
	o := observationFromStatus(kvc)
	o.Name, o.At = cl.String(), time.Now()
	o.Namespace, o.Object = cl.key.Namespace, "kvcluster/"+cl.key.Name
	o.Nodes = nodesOf(kvc, pods.Items)
	cl.operator.checkHealth(ctx, kvc, o)
	if slices.ContainsFunc(o.Nodes, func(n target.Node) bool { return n.Err != nil }) && !o.Stopped {
		cl.explainVolumes(ctx, o)
	}
	if err := cl.refreshIdentity(ctx, kvc); err != nil {
		for i := range o.Nodes {
			o.Nodes[i].Err = cmp.Or(o.Nodes[i].Err, err)
		}
	}
	cl.pollNodes(ctx, o)
	for i := range o.Nodes {
		if n := &o.Nodes[i]; n.Err != nil && n.NotReady == podStopping {
			n.Err = errors.New(podStopping) // more informative than the request error
		}
	}

	var cm corev1.ConfigMap
	if o.RecordErr = cl.client.Get(ctx, types.NamespacedName{Namespace: cl.key.Namespace, Name: objects.RecordName(cl.key.Name)},
		&cm); o.RecordErr == nil {
		o.Record, o.RecordErr = objects.ReadRecord(&cm)
	} else if kvc.Status.ClusterID == "" {
		o.RecordErr = nil // a new cluster has no record yet
	}
	o.MarkAbandoned()
	return o, nil
}

// pollNodes fetches the status of the nodes whose pods are running.
func (cl *Cluster) pollNodes(ctx context.Context, o *target.Observation) {
	podErrors := map[string]error{}
	for i := range o.Nodes {
		podErrors[o.Nodes[i].Name] = o.Nodes[i].Err
	}
	cl.poller.Poll(ctx, o.Nodes, func(ctx context.Context, node string) (string, error) {
		if err := podErrors[node]; err != nil {
			return "", err
		}
		return cl.Address(ctx, node, target.Peer)
	})
}

// observationFromStatus builds an observation from the KVCluster's spec and status.
func observationFromStatus(kvc *v1alpha1.KVCluster) *target.Observation {
	s := &kvc.Status
	is := func(condition string) bool { return meta.IsStatusConditionTrue(s.Conditions, condition) }
	nodes, replicas := int(cmp.Or(kvc.Spec.DesiredNodes(), 3)), int(cmp.Or(kvc.Spec.ReplicationFactor, coordinator.DefaultReplicationFactor))
	o := &target.Observation{
		Stopped: kvc.Spec.Stopped, Paused: kvc.Spec.Paused, Merges: s.Rebalance.Merges,
		Desired: target.DesiredState{
			Nodes: nodes, NodesMultipleOf: int(kvc.Spec.NodesMultipleOf), ReplicationFactor: replicas,
			Partitions:   max(int(kvc.Spec.Partitions), 1),
			Goal:         objects.GoalOf(kvc.Spec.Rebalance.Goal),
			VirtualNodes: int(cmp.Or(kvc.Spec.VirtualNodes, coordinator.DefaultVirtualNodes)),
			HoldFormat:   kvc.Spec.HoldFormat,
		},
		Available: is(v1alpha1.ConditionAvailable),
		Progress: target.Progress{
			MovesDone: int(s.Rebalance.MovesDone), MovesTotal: int(s.Rebalance.MovesTotal),
			BytesDone: uint64(s.Rebalance.BytesDone), BytesTotal: uint64(s.Rebalance.BytesTotal),
		},
	}
	o.IgnoresEarlierBackups = kvc.Annotations[objects.AnnotationIgnoreEarlierBackups] == "true"
	if c := meta.FindStatusCondition(s.Conditions, v1alpha1.ConditionPasswordsDiffer); c != nil {
		o.PasswordsDiffer = c.Message
	}
	if c := meta.FindStatusCondition(s.Conditions, v1alpha1.ConditionUnprotected); c != nil {
		o.Unprotected.Reason, o.Unprotected.Message = c.Reason, c.Message
	}
	current := s.ObservedGeneration == kvc.Generation
	o.Settled = current && is(v1alpha1.ConditionRebalanced) && !is(v1alpha1.ConditionProgressing) && s.Nodes == kvc.Spec.DesiredNodes()
	if s.Rebalance.ETA != nil {
		o.Progress.ETA = max(time.Until(s.Rebalance.ETA.Time), 0)
	}
	if s.Rebalance.Reason != "" {
		o.Notes = append(o.Notes, s.Rebalance.Reason)
	}
	if c := meta.FindStatusCondition(s.Conditions, v1alpha1.ConditionProgressing); c != nil && c.Status == metav1.ConditionTrue {
		o.Notes = append(o.Notes, c.Message)
	}
	o.Blocked = reportedProblems(s)
	return o
}

// reportedProblems returns what the operator says is wrong, or keeps the cluster from serving. A requested stop is neither.
func reportedProblems(s *v1alpha1.KVClusterStatus) (found []health.Finding) {
	add := func(f health.Finding) {
		if f.Reason != health.Stopped && !slices.Contains(found, f) {
			found = append(found, f)
		}
	}
	if s.Rebalance.Blocked != "" {
		add(health.FromLine(s.Rebalance.Blocked))
	}
	for _, c := range s.Conditions {
		isDegraded := c.Type == v1alpha1.ConditionDegraded && c.Status == metav1.ConditionTrue
		isUnavailable := c.Type == v1alpha1.ConditionAvailable && c.Status == metav1.ConditionFalse
		switch {
		case isDegraded && len(s.Problems) > 0 && s.Problems[0].Reason == c.Reason:
			for _, p := range s.Problems {
				add(health.Problemf(p.Reason, "%s", p.Message))
			}
		case isDegraded, isUnavailable:
			add(health.Problemf(c.Reason, "%s", c.Message))
		}
	}
	return found
}

// nodesOf returns a node for every pod that is desired, exists, or is still a cluster member.
func nodesOf(kvc *v1alpha1.KVCluster, pods []corev1.Pod) []target.Node {
	wanted := int(cmp.Or(kvc.Spec.DesiredNodes(), 3))
	n := wanted
	byOrdinal := map[int]*corev1.Pod{}
	for i := range pods {
		if ordinal, ok := objects.Ordinal(kvc.Name, pods[i].Name); ok {
			byOrdinal[ordinal] = &pods[i]
			n = max(n, ordinal+1)
		}
	}
	zones := map[string]string{}
	for _, m := range kvc.Status.Members {
		if ordinal, ok := objects.Ordinal(kvc.Name, m.Name); ok && m.State != v1alpha1.MemberLost {
			zones[m.Name] = m.Zone
			n = max(n, ordinal+1)
		}
	}
	nodes := make([]target.Node, n)
	for i := range nodes {
		name := objects.PodName(kvc.Name, i)
		host := objects.PodHost(kvc.Namespace, kvc.Name, name)
		nodes[i] = target.Node{Name: name, Zone: zones[name], Leaving: i >= wanted, PolledAt: time.Now(), Addresses: map[target.Port]string{}}
		for port, number := range portNumbers {
			nodes[i].Addresses[port] = fmt.Sprintf("%s:%d", host, number)
		}
		describePod(&nodes[i], byOrdinal[i])
	}
	return nodes
}

// podStopping is the NotReady reason of a node whose pod is being deleted.
const podStopping = "its pod is stopping"

// podStartTime is how long a pod may need to get its volume and to start.
const podStartTime = 2 * time.Minute

// describePod fills in n from its pod, which may be nil. It sets n.Err if the node is not running and need not be
// polled.
func describePod(n *target.Node, pod *corev1.Pod) {
	if pod == nil {
		n.Err = fmt.Errorf("pod %s does not exist", n.Name)
		return
	}
	n.PodUID, n.Machine = string(pod.UID), pod.Spec.NodeName
	n.PodChanging = time.Since(cmp.Or(pod.DeletionTimestamp, &pod.CreationTimestamp).Time) < podStartTime
	for _, c := range pod.Status.ContainerStatuses {
		if c.Name != objects.ContainerName {
			continue
		}
		n.Restarts = int(c.RestartCount)
		if end := c.LastTerminationState.Terminated; end != nil {
			n.LastExit = fmt.Sprintf("%s, exit code %d", end.Reason, end.ExitCode)
		}
		if waiting := c.State.Waiting; waiting != nil {
			n.Err = fmt.Errorf("its container is not running: %s", joinReason(waiting.Reason, waiting.Message))
			return
		}
	}
	if pod.Status.Phase != corev1.PodRunning {
		n.Err = fmt.Errorf("its pod is %s", pod.Status.Phase)
		for _, c := range pod.Status.Conditions {
			if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
				n.Err = fmt.Errorf("its pod is %s: %s", pod.Status.Phase, joinReason(c.Reason, c.Message))
			}
		}
		return
	}
	if pod.DeletionTimestamp != nil {
		n.NotReady = podStopping
		return
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady && c.Status != corev1.ConditionTrue {
			n.NotReady = "its pod is not ready: " + joinReason(c.Reason, c.Message)
		}
	}
}

func joinReason(reason, message string) string {
	if message == "" {
		return reason
	}
	return reason + ": " + message
}
