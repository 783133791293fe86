package kvcluster

import (
	"cmp"
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/units"
)

// How a cluster is initialized from a backup (spec.restore) depends on its record:
//
//	record          behavior
//	no map          One of the empty nodes searches for the backup. No map is created until it is
//	                found, so the cluster cannot start empty by accident.
//	a map           The map says what the nodes load. spec.restore is ignored from then on.
//	inherited map   The map and volumes belong to a deleted KVCluster with this name. Unless it was
//	                restored from the same backup, no pod starts until the user chooses which data to keep.
//
// With ifNoBackup: StartEmpty, the cluster starts empty if a node has read the location and found no backup. An
// inherited map is then always used, because retained volumes are newer than their backups.

// decideRestore returns the restore to record in the first cluster map. If that map must not be created yet, blocked
// gives the reason.
func (r *Reconciler) decideRestore(
	ctx context.Context, s *scope, runner *coordinatorRunner, record *coordinator.Record,
) (restore *cluster.Restore, blocked *coordinator.Blocked) {
	spec := s.kvc.Spec.Restore
	if m := record.Map; m != nil {
		if conflict := objects.RestoreConflict(s.kvc, m); conflict != "" && s.oldStatus.ClusterID == "" && runner.store.Inherited() {
			s.restoreConflict = true
			return nil, &coordinator.Blocked{Reason: health.DataFound, Message: conflict}
		}
		return m.Restore, nil
	}
	if spec == nil && s.kvc.Spec.Follow != nil && !s.isStopped() {
		return r.decideFollow(ctx, s, runner)
	}
	if spec == nil || s.isStopped() { // without nodes, no map is created
		return nil, nil
	}
	if spec.SecretName != "" {
		secret, err := r.Secrets.Get(ctx, types.NamespacedName{Namespace: s.kvc.Namespace, Name: spec.SecretName})
		if err == nil && secret == nil {
			err = noBucketSecret(spec.SecretName)
		}
		if err != nil {
			return nil, &coordinator.Blocked{Reason: health.CredentialsUnusable, Message: err.Error()}
		}
	}
	desired := objects.RestoreRequest(s.kvc)
	if last := runner.backupSearch; last == nil || last.request != desired ||
		last.found == nil && r.Clock().Sub(last.at) >= nodeclient.BackupRetryInterval {
		runner.backupSearch = r.searchBackup(ctx, s, runner, desired)
	}
	found := runner.backupSearch.found
	switch {
	case found == nil:
		return nil, &runner.backupSearch.why
	case found.None:
		return nil, nil
	}
	if blocked := r.restoreSettings(ctx, s, found); blocked != nil {
		return nil, blocked
	}
	return &found.Restore, nil
}

// restoreMounts returns the mounts that pods need to read the backup until the restore has finished.
func (s *scope) restoreMounts() objects.BackupMounts {
	switch desired := s.kvc.Spec.Restore; {
	case s.result == nil && s.statefulSet != nil:
		return objects.RestoreMountsOf(s.statefulSet) // the state is unknown, so change nothing
	case desired == nil, s.result != nil && s.result.ClusterID != "" && s.restoring == nil:
		return objects.BackupMounts{}
	default:
		location := objects.MountsFor(&desired.BackupPlace)
		// not worth restarting existing pods for
		location.AwaitRestore = s.statefulSet == nil || objects.RestoreMountsOf(s.statefulSet).AwaitRestore
		return location
	}
}

// observeOnly observes the nodes without acting. It replaces the coordinator's tick while the first map must not be
// created.
func (r *Reconciler) observeOnly(ctx context.Context, s *scope, runner *coordinatorRunner, why coordinator.Blocked) error {
	seen, err := runner.coordinator.Plan(ctx)
	s.nodeStatuses = runner.nodeStatuses.all()
	if err != nil {
		s.skipStatus = true
		return fmt.Errorf("get the status of the nodes: %w", err)
	}
	s.result = &coordinator.Result{
		At: r.Clock(), Members: seen.Members, Health: seen.Health, RequeueAfter: time.Second,
		Blocked: append([]coordinator.Blocked{why}, seen.Blocked...),
	}
	runner.last = s.result
	return nil
}

// restoreProgress is the progress of the initial restore across all nodes.
type restoreProgress struct {
	backup  string
	percent int
	left    time.Duration // 0 if unknown
	nodes   int           // nodes that have finished
}

// updateRestoreProgress computes the progress of a running restore.
func (s *scope) updateRestoreProgress(runner *coordinatorRunner, m *cluster.Map, now time.Time) {
	s.mapRestore = m.Restore
	inProgress := m.Restore != nil && !m.Restore.Finished
	since := runner.timers.since("restoring", inProgress, now)
	if !inProgress {
		return
	}
	out := &restoreProgress{backup: m.Restore.Backup}
	var all cluster.RestoreProgress
	for _, name := range s.podNames() {
		p := s.nodeStatuses[name].Restore
		if p == nil {
			continue
		}
		all.AddBytes(p)
		if p.Finished {
			out.nodes++
		}
	}
	if done, total := all.Done, all.Total; total > 0 {
		out.percent = min(99, int(100*done/total))
		if done > 0 && since > 0 {
			out.left = time.Duration(float64(since) / float64(done) * float64(total-min(done, total))).Round(time.Second)
		}
	}
	s.restoring = out
}

// restoreStatus builds status.restore. It returns nil for a cluster that started empty.
func (s *scope) restoreStatus(runner *coordinatorRunner, now time.Time) *v1alpha1.RestoreStatus {
	var search backupSearch
	if runner != nil && runner.backupSearch != nil {
		search = *runner.backupSearch
	}
	if s.mapRestore == nil {
		switch before := s.oldStatus.Restore; {
		case before != nil && before.Backup != "": // this pass has not seen the map
			return before
		case s.kvc.Spec.Restore == nil || len(search.candidates) == 0:
			return nil
		}
		return &v1alpha1.RestoreStatus{Candidates: search.candidates}
	}
	out := &v1alpha1.RestoreStatus{Backup: s.mapRestore.Backup, Time: objects.APITime(s.mapRestore.Until), Percent: 100}
	if before := s.oldStatus.Restore; before != nil && before.Backup != "" {
		out.Time, out.Cluster, out.ChangedSettings = cmp.Or(out.Time, before.Time), before.Cluster, before.ChangedSettings
	} else if found := search.found; found != nil {
		out.Time, out.Cluster = cmp.Or(out.Time, objects.APITime(found.Backup.Taken)), found.Backup.Identity.String()
		if recorded := objects.ReadSettings(found.Spec); recorded != nil {
			out.ChangedSettings = objects.ChangedSettings(recorded, &s.kvc.Spec)
		}
	}
	if p := s.restoring; p != nil {
		out.Percent = int32(p.percent)
		if p.left > 0 {
			out.ETA = &metav1.Time{Time: now.Add(p.left).Truncate(time.Second)}
		}
	}
	return out
}

// restoringMessage describes the progress of a restore.
func (in conditionInput) restoringMessage() string {
	p := in.restoring
	message := fmt.Sprintf("%d of %d nodes have restored backup %s, %d%% read", p.nodes, len(in.pods), p.backup, p.percent)
	if p.left > 0 {
		message += ", about " + units.Duration(p.left) + " left"
	}
	return message + ". Clients are served once all nodes have finished"
}
