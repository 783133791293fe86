package kvcluster

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// conditionInput holds everything that the conditions are computed from.
type conditionInput struct {
	generation    int64
	deleting      bool
	wanted        int              // spec.nodes
	replicas      int              // desired replicas of the StatefulSet
	refusals      []health.Finding // problems that block the operator
	warnings      []health.Finding // problems that will occur without intervention
	locked        bool             // a new cluster does not accept logins yet
	pods          map[int]*corev1.Pod
	claims        map[int]*corev1.PersistentVolumeClaim
	deletedClaims *health.Finding // nil if there are none
	maintenance   maintenanceState
	growing       []string // descriptions of volume expansions in progress
	classMissing  bool     // a claim waits for a StorageClass that does not exist
	paused        bool
	// reconciliationPaused is spec.paused, whereas paused is spec.rebalance.paused.
	reconciliationPaused bool
	unexposed            []string         // external Services without an address
	checkingImage        string           // the image that is being checked
	applying             string           // which part of the spec has not taken effect, if nothing else shows it
	nodeFindings         []health.Finding // of health.Check
	// result is the coordinator's result. It is nil if the coordinator could not run, in which case coordinatorErr says
	// why.
	result         *coordinator.Result
	coordinatorErr string
	// electing is true while partitions of a previously available cluster have been leaderless for less than
	// electionGrace. This is not reported as an outage.
	electing  bool
	routing   serviceRouting
	warmUp    warmUp
	backups   *backupObservation // nil without spec.backup
	isStandby bool               // the cluster is not the primary
	restoring *restoreProgress   // nil unless a restore is in progress
}

// conditions computes the detailed conditions of a KVCluster, which readiness summarizes. All but BackedUp are always present.
// The caller sets the transition times.
func conditions(s conditionInput) []metav1.Condition {
	out := []metav1.Condition{
		s.available().WithType(v1alpha1.ConditionAvailable),
		s.progressing().WithType(v1alpha1.ConditionProgressing),
		s.rebalanced().WithType(v1alpha1.ConditionRebalanced),
		s.degraded().WithType(v1alpha1.ConditionDegraded),
	}
	if s.backups != nil {
		out = append(out, s.backedUp().WithType(v1alpha1.ConditionBackedUp))
	}
	for i := range out {
		out[i].ObservedGeneration = s.generation
	}
	return out
}

// available computes the Available condition: every partition has a leader that reports a quorum of followers, and clients can connect.
func (in conditionInput) available() condition.Value {
	switch p := in.result; {
	case in.deleting:
		return condition.False(health.Deleting, "the cluster is being deleted")
	case in.maintenance.stopped:
		return condition.False(health.Stopped, "spec.stopped is set: no nodes are running")
	case p == nil:
		return in.notObserved()
	case in.restoring != nil:
		return condition.False(health.Restoring, "%s", in.restoringMessage())
	case !p.Initialized:
		return condition.False(health.Starting, "%s", in.startingMessage())
	case in.locked:
		return condition.False(health.Starting, "clients cannot log in yet: the nodes have not received the user list")
	case p.Health.AllAvailable() && in.hungQuorum() != nil:
		return condition.False(health.DisksSlow, "%s", in.hungQuorum().Message)
	case p.Health.AllAvailable() || in.electing:
		return in.routing.available()
	case in.maintenance.starting:
		return condition.False(health.Starting, "%s", in.startingMessage())
	case in.unreachableReadyPods() != "":
		return condition.Unknown(health.NodesUnreachable, "%d of %d partitions are known to be available; %s", p.Health.Available,
			p.Health.Partitions, in.unreachableReadyPods())
	default:
		return condition.False(health.PartitionsUnavailable, "%d of %d partitions have no leader with a quorum%s",
			p.Health.Partitions-p.Health.Available, p.Health.Partitions, in.blockedSuffix())
	}
}

// progressing computes the Progressing condition: the operator is converging on the spec, or waiting for something that
// needs no intervention.
func (in conditionInput) progressing() condition.Value {
	p := in.result
	obstacles := in.obstacles()
	switch {
	case in.deleting:
		return condition.True(health.Deleting, "the cluster is being deleted")
	case in.reconciliationPaused:
		return condition.False(health.ReconciliationPaused, "spec.paused is set: the operator applies no changes and repairs nothing")
	case in.maintenance.stopped && len(in.pods) > 0:
		return condition.True(health.Stopping, "%d pods are stopping", len(in.pods))
	case in.maintenance.stopped:
		return condition.False(health.Stopped, "the volumes and the cluster record are kept; set spec.stopped to false to start the cluster")
	case in.maintenance.stopBlocker != "":
		return condition.True(health.Stopping, "the pods will stop once all replicas are in sync: %s", in.maintenance.stopBlocker)
	case in.maintenance.replacing != "":
		return condition.True(health.ReplacingVolume, "%s", in.afterPendingClaims(in.maintenance.replacing))
	case len(obstacles) > 0:
		return condition.False(obstacles[0].Reason, "%s", summarizeFindings(obstacles))
	case p == nil:
		return in.notObserved()
	case in.restoring != nil:
		return condition.True(health.Restoring, "%s", in.restoringMessage())
	case !p.Initialized || in.maintenance.starting:
		return condition.True(health.Starting, "%s", in.startingMessage())
	case in.unreachableReadyPods() != "" && !in.anyUp():
		return condition.Unknown(health.NodesUnreachable, "%s", in.unreachableReadyPods())
	case in.paused && p.Progress.Active && p.Progress.Running == 0:
		if pods := in.podProgress(); pods.Status == metav1.ConditionTrue {
			return pods
		}
		return condition.False(health.Paused, "%d moves are pending: spec.rebalance.paused is set", p.Progress.MovesTotal-p.Progress.MovesDone)
	case p.Progress.Splitting != "":
		return condition.True(health.Splitting, "%s", p.Progress.Splitting)
	case p.Progress.Merges > 0 && !p.Progress.Active:
		return condition.True(health.Merging, "merging %d partitions that are no longer needed", p.Progress.Merges)
	case p.Progress.Active || p.Progress.Cleanups > 0:
		return condition.True(health.Moving, "%s", in.movingMessage())
	case p.Progress.Layout != "":
		return condition.True(health.ChangingDatabases, "%s", p.Progress.Layout)
	case in.replicas > in.wanted || in.has(cluster.MemberLeaving):
		return condition.True(health.ScalingIn, "scaling in to %d nodes, %d still have a pod%s", in.wanted, max(in.replicas, len(in.pods)),
			in.keptMessage())
	case len(in.pods) < in.replicas || len(in.joining()) > 0:
		return condition.True(health.ScalingOut, "scaling out to %d nodes; not yet members: %s", in.wanted, joinLimited(in.joining()))
	case len(in.pods) > in.replicas:
		return condition.True(health.ScalingIn, "%d pods are stopping", len(in.pods)-in.replicas)
	}
	return in.podProgress()
}

// podProgress is the part of progressing that does not depend on moves.
func (in conditionInput) podProgress() condition.Value {
	switch {
	case in.checkingImage != "":
		return condition.True(health.CheckingImage, "checking that image %s can read the cluster's data", in.checkingImage)
	case len(in.maintenance.pending) > 0:
		return condition.True(health.Restarting, "%s", in.restartMessage())
	case len(in.growing) > 0:
		return condition.True(health.ResizingVolumes, "%s", joinLimited(in.growing))
	case len(in.notReady()) > 0:
		return condition.True(health.PodsStarting, "%s", in.afterPendingClaims("not ready: "+joinLimited(in.notReady())))
	case in.routing.remaining > 0:
		return condition.True(health.PodsStarting, "%s", in.routing.available().Message)
	case len(in.unexposed) > 0:
		return condition.True(health.ExposingNodes, "waiting for the external address of Service %s", joinLimited(in.unexposed))
	case in.applying != "":
		return condition.True(health.Applying, "%s", in.applying)
	case in.warmUp.replacements() != "":
		return condition.True(health.WarmingUp, "%s", in.warmUp.replacements())
	default:
		return condition.False(health.Complete, "the cluster matches its spec")
	}
}

// rebalanced computes the Rebalanced condition: fresh reports confirm that every replica is on its assigned node and in
// sync. Users wait for it before removing the next pod or volume, so a restart in progress also makes it False.
func (in conditionInput) rebalanced() condition.Value {
	p := in.result
	switch {
	case in.deleting:
		return condition.False(health.Deleting, "the cluster is being deleted")
	case in.maintenance.stopped:
		return condition.False(health.Stopped, "the nodes are stopped, so the state of the replicas is unknown")
	case p == nil:
		return in.notObserved()
	case in.restoring != nil:
		return condition.False(health.Restoring, "%s", in.restoringMessage())
	case !p.Initialized || in.maintenance.starting:
		return condition.False(health.Starting, "%s", in.startingMessage())
	}
	obstacles := in.coordinatorBlockers()
	if missing := in.missingReplicas(); missing != "" {
		obstacles = health.SortBySeverity(append(obstacles, health.Problemf(health.CopiesMissing, "%s", missing)))
	}
	switch {
	case len(obstacles) > 0:
		return condition.False(obstacles[0].Reason, "%s", summarizeFindings(obstacles))
	case p.Progress.Active && in.paused && p.Progress.Running == 0:
		return condition.False(health.Paused, "%d moves are pending: spec.rebalance.paused is set", p.Progress.MovesTotal-p.Progress.MovesDone)
	case p.Progress.Splitting != "":
		return condition.False(health.Splitting, "%s", p.Progress.Splitting)
	case p.Progress.Merges > 0 && !p.Progress.Active:
		return condition.False(health.Merging, "merging %d partitions that are no longer needed", p.Progress.Merges)
	case p.Progress.Active || p.Progress.Cleanups > 0:
		return condition.False(health.Moving, "%s", in.movingMessage())
	case p.Progress.Layout != "":
		return condition.False(health.ChangingDatabases, "%s", p.Progress.Layout)
	case in.replicas > in.wanted || in.has(cluster.MemberLeaving):
		return condition.False(health.ScalingIn, "scaling in to %d nodes, %d still have a pod%s", in.wanted, in.replicas, in.keptMessage())
	case len(in.joining()) > 0:
		return condition.False(health.ScalingOut, "not yet members: %s", joinLimited(in.joining()))
	case len(p.Health.BrokenLinks) > 0 && (!in.maintenance.settling || in.maintenance.disconnectedFor >= electionGrace):
		return condition.False(health.NodesDisconnected, "%s%s", describeBrokenLinks(p, ""), doNotRemoveWarning)
	case !p.Health.AllFull() && in.maintenance.settling:
		// An election is in progress. Replicas that were in sync a moment ago still are.
	case !p.Health.AllAvailable():
		return condition.Unknown(health.NodesUnreachable, "the replicas of %d of %d partitions are unknown: they have no reachable "+
			"leader", p.Health.Partitions-p.Health.Available, p.Health.Partitions)
	case !p.Health.AllFull():
		return condition.False(health.CopiesMissing, "%d of %d partitions are not confirmed to have all replicas in sync%s",
			p.Health.Partitions-p.Health.Full, p.Health.Partitions, doNotRemoveWarning)
	}
	return condition.True(health.Balanced, "every partition is fully replicated on its assigned nodes (epoch %d)", p.Epoch)
}

func (in conditionInput) notObserved() condition.Value {
	if in.coordinatorErr != "" {
		return condition.Unknown(health.RecordUnreadable, "%s", in.coordinatorErr)
	}
	return condition.Unknown(health.NotObserved, "the operator has not observed the nodes yet")
}
