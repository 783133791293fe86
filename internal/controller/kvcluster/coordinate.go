package kvcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// coordinate gives the coordinator the desired state and the pod addresses, and runs one tick.
func (r *Reconciler) coordinate(ctx context.Context, s *scope) error {
	runner := r.runners.getOrStart(s.kvc)
	record, err := runner.store.Load(ctx)
	if err != nil {
		if ctx.Err() != nil {
			s.skipStatus = true
			return err
		}
		s.coordinatorErr = err.Error()
		ctrl.LoggerFrom(ctx).Error(err, "cannot read the cluster record")
		return nil
	}
	now := r.Clock()
	runner.arrivals.update(s.pods, record.Map, isStarting(s.oldStatus.Conditions), now)
	s.warmUp = runner.arrivals.warmUp(s.pods, s.kvc.Spec.MinReady(), now)
	s.stranded, s.rejectsPods = runner.stranded, runner.successor.isRefusing(s.statefulSet, now)
	if !s.isStopped() { // a stopped cluster has no nodes to query
		s.slots = r.memberSlots(ctx, s, record.Map, runner.last)
	}
	if err := r.repairRecord(ctx, s, runner, record); err != nil || s.coordinatorErr != "" {
		s.skipStatus = err != nil
		return err
	}
	spec := coordinatorSpec(s.kvc, s.slots)
	spec.Settings.RequirePeerTLS = s.peerTLS // takes effect once all nodes support it
	spec.HoldFormat, spec.ChangeDatabases = r.holdsFormat(s), s.followsDatabases()
	s.observeLayout(record.Map)
	backups, err := backupSettings(s.kvc.Spec.Backup)
	if s.kvc.Spec.Backup != nil {
		backups.Identity, backups.Spec = identityOf(s.kvc), objects.RecordedSettings(s.recordedSpec())
	}
	if record.Map != nil && (err != nil || !s.podsHaveBackupMounts()) { // observeBackups reports the problem
		backups = record.Map.Settings.Backups
	}
	spec.Settings.Backups = backups
	if s.kvc.Spec.Stopped {
		spec = freezeSpec(spec, record.Map)
	}
	pass := runner.coordinator.Tick
	var early *coordinator.Blocked
	if s.kvc.Spec.Paused {
		spec, pass = freezeSpec(spec, record.Map), runner.coordinator.Observe
	} else if record.Map != nil || record.ClusterID == "" {
		spec.Restore, early = r.decideRestore(ctx, s, runner, record)
	}
	runner.coordinator.SetSpec(spec)
	if early != nil {
		return r.observeOnly(ctx, s, runner, *early)
	}

	if !runner.nodes.TryAcquire() {
		s.skipStatus = true
		return nodeclient.ErrBusy
	}
	defer runner.nodes.Release()
	tick, cancel := context.WithTimeout(ctx, tickTimeout)
	defer cancel()
	result, err := pass(tick)
	s.nodeStatuses = runner.nodeStatuses.all()
	switch {
	case err == nil:
	case errors.Is(err, context.DeadlineExceeded) && len(result.Members) > 0:
		// The nodes were observed, but some steps did not run. The next tick plans them again.
	case errors.Is(err, cluster.ErrConflict) || ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded):
		s.skipStatus = true
		return fmt.Errorf("coordinate: %w", err)
	default:
		s.coordinatorErr = err.Error()
		ctrl.LoggerFrom(ctx).Error(err, "coordinator pass failed")
		return nil
	}
	s.result = &result
	runner.last = &result
	s.applyGracePeriods(runner, &result, r.Clock())
	r.recordCoordinatorEvents(s, &result)
	runner.store.SetClusterID(result.ClusterID)
	if record, err := runner.store.Load(ctx); err == nil && record.Map != nil { // served from the store's cache
		s.mapRequiresTLS = record.Map.Settings.RequirePeerTLS
		s.observeLayout(record.Map)
		s.updateRestoreProgress(runner, record.Map, r.Clock())
	}
	return nil
}

// memberSlots returns a slot for every ordinal that the spec, the StatefulSet or the cluster map uses. All slots are
// queried; those at or above spec.nodes should leave. m and last, the coordinator's previous result, may be nil.
func (r *Reconciler) memberSlots(ctx context.Context, s *scope, m *cluster.Map, last *coordinator.Result) []coordinator.MemberSlot {
	n := max(s.wanted(), s.liveReplicas())
	if m != nil {
		for _, member := range m.Members {
			if ordinal, ok := objects.Ordinal(s.kvc.Name, member.Name); ok {
				n = max(n, ordinal+1)
			}
		}
	}
	replace, exposed := s.toReplace(), len(s.externalHosts()) > 0
	if replace != nil && (s.replacementDelay(replace, last) != "" || r.replacementRefusal(ctx, s, replace) != "") {
		replace = nil // with two replicas, the coordinator would remove one at once
	}
	slots := make([]coordinator.MemberSlot, n)
	for i := range slots {
		name := objects.PodName(s.kvc.Name, i)
		slots[i] = coordinator.MemberSlot{Name: name, Wanted: i < s.wanted(), Zone: zoneOf(m, name), Detached: s.isDetached(i)}
		pod := s.pods[i]
		if pod == nil {
			continue
		}
		slots[i].Replace, slots[i].OutsideAddress = pod == replace, s.externalAddress(i)
		slots[i].Machine, slots[i].Down = pod.Spec.NodeName, s.isDown(i)
		slots[i].WarmingUp = s.warmUp.includes(name) || exposed && slots[i].OutsideAddress == ""
		// Use the pod's IP, because DNS may still return its previous address.
		if ip := pod.Status.PodIP; ip != "" {
			slots[i].PeerAddress = net.JoinHostPort(ip, strconv.Itoa(objects.PortPeer))
		}
		if zone, ok := r.zone(ctx, pod); ok {
			slots[i].Zone = zone
		}
	}
	return slots
}

// zone returns the zone of the Kubernetes node that a pod runs on. It returns false if the pod is unscheduled or the
// node cannot be read; the caller then keeps the last known zone.
func (r *Reconciler) zone(ctx context.Context, pod *corev1.Pod) (string, bool) {
	if pod.Spec.NodeName == "" {
		return "", false
	}
	// The first read waits for the cache to sync, which never happens without permission to list nodes.
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	node := &metav1.PartialObjectMetadata{}
	node.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Node"))
	if err := r.Get(ctx, types.NamespacedName{Name: pod.Spec.NodeName}, node); err != nil {
		ctrl.LoggerFrom(ctx).V(1).Info("cannot determine the zone of a pod", "pod", pod.Name, "node", pod.Spec.NodeName, "error", err.Error())
		return "", false
	}
	return node.Labels[corev1.LabelTopologyZone], true
}

// layoutOf converts spec.databases, which selects single-partition or spread databases.
func layoutOf(databases v1alpha1.DatabaseLayout) ring.Layout {
	if databases == v1alpha1.DatabasesWhole {
		return ring.Whole
	}
	return ring.Spread
}

func evictionSettings(spec *v1alpha1.EvictionSpec) eviction.Settings {
	if spec == nil {
		return eviction.Settings{}
	}
	overrides := eviction.Overrides{}
	for _, d := range spec.Databases {
		overrides[int(d.Number)], _ = eviction.ParsePolicy(string(d.Policy)) // the schema validates it; anything else is noeviction
	}
	return eviction.Settings{Policy: string(spec.Policy), Databases: overrides.String()}
}

// coordinatorSpec converts the KVCluster's spec. Unset values get the schema's defaults, although the API server
// normally fills them in.
func coordinatorSpec(kvc *v1alpha1.KVCluster, slots []coordinator.MemberSlot) coordinator.Spec {
	spec := kvc.Spec
	settings := cluster.DefaultSettings()
	settings.Reads = cmp.Or(cluster.Reads(spec.Reads), settings.Reads)
	settings.Sync = cmp.Or(cluster.Sync(spec.Sync), settings.Sync)
	settings.CompactionOperations = cmp.Or(spec.Compaction.Operations, settings.CompactionOperations)
	settings.CompactionBytes = cmp.Or(spec.Compaction.Bytes.Value(), settings.CompactionBytes)
	settings.Eviction = evictionSettings(spec.Eviction)
	applyStandbySpec(&settings, &spec)
	if spec.Rebalance.BytesPerSecond != nil {
		settings.SnapshotBytesPerSecond = spec.Rebalance.BytesPerSecond.Value()
	}
	return coordinator.Spec{
		MemberSlots:        slots,
		ReplicationFactor:  int(cmp.Or(spec.ReplicationFactor, coordinator.DefaultReplicationFactor)),
		Partitions:         int(spec.Partitions),
		Goal:               objects.GoalOf(spec.Rebalance.Goal),
		Databases:          layoutOf(spec.Databases),
		KeyGroups:          spec.KeyGroups,
		ChangeKeyGroups:    true,
		VirtualNodes:       int(cmp.Or(spec.VirtualNodes, coordinator.DefaultVirtualNodes)),
		Settings:           settings,
		MaxConcurrentMoves: int(spec.Rebalance.MaxConcurrentMoves),
		Paused:             spec.Rebalance.Paused,
		OnQuorumLoss:       coordinator.QuorumLoss(spec.Failover.OnQuorumLoss),
		ConfirmedRecovery:  kvc.Annotations[objects.AnnotationConfirmRecovery],
	}
}
