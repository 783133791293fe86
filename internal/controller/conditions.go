package controller

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

// Condition reasons. The values of coordinator.Reason and cluster.BackupReason are used as well. All are explained in
// docs/operate/conditions.md.
const (
	reasonAllPartitionsAvailable = "AllPartitionsAvailable"
	reasonPartitionsUnavailable  = "PartitionsUnavailable"
	reasonNodesUnreachable       = "NodesUnreachable"
	reasonNotObserved            = "NotObserved"
	reasonStarting               = "Starting"
	reasonStopping               = "Stopping"
	reasonStopped                = "Stopped"
	reasonDeleting               = "Deleting"
	reasonBalanced               = "Balanced"
	reasonCopiesMissing          = "CopiesMissing"
	reasonMoving                 = "Moving"
	reasonSplitting              = "Splitting"
	reasonPaused                 = "Paused"
	reasonScalingOut             = "ScalingOut"
	reasonScalingIn              = "ScalingIn"
	reasonPodsStarting           = "PodsStarting"
	reasonRestarting             = "Restarting"
	reasonReplacingVolume        = "ReplacingVolume"
	reasonResizingVolumes        = "ResizingVolumes"
	reasonComplete               = "Complete"
	reasonApplyFailed            = "ApplyFailed"
	reasonNotOurs                = "NotOurs"
	reasonStorageRefused         = "StorageRefused"
	reasonCertificateUnusable    = "CertificateUnusable"
	reasonCertificateExpires     = "CertificateExpires"
	reasonCredentialsUnusable    = "CredentialsUnusable"
	reasonUsersNotInForce        = "UsersNotInForce"
	reasonImageTooOld            = "ImageTooOld"
	reasonVolumeLost             = "VolumeLost"
	reasonNoVolumeClaim          = "NoVolumeClaim"
	reasonScheduleInvalid        = "ScheduleInvalid"
	reasonFirstBackup            = "FirstBackup"
	reasonRestorable             = "Restorable"
	reasonRunning                = "Running"
	reasonNoPlace                = "NoPlace"
	reasonEarlierBackupsFound    = "EarlierBackupsFound"
	reasonDataFound              = "DataFound"
	reasonPodsRefused            = "PodsRefused"
	reasonNodesDown              = "NodesDown"
	reasonNodeProblems           = "NodeProblems"
	reasonAsExpected             = "AsExpected"
)

// conditionInput holds everything that the conditions are computed from.
type conditionInput struct {
	generation  int64
	deleting    bool
	wanted      int       // spec.nodes
	replicas    int       // desired replicas of the StatefulSet
	refusals    []finding // problems that block the operator
	warnings    []finding // problems that will occur without intervention
	locked      bool      // a new cluster does not accept logins yet
	pods        map[int]*corev1.Pod
	maintenance maintenanceState
	growing     []string // descriptions of volume expansions in progress
	paused      bool
	// result is the coordinator's result. It is nil if the coordinator could not run, in which case coordinatorErr says
	// why.
	result         *coordinator.Result
	coordinatorErr string
	// electing is true while partitions of a previously available cluster have been leaderless for less than
	// electionGrace. This is not reported as an outage.
	electing  bool
	backups   *backupObservation // nil without spec.backup
	restoring *restoreProgress   // nil unless a restore is in progress
}

// conditions computes the conditions of a KVCluster. All but BackedUp are always present. The caller sets the
// transition times.
func conditions(s conditionInput) []metav1.Condition {
	out := []metav1.Condition{
		s.available().withType(v1alpha1.ConditionAvailable),
		s.progressing().withType(v1alpha1.ConditionProgressing),
		s.rebalanced().withType(v1alpha1.ConditionRebalanced),
		s.degraded().withType(v1alpha1.ConditionDegraded),
	}
	if s.backups != nil {
		out = append(out, s.backedUp().withType(v1alpha1.ConditionBackedUp))
	}
	for i := range out {
		out[i].ObservedGeneration = s.generation
	}
	return out
}

// conditionValue is a condition without its type.
type conditionValue struct {
	status          metav1.ConditionStatus
	reason, message string
}

func conditionTrue(reason, format string, args ...any) conditionValue {
	return conditionValue{metav1.ConditionTrue, reason, fmt.Sprintf(format, args...)}
}

func conditionFalse(reason, format string, args ...any) conditionValue {
	return conditionValue{metav1.ConditionFalse, reason, fmt.Sprintf(format, args...)}
}

func conditionUnknown(reason, format string, args ...any) conditionValue {
	return conditionValue{metav1.ConditionUnknown, reason, fmt.Sprintf(format, args...)}
}

func (v conditionValue) withType(conditionType string) metav1.Condition {
	// Keep messages readable. The API allows 32768 bytes.
	return metav1.Condition{Type: conditionType, Status: v.status, Reason: v.reason, Message: truncate(v.message, 1024)}
}

// available computes the Available condition: every partition has a leader that reports a quorum of followers.
func (s conditionInput) available() conditionValue {
	switch p := s.result; {
	case s.deleting:
		return conditionFalse(reasonDeleting, "the cluster is being deleted")
	case s.maintenance.stopped:
		return conditionFalse(reasonStopped, "spec.stopped is set: no nodes are running")
	case p == nil:
		return s.notObserved()
	case s.restoring != nil:
		return conditionFalse(string(coordinator.ReasonRestoring), "%s", s.restoringMessage())
	case !p.Initialized:
		return conditionFalse(reasonStarting, "%s", s.startingMessage())
	case s.locked:
		return conditionFalse(reasonStarting, "clients cannot log in yet: the nodes have not received the user list")
	case p.Health.AllAvailable() || s.electing:
		return conditionTrue(reasonAllPartitionsAvailable, "every partition has a leader and a quorum")
	case s.maintenance.starting:
		return conditionFalse(reasonStarting, "%s", s.startingMessage())
	case s.unreachableReadyPods() != "":
		return conditionUnknown(reasonNodesUnreachable, "%d of %d partitions are known to be available; %s", p.Health.Available, p.Health.Partitions, s.unreachableReadyPods())
	default:
		return conditionFalse(reasonPartitionsUnavailable, "%d of %d partitions have no leader with a quorum%s", p.Health.Partitions-p.Health.Available, p.Health.Partitions, s.blockedSuffix())
	}
}

// progressing computes the Progressing condition: the operator is converging on the spec, or waiting for something that
// needs no intervention.
func (s conditionInput) progressing() conditionValue {
	p := s.result
	obstacles := s.obstacles()
	switch {
	case s.deleting:
		return conditionTrue(reasonDeleting, "the cluster is being deleted")
	case s.maintenance.stopped && len(s.pods) > 0:
		return conditionTrue(reasonStopping, "%d pods are stopping", len(s.pods))
	case s.maintenance.stopped:
		return conditionFalse(reasonStopped, "the volumes and the cluster record are kept; set spec.stopped to false to start the cluster")
	case s.maintenance.stopBlocker != "":
		return conditionTrue(reasonStopping, "the pods will stop once all replicas are in sync: %s", s.maintenance.stopBlocker)
	case s.maintenance.replacing != "":
		return conditionTrue(reasonReplacingVolume, "%s", s.maintenance.replacing)
	case len(obstacles) > 0:
		return conditionFalse(obstacles[0].reason, "%s", summarizeFindings(obstacles))
	case p == nil:
		return s.notObserved()
	case s.restoring != nil:
		return conditionTrue(string(coordinator.ReasonRestoring), "%s", s.restoringMessage())
	case !p.Initialized || s.maintenance.starting:
		return conditionTrue(reasonStarting, "%s", s.startingMessage())
	case s.unreachableReadyPods() != "" && !s.anyUp():
		return conditionUnknown(reasonNodesUnreachable, "%s", s.unreachableReadyPods())
	case s.paused && p.Progress.Active && p.Progress.Running == 0:
		return conditionFalse(reasonPaused, "%d moves are pending: spec.rebalance.paused is set", p.Progress.MovesTotal-p.Progress.MovesDone)
	case p.Progress.Splitting != "":
		return conditionTrue(reasonSplitting, "%s", p.Progress.Splitting)
	case p.Progress.Active || p.Progress.Cleanups > 0:
		return conditionTrue(reasonMoving, "%s", s.movingMessage())
	case s.replicas > s.wanted || s.has(cluster.MemberLeaving):
		return conditionTrue(reasonScalingIn, "scaling in to %d nodes, %d still have a pod%s", s.wanted, max(s.replicas, len(s.pods)), s.keptMessage())
	case len(s.pods) < s.replicas || len(s.joining()) > 0:
		return conditionTrue(reasonScalingOut, "scaling out to %d nodes; not yet members: %s", s.wanted, joinLimited(s.joining()))
	case len(s.pods) > s.replicas:
		return conditionTrue(reasonScalingIn, "%d pods are stopping", len(s.pods)-s.replicas)
	case len(s.maintenance.pending) > 0:
		return conditionTrue(reasonRestarting, "%s", s.restartMessage())
	case len(s.growing) > 0:
		return conditionTrue(reasonResizingVolumes, "%s", joinLimited(s.growing))
	case len(s.notReady()) > 0:
		return conditionTrue(reasonPodsStarting, "not ready: %s", joinLimited(s.notReady()))
	default:
		return conditionFalse(reasonComplete, "the cluster matches its spec")
	}
}

// rebalanced computes the Rebalanced condition: fresh reports confirm that every replica is on its assigned node and in
// sync. Users wait for it before removing the next pod or volume, so a restart in progress also makes it False.
func (s conditionInput) rebalanced() conditionValue {
	p := s.result
	switch {
	case s.deleting:
		return conditionFalse(reasonDeleting, "the cluster is being deleted")
	case s.maintenance.stopped:
		return conditionFalse(reasonStopped, "the nodes are stopped, so the state of the replicas is unknown")
	case p == nil:
		return s.notObserved()
	case s.restoring != nil:
		return conditionFalse(string(coordinator.ReasonRestoring), "%s", s.restoringMessage())
	case !p.Initialized || s.maintenance.starting:
		return conditionFalse(reasonStarting, "%s", s.startingMessage())
	}
	obstacles := s.coordinatorBlockers()
	if missing := s.missingReplicas(); missing != "" {
		obstacles = sortBySeverity(append(obstacles, finding{reasonCopiesMissing, missing}))
	}
	switch {
	case len(obstacles) > 0:
		return conditionFalse(obstacles[0].reason, "%s", summarizeFindings(obstacles))
	case p.Progress.Active && s.paused && p.Progress.Running == 0:
		return conditionFalse(reasonPaused, "%d moves are pending: spec.rebalance.paused is set", p.Progress.MovesTotal-p.Progress.MovesDone)
	case p.Progress.Splitting != "":
		return conditionFalse(reasonSplitting, "%s", p.Progress.Splitting)
	case p.Progress.Active || p.Progress.Cleanups > 0:
		return conditionFalse(reasonMoving, "%s", s.movingMessage())
	case s.replicas > s.wanted || s.has(cluster.MemberLeaving):
		return conditionFalse(reasonScalingIn, "scaling in to %d nodes, %d still have a pod%s", s.wanted, s.replicas, s.keptMessage())
	case len(s.joining()) > 0:
		return conditionFalse(reasonScalingOut, "not yet members: %s", joinLimited(s.joining()))
	case !p.Health.AllFull() && s.maintenance.settling:
		// An election is in progress. Replicas that were in sync a moment ago still are.
	case !p.Health.AllAvailable():
		return conditionUnknown(reasonNodesUnreachable, "the replicas of %d of %d partitions are unknown: they have no reachable leader", p.Health.Partitions-p.Health.Available, p.Health.Partitions)
	case !p.Health.AllFull():
		return conditionFalse(reasonCopiesMissing, "%d of %d partitions are not confirmed to have all replicas in sync%s", p.Health.Partitions-p.Health.Full, p.Health.Partitions, doNotRemoveWarning)
	}
	return conditionTrue(reasonBalanced, "every partition is fully replicated on its assigned nodes (epoch %d)", p.Epoch)
}

func (s conditionInput) notObserved() conditionValue {
	if s.coordinatorErr != "" {
		return conditionUnknown(string(coordinator.ReasonRecordUnreadable), "%s", s.coordinatorErr)
	}
	return conditionUnknown(reasonNotObserved, "the operator has not observed the nodes yet")
}
