package kvcluster

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// The role of a cluster is in its data, and the nodes change it. The operator passes spec.follow, promote and maxLoss to them through
// the cluster map, and publishes the role that they report.

// standbyPollInterval is how often a cluster with a standby is reconciled, because no Kubernetes object shows a change of role.
const standbyPollInterval = time.Second

func applyStandbySpec(settings *cluster.Settings, spec *v1alpha1.KVClusterSpec) {
	settings.Follow = objects.Follow(spec.Follow)
	if p := spec.Promote; p != nil {
		settings.Promote = cluster.Promotion{Timeline: uint64(p.Timeline), Action: cluster.StandbyAction(p.Mode), AcceptLoss: p.AcceptLoss}
	}
	if spec.MaxLoss != nil {
		settings.MaxLossSeconds = int(spec.MaxLoss.Seconds())
	}
}

// decideFollow is the part of decideRestore for a new cluster with spec.follow. It cannot start empty.
func (r *Reconciler) decideFollow(ctx context.Context, s *scope, runner *coordinatorRunner) (*cluster.Restore, *coordinator.Blocked) {
	if s.kvc.Spec.Promote != nil { // it is left over from an earlier cluster
		return nil, &coordinator.Blocked{Reason: health.PromoteSet,
			Message: "spec.promote could make the new standby replace its primary: remove that field"}
	}
	f := objects.Follow(s.kvc.Spec.Follow)
	desired := cluster.RestoreRequest{Standby: true, Location: f.Location, Address: f.Address, Cluster: s.kvc.Spec.Follow.Cluster}
	// The primary keeps a snapshot only briefly, so the search waits for all nodes.
	if len(runner.nodeStatuses.all()) < s.wanted() {
		return nil, &coordinator.Blocked{Reason: coordinator.ReasonWaitingForNodes,
			Message: "the standby is created once all of its nodes respond"}
	}
	if last := runner.backupSearch; last == nil || last.request != desired || last.found == nil && r.Clock().Sub(last.at) >= 2*time.Second {
		runner.backupSearch = r.searchBackup(ctx, s, runner, desired)
	}
	found := runner.backupSearch.found
	if found == nil {
		return nil, &runner.backupSearch.why
	}
	return &found.Restore, nil
}

// standby returns the state of replication that the nodes report, or nil.
func (s *scope) standby() (status *cluster.StandbyStatus) {
	for _, name := range s.podNames() {
		if reported := s.nodeStatuses[name].Standby; reported.IsBetterThan(status) {
			status = reported
		}
	}
	return status
}

// role returns the last known role, or "" if the cluster has never had or been a standby. A cluster whose role has never been
// confirmed is a new standby.
func (s *scope) role() cluster.ClusterRole {
	status, before := s.standby(), s.oldStatus.Standby
	switch {
	case status.IsConfirmed():
		return status.Role
	case before != nil:
		return cluster.ClusterRole(before.Role)
	case status != nil:
		return cluster.Standby
	}
	return ""
}

// timelineID returns the objects.TimelineID of the last known timeline.
func (s *scope) timelineID(clusterID string) string {
	var timeline int64
	if status := s.standby(); status.IsConfirmed() {
		timeline = int64(status.Timeline)
	} else if before := s.oldStatus.Standby; before != nil {
		timeline = before.Timeline
	}
	return objects.TimelineID(clusterID, timeline)
}

// reportSuperseded reports a former primary that a failover has replaced. It needs a user, although its nodes are healthy.
func reportSuperseded(_ context.Context, s *scope) error {
	if s.role() == cluster.Superseded {
		s.refuse(health.Superseded, "a standby has taken over, and this cluster refuses all writes: send the clients to the new primary, "+
			"and see ringkv's docs/operate/standby.md#recover-the-lost-writes")
	}
	return nil
}

// isStandby reports whether the cluster is known not to be the primary.
func (s *scope) isStandby() bool { return s.role() != "" && s.role() != cluster.Primary }

// warnAboutStandby emits an event if the new number of pods may leave a standby smaller than its primary.
func (r *Reconciler) warnAboutStandby(s *scope) {
	if s.statefulSet == nil || s.liveReplicas() == 0 || s.replicas == 0 { // starting and stopping are not scaling
		return
	}
	size := func(pods int) cluster.Size { return cluster.Size{Nodes: pods, ReplicationFactor: 1} } // only the ratio matters
	if warning := s.standby().CapacityWarning(size(s.liveReplicas()), size(s.replicas)); warning != "" {
		r.event(s, corev1.EventTypeWarning, "CheckStandbyCapacity", "Scale", "%s", warning)
	}
}

// labelRole sets objects.LabelRole on the pods. It is not in the pod template, because a change of role must restart nothing.
func (r *Reconciler) labelRole(ctx context.Context, s *scope) error {
	role := string(s.role())
	for _, pod := range s.pods {
		if role == "" || pod.Labels[objects.LabelRole] == role || pod.DeletionTimestamp != nil {
			continue
		}
		next := pod.DeepCopy()
		metav1.SetMetaDataLabel(&next.ObjectMeta, objects.LabelRole, role)
		if err := r.Patch(ctx, next, client.MergeFrom(pod)); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("label pod %s with the cluster's role: %w", pod.Name, err)
		}
	}
	return nil
}

// observeAccess replaces reconcileAccess on a standby, which has the users of its primary.
func (r *Reconciler) observeAccess(ctx context.Context, s *scope, runner *coordinatorRunner) {
	nodes := runner.nodes.Client()
	status, err := nodeclient.CallAny(ctx, nodes, func(ctx context.Context, n cluster.UserAdmin) (*cluster.UsersStatus, error) {
		return n.UsersStatus(ctx)
	})
	if err == nil {
		s.setAccess(r, accessStatusOf(status))
	}
}

// reportStandby sets status.standby and the Following condition. They omit the lag, which would cause a write on every pass.
func (s *scope) reportStandby(next *v1alpha1.KVClusterStatus, now metav1.Time) {
	status, following := s.standby(), condition.Value{}
	switch {
	case status == nil && next.Standby == nil:
		return
	case !status.IsConfirmed():
		following = condition.Unknown(health.NotObserved, "the nodes have not reported the state of replication")
	case status.Reason != "":
		following = condition.False(string(status.Reason), "%s", status.Message)
	case !status.HasLag():
		following = condition.False(health.NoStandby, "no standby follows this primary")
	default:
		following = condition.True(health.Following, "the standby follows the primary")
	}
	s.setNotice(&next.Conditions, v1alpha1.ConditionFollowing, &following, now)
	if !status.IsConfirmed() {
		return
	}
	next.Standby = &v1alpha1.StandbyStatus{Role: string(status.Role), Timeline: int64(status.Timeline), Peer: status.Peer}
	if status.Role == cluster.Superseded {
		next.Standby.SupersededAt = objects.APITime(status.Point)
	}
}
