package kvcluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// Minimum intervals between status writes that contain no state transition.
const (
	progressWriteInterval = time.Second      // progress of a rebalance or restore
	messageWriteInterval  = 10 * time.Second // changed messages
	statsWriteInterval    = 5 * time.Minute  // changed member statistics only
)

// writeStatus updates the status with at most one patch. If the write was throttled, it returns the delay after which
// to retry, and otherwise 0.
func (r *Reconciler) writeStatus(ctx context.Context, s *scope) (time.Duration, error) {
	if s.skipStatus {
		return 0, nil
	}
	written := r.runners.status(s.key())
	s.oldStatus = written.current(s.oldStatus)
	next := r.makeStatus(s)
	if equality.Semantic.DeepEqual(s.oldStatus, next) {
		return 0, nil
	}
	pace, worth := statusWriteInterval(s.oldStatus, next)
	if !worth {
		return 0, nil
	}
	if since := r.Clock().Sub(written.at); since < pace {
		return pace - since, nil
	}
	before := s.kvc.DeepCopy()
	before.Status = s.oldStatus
	s.kvc.Status = next
	if err := r.Status().Patch(ctx, s.kvc, client.MergeFrom(before)); err != nil {
		return 0, client.IgnoreNotFound(fmt.Errorf("write the status: %w", err))
	}
	*written = writtenStatus{at: r.Clock(), from: s.oldStatus, to: *next.DeepCopy()}
	r.recordTransitions(s, s.oldStatus.Conditions, next.Conditions)
	return 0, nil
}

// makeStatus computes the new status. Fields that this pass could not observe keep their values, and the conditions
// report them as unknown.
func (r *Reconciler) makeStatus(s *scope) v1alpha1.KVClusterStatus {
	next := *s.oldStatus.DeepCopy()
	next.ObservedGeneration = s.kvc.Generation
	next.Selector = objects.Selector(s.kvc.Name).String()
	next.DesiredNodes, next.Nodes = int32(s.wanted()), int32(len(s.pods))
	next.ReadyNodes = 0
	for _, pod := range s.pods {
		if podReady(pod) && pod.DeletionTimestamp == nil {
			next.ReadyNodes++
		}
	}
	if s.applied || next.Image == "" { // otherwise the image may not have been checked
		next.Image = cmp.Or(r.image(s), next.Image)
	}
	next.FallbackImage = cmp.Or(r.fallbackImage(s), next.FallbackImage)
	next.StorageSize = smallestGranted(next.StorageSize, &s.kvc.Spec, s.claims)
	if s.access.Mode != "" {
		next.Access = s.access
	}
	next.Access.Default = cmp.Or(s.accessDefault, s.oldStatus.Access.Default)
	next.PeerTLS, next.Binding = s.peerTLSStatus(), r.binding(s)
	if s.applied {
		next.PlainPorts = plainPortsOf(s.tls)
	}
	now := metav1.NewTime(r.Clock().Truncate(time.Second))
	in := s.situation()
	for _, c := range append(conditions(in), in.readiness(r.problemAge(s, in))...) {
		c.LastTransitionTime = now // SetStatusCondition ignores it if the status is unchanged
		meta.SetStatusCondition(&next.Conditions, c)
	}
	next.Problems = problemsStatus(in.degradations())
	if s.kvc.Spec.Backup == nil {
		meta.RemoveStatusCondition(&next.Conditions, v1alpha1.ConditionBackedUp)
		next.Backup = nil
	} else if s.backups != nil && s.backups.status != nil && s.backups.status.ListedAt > 0 {
		next.Backup = backupStatus(s.backups.status)
	}
	s.reportEarlierBackups(&next.Conditions, now)
	next.Restore = s.restoreStatus(r.runners.get(s.key()), now.Time)
	s.reportStandby(&next, now)
	s.reportHold(&next.Conditions, now)
	if s.passwords.known {
		s.setNotice(&next.Conditions, v1alpha1.ConditionPasswordsDiffer, s.passwordsDiffer(), now)
	}
	if s.nodeStatuses != nil {
		s.setNotice(&next.Conditions, v1alpha1.ConditionUnprotected, s.unprotected(next.Access.Mode), now)
	}
	next.LogFormat = int32(s.logFormat())
	if s.layout != "" {
		var ignored *condition.Value
		next.Databases, ignored = s.databasesStatus()
		next.KeyGroups = s.keyGroups
		s.setNotice(&next.Conditions, v1alpha1.ConditionDatabasesIgnored, ignored, now)
	}
	if p := s.result; p != nil {
		s.setNotice(&next.Conditions, v1alpha1.ConditionUpgradePending, notice(in.nodeFindings, health.FormatHeld), now)
		s.setNotice(&next.Conditions, v1alpha1.ConditionZonesUneven, s.zonesUneven(), now)
		s.setNotice(&next.Conditions, v1alpha1.ConditionDependsOnZone, s.dependsOnZone(), now)
		next.ClusterID = cmp.Or(p.ClusterID, next.ClusterID)
		next.Epoch = int64(p.Epoch)
		next.ReplicationFactor = cmp.Or(int32(p.ReplicationFactor), s.kvc.Spec.ReplicationFactor)
		next.Members = members(s, s.oldStatus.Members)
		next.Rebalance = rebalance(p, now.Time)
	}
	next.Rebalance.Progress = progress(next.Conditions, s.result)
	if next.Rebalance.Progress == "Pending" || next.Rebalance.Progress == health.Splitting {
		next.Rebalance.Percent = 0
	}
	return next
}

// setNotice sets a condition that is present only while it is True, or removes it if v is nil.
func (s *scope) setNotice(conditions *[]metav1.Condition, conditionType string, v *condition.Value, now metav1.Time) {
	if v == nil {
		meta.RemoveStatusCondition(conditions, conditionType)
		return
	}
	c := v.WithType(conditionType)
	c.ObservedGeneration, c.LastTransitionTime = s.kvc.Generation, now
	meta.SetStatusCondition(conditions, c)
}

func (s *scope) situation() conditionInput {
	return conditionInput{
		checkingImage: s.checkingImage, applying: s.applying(), nodeFindings: s.checkNodes(),
		generation: s.kvc.Generation, deleting: !s.kvc.DeletionTimestamp.IsZero(),
		wanted: s.wanted(), replicas: s.replicas, refusals: s.refusals, warnings: s.warnings, locked: s.locked, pods: s.pods,
		claims: s.claims, maintenance: s.maintenance, growing: s.growing, classMissing: s.classMissing, paused: s.kvc.Spec.Rebalance.Paused,
		reconciliationPaused: s.kvc.Spec.Paused, unexposed: s.external.pending,
		result: s.result, coordinatorErr: s.coordinatorErr, deletedClaims: s.deletedClaimsFinding(),
		backups: s.backups, restoring: s.restoring, isStandby: s.isStandby(), routing: s.routing, warmUp: s.warmUp,
		electing: s.electing && meta.IsStatusConditionTrue(s.oldStatus.Conditions, v1alpha1.ConditionAvailable),
	}
}

// problemsStatus converts the findings behind the Degraded condition to status.problems.
func problemsStatus(findings []health.Finding) (out []v1alpha1.Problem) {
	for _, f := range findings {
		out = append(out, v1alpha1.Problem{Reason: f.Reason, Message: condition.Truncate(f.Message, condition.MaxMessageBytes)})
	}
	return out
}

// members converts the coordinator's view of each node to status.members.
func members(s *scope, before []v1alpha1.MemberStatus) []v1alpha1.MemberStatus {
	var out []v1alpha1.MemberStatus
	for _, m := range s.result.Members {
		ordinal, _ := objects.Ordinal(s.kvc.Name, m.Name)
		member := v1alpha1.MemberStatus{
			Name: m.Name, NodeID: string(m.Node), State: v1alpha1.MemberState(m.State), Zone: m.Zone,
			Up: m.Up, Leaders: int32(m.Leaders), Replicas: int32(m.Replicas), Keys: int64(m.Keys), Bytes: int64(m.Bytes),
		}
		if member.State == "" {
			member.State = v1alpha1.MemberJoining
			if ordinal >= s.wanted() {
				member.State = v1alpha1.MemberLeaving
			}
		}
		if pod := s.pods[ordinal]; pod != nil && member.State != v1alpha1.MemberLost {
			member.Ready = podReady(pod) && pod.DeletionTimestamp == nil
			member.ExternalAddress = s.externalAddress(ordinal)
		}
		if !m.Up {
			i := slices.IndexFunc(before, func(b v1alpha1.MemberStatus) bool {
				return b.Name == member.Name && (b.NodeID == member.NodeID || member.NodeID == "")
			})
			if i >= 0 {
				// A node that is down keeps its last statistics.
				member.Leaders = 0
				member.Replicas, member.Keys, member.Bytes, member.LastSeen = before[i].Replicas, before[i].Keys, before[i].Bytes, before[i].LastSeen
			}
			if member.LastSeen == nil && member.NodeID != "" && !m.Since.IsZero() {
				member.LastSeen = &metav1.Time{Time: m.Since.Truncate(time.Second)}
			}
		}
		out = append(out, member)
	}
	return out
}

func rebalance(p *coordinator.Result, now time.Time) v1alpha1.RebalanceStatus {
	out := v1alpha1.RebalanceStatus{
		Percent:    int32(p.Progress.Percent),
		MovesTotal: int32(p.Progress.MovesTotal), MovesDone: int32(p.Progress.MovesDone),
		BytesTotal: int64(p.Progress.BytesTotal), BytesDone: int64(p.Progress.BytesDone),
		Merges: p.Merges,
	}
	if !p.Progress.Active {
		return out
	}
	out.Reason = rebalanceReason(p.Progress.ByCause)
	if p.Progress.ETA > 0 {
		out.ETA = &metav1.Time{Time: now.Add(p.Progress.ETA).Truncate(time.Second)}
	}
	if len(p.Blocked) > 0 {
		out.Blocked = health.FromBlocked(p.Blocked[0]).Line()
	}
	return out
}

// rebalanceReason describes the causes of the pending moves, most urgent first.
func rebalanceReason(by map[coordinator.Cause]int) string {
	words := []struct {
		cause coordinator.Cause
		text  string
	}{
		{coordinator.CauseRepair, "replicas are lost or damaged"},
		{coordinator.CauseReplication, "the replication factor was raised"},
		{coordinator.CauseScaleIn, "nodes are leaving"},
		{coordinator.CauseBalance, "nodes joined or zones changed"},
	}
	var out []string
	for _, w := range words {
		if by[w.cause] > 0 {
			out = append(out, w.text)
		}
	}
	return strings.Join(out, "; ")
}

// progress returns the value of the progress printer column.
func progress(conditions []metav1.Condition, p *coordinator.Result) string {
	switch c := meta.FindStatusCondition(conditions, v1alpha1.ConditionRebalanced); {
	case c.Status == metav1.ConditionTrue:
		return "100%"
	case c.Status == metav1.ConditionUnknown || p == nil:
		return "Unknown"
	case p.Progress.Active:
		return fmt.Sprintf("%d%%", p.Progress.Percent)
	case c.Reason == health.Moving:
		return "Finishing"
	case c.Reason == health.CopiesMissing && isRestarting(conditions):
		return health.Restarting
	case slices.Contains([]string{health.Stopped, health.CopiesMissing, health.Splitting, health.Merging, health.ScalingIn}, c.Reason):
		return c.Reason
	default:
		return "Pending"
	}
}

// isRestarting reports whether pods are being replaced, and nothing is wrong.
func isRestarting(conditions []metav1.Condition) bool {
	reason := meta.FindStatusCondition(conditions, v1alpha1.ConditionProgressing).Reason
	replacesPods := reason == health.Restarting || reason == health.PodsStarting
	return replacesPods && meta.IsStatusConditionFalse(conditions, v1alpha1.ConditionDegraded)
}

// statusWriteInterval reports whether next is worth writing over before, and returns the minimum interval since the
// last write. A converged cluster must cause no writes under any load, so data growth is written rarely, and only once
// the status is far off.
func statusWriteInterval(before, next v1alpha1.KVClusterStatus) (time.Duration, bool) {
	switch {
	case !equality.Semantic.DeepEqual(essentialStatus(before), essentialStatus(next)):
		return 0, true
	case !equality.Semantic.DeepEqual(withoutStats(before), withoutStats(next)):
		if next.Rebalance.Percent < 100 || next.Restore != nil && next.Restore.Percent < 100 {
			return progressWriteInterval, true
		}
		return messageWriteInterval, true
	}
	return statsWriteInterval, slices.ContainsFunc(next.Members, func(m v1alpha1.MemberStatus) bool {
		i := slices.IndexFunc(before.Members, func(b v1alpha1.MemberStatus) bool { return b.Name == m.Name && b.NodeID == m.NodeID })
		return i < 0 || statsDiverged(before.Members[i], m)
	})
}

// essentialStatus returns s without messages, progress and statistics. The remainder changes only on state transitions.
func essentialStatus(s v1alpha1.KVClusterStatus) v1alpha1.KVClusterStatus {
	s = withoutStats(s)
	for i := range s.Conditions {
		s.Conditions[i].Message = ""
	}
	s.Problems = nil // Degraded has the most severe reason
	s.Rebalance = v1alpha1.RebalanceStatus{}
	if s.Restore != nil {
		s.Restore.Percent, s.Restore.ETA = 0, nil
	}
	return s
}

func withoutStats(s v1alpha1.KVClusterStatus) v1alpha1.KVClusterStatus {
	s = *s.DeepCopy()
	for i := range s.Members {
		m := &s.Members[i]
		m.Leaders, m.Replicas, m.Keys, m.Bytes = 0, 0, 0, 0
	}
	if s.Backup != nil {
		s.Backup.StoredBytes = 0
	}
	return s
}

// statsDiverged reports whether a member's published statistics are misleading: its leader or replica count changed, or
// its data changed by more than a factor of two.
func statsDiverged(before, next v1alpha1.MemberStatus) bool {
	near := func(a, b int64) bool { return 2*min(a, b) >= max(a, b) }
	return before.Leaders != next.Leaders || before.Replicas != next.Replicas ||
		!near(before.Keys, next.Keys) || !near(before.Bytes, next.Bytes)
}
