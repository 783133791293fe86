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
type situation struct {
	generation int64
	deleting   bool
	wanted     int       // spec.nodes
	replicas   int       // desired replicas of the StatefulSet
	refusals   []refusal // problems that block the operator
	warnings   []refusal // problems that will occur without intervention
	locked     bool      // a new cluster does not accept logins yet
	pods       map[int]*corev1.Pod
	restart    upkeep
	growing    []string // descriptions of volume expansions in progress
	paused     bool
	// result is the coordinator's result. It is nil if the coordinator could not run, in which case coordinatorErr says
	// why.
	plane    *coordinator.Result
	planeErr string
	// electing is true while partitions of a previously available cluster have been leaderless for less than
	// electionGrace. This is not reported as an outage.
	electing  bool
	backups   *backupSight // nil without spec.backup
	restoring *restoring   // nil unless a restore is in progress
}

// conditions computes the conditions of a KVCluster. All but BackedUp are always present. The caller sets the
// transition times.
func conditions(s situation) []metav1.Condition {
	out := []metav1.Condition{
		s.available().as(v1alpha1.ConditionAvailable),
		s.progressing().as(v1alpha1.ConditionProgressing),
		s.rebalanced().as(v1alpha1.ConditionRebalanced),
		s.degraded().as(v1alpha1.ConditionDegraded),
	}
	if s.backups != nil {
		out = append(out, s.backedUp().as(v1alpha1.ConditionBackedUp))
	}
	for i := range out {
		out[i].ObservedGeneration = s.generation
	}
	return out
}

// conditionValue is a condition without its type.
type verdict struct {
	status          metav1.ConditionStatus
	reason, message string
}

func yes(reason, format string, args ...any) verdict {
	return verdict{metav1.ConditionTrue, reason, fmt.Sprintf(format, args...)}
}

func no(reason, format string, args ...any) verdict {
	return verdict{metav1.ConditionFalse, reason, fmt.Sprintf(format, args...)}
}

func unknown(reason, format string, args ...any) verdict {
	return verdict{metav1.ConditionUnknown, reason, fmt.Sprintf(format, args...)}
}

func (v verdict) as(conditionType string) metav1.Condition {
	// Keep messages readable. The API allows 32768 bytes.
	return metav1.Condition{Type: conditionType, Status: v.status, Reason: v.reason, Message: cut(v.message, 1024)}
}

// available computes the Available condition: every partition has a leader that reports a quorum of followers.
func (s situation) available() verdict {
	switch p := s.plane; {
	case s.deleting:
		return no(reasonDeleting, "the cluster is being deleted")
	case s.restart.stopped:
		return no(reasonStopped, "spec.stopped is set: no nodes are running")
	case p == nil:
		return s.notObserved()
	case s.restoring != nil:
		return no(string(coordinator.ReasonRestoring), "%s", s.restoringMessage())
	case !p.Initialized:
		return no(reasonStarting, "%s", s.startingMessage())
	case s.locked:
		return no(reasonStarting, "clients cannot log in yet: the nodes have not received the user list")
	case p.Health.AllAvailable() || s.electing:
		return yes(reasonAllPartitionsAvailable, "every partition has a leader and a quorum")
	case s.restart.starting:
		return no(reasonStarting, "%s", s.startingMessage())
	case s.cutOff() != "":
		return unknown(reasonNodesUnreachable, "%d of %d partitions are known to be available; %s", p.Health.Available, p.Health.Partitions, s.cutOff())
	default:
		return no(reasonPartitionsUnavailable, "%d of %d partitions have no leader with a quorum%s", p.Health.Partitions-p.Health.Available, p.Health.Partitions, s.because())
	}
}

// progressing computes the Progressing condition: the operator is converging on the spec, or waiting for something that
// needs no intervention.
func (s situation) progressing() verdict {
	p := s.plane
	obstacles := s.obstacles()
	switch {
	case s.deleting:
		return yes(reasonDeleting, "the cluster is being deleted")
	case s.restart.stopped && len(s.pods) > 0:
		return yes(reasonStopping, "%d pods are stopping", len(s.pods))
	case s.restart.stopped:
		return no(reasonStopped, "the volumes and the cluster record are kept; set spec.stopped to false to start the cluster")
	case s.restart.stopWaits != "":
		return yes(reasonStopping, "the pods will stop once all replicas are in sync: %s", s.restart.stopWaits)
	case s.restart.replacing != "":
		return yes(reasonReplacingVolume, "%s", s.restart.replacing)
	case len(obstacles) > 0:
		return no(obstacles[0].reason, "%s", inWords(obstacles))
	case p == nil:
		return s.notObserved()
	case s.restoring != nil:
		return yes(string(coordinator.ReasonRestoring), "%s", s.restoringMessage())
	case !p.Initialized || s.restart.starting:
		return yes(reasonStarting, "%s", s.startingMessage())
	case s.cutOff() != "" && !s.anyUp():
		return unknown(reasonNodesUnreachable, "%s", s.cutOff())
	case s.paused && p.Progress.Active && p.Progress.Running == 0:
		return no(reasonPaused, "%d moves are pending: spec.rebalance.paused is set", p.Progress.MovesTotal-p.Progress.MovesDone)
	case p.Progress.Splitting != "":
		return yes(reasonSplitting, "%s", p.Progress.Splitting)
	case p.Progress.Active || p.Progress.Cleanups > 0:
		return yes(reasonMoving, "%s", s.movingMessage())
	case s.replicas > s.wanted || s.has(cluster.MemberLeaving):
		return yes(reasonScalingIn, "scaling in to %d nodes, %d still have a pod%s", s.wanted, max(s.replicas, len(s.pods)), s.keptMessage())
	case len(s.pods) < s.replicas || len(s.joining()) > 0:
		return yes(reasonScalingOut, "scaling out to %d nodes; not yet members: %s", s.wanted, list(s.joining()))
	case len(s.pods) > s.replicas:
		return yes(reasonScalingIn, "%d pods are stopping", len(s.pods)-s.replicas)
	case len(s.restart.pending) > 0:
		return yes(reasonRestarting, "%s", s.restartMessage())
	case len(s.growing) > 0:
		return yes(reasonResizingVolumes, "%s", list(s.growing))
	case len(s.notReady()) > 0:
		return yes(reasonPodsStarting, "not ready: %s", list(s.notReady()))
	default:
		return no(reasonComplete, "the cluster matches its spec")
	}
}

// rebalanced computes the Rebalanced condition: fresh reports confirm that every replica is on its assigned node and in
// sync. Users wait for it before removing the next pod or volume, so a restart in progress also makes it False.
func (s situation) rebalanced() verdict {
	p := s.plane
	switch {
	case s.deleting:
		return no(reasonDeleting, "the cluster is being deleted")
	case s.restart.stopped:
		return no(reasonStopped, "the nodes are stopped, so the state of the replicas is unknown")
	case p == nil:
		return s.notObserved()
	case s.restoring != nil:
		return no(string(coordinator.ReasonRestoring), "%s", s.restoringMessage())
	case !p.Initialized || s.restart.starting:
		return no(reasonStarting, "%s", s.startingMessage())
	}
	obstacles := s.stuck()
	if missing := s.missingCopies(); missing != "" {
		obstacles = worstFirst(append(obstacles, refusal{reasonCopiesMissing, missing}))
	}
	switch {
	case len(obstacles) > 0:
		return no(obstacles[0].reason, "%s", inWords(obstacles))
	case p.Progress.Active && s.paused && p.Progress.Running == 0:
		return no(reasonPaused, "%d moves are pending: spec.rebalance.paused is set", p.Progress.MovesTotal-p.Progress.MovesDone)
	case p.Progress.Splitting != "":
		return no(reasonSplitting, "%s", p.Progress.Splitting)
	case p.Progress.Active || p.Progress.Cleanups > 0:
		return no(reasonMoving, "%s", s.movingMessage())
	case s.replicas > s.wanted || s.has(cluster.MemberLeaving):
		return no(reasonScalingIn, "scaling in to %d nodes, %d still have a pod%s", s.wanted, s.replicas, s.keptMessage())
	case len(s.joining()) > 0:
		return no(reasonScalingOut, "not yet members: %s", list(s.joining()))
	case !p.Health.AllFull() && s.restart.settling:
		// An election is in progress. Replicas that were in sync a moment ago still are.
	case !p.Health.AllAvailable():
		return unknown(reasonNodesUnreachable, "the replicas of %d of %d partitions are unknown: they have no reachable leader", p.Health.Partitions-p.Health.Available, p.Health.Partitions)
	case !p.Health.AllFull():
		return no(reasonCopiesMissing, "%d of %d partitions are not confirmed to have all replicas in sync%s", p.Health.Partitions-p.Health.Full, p.Health.Partitions, touchNothing)
	}
	return yes(reasonBalanced, "every partition is fully replicated on its assigned nodes (epoch %d)", p.Epoch)
}

func (s situation) notObserved() verdict {
	if s.planeErr != "" {
		return unknown(string(coordinator.ReasonRecordUnreadable), "%s", s.planeErr)
	}
	return unknown(reasonNotObserved, "the operator has not observed the nodes yet")
}
