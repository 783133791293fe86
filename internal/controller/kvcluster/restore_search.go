package kvcluster

import (
	"cmp"
	"context"
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/units"
)

// maxCandidates bounds status.restore.candidates.
const maxCandidates = 50

// backupSearch is the result of a search for the backup to restore.
type backupSearch struct {
	request    cluster.RestoreRequest
	found      *cluster.FoundBackup
	why        coordinator.Blocked // why found is nil
	candidates []v1alpha1.BackupSource
	at         time.Time
}

// searchBackup asks one of the empty nodes to find the backup. A search that outlasts the call continues on the node,
// and the next call gets its result.
func (r *Reconciler) searchBackup(ctx context.Context, s *scope, runner *coordinatorRunner, desired cluster.RestoreRequest) *backupSearch {
	out := &backupSearch{request: desired, at: r.Clock()}
	nodeConn := runner.nodes.NewClient("", nil).ForBucket()
	for _, slot := range s.slots {
		if slot.PeerAddress != "" {
			nodeConn.Slots = append(nodeConn.Slots, slot)
		}
	}
	found, err := nodeclient.CallAny(ctx, nodeConn, func(ctx context.Context, n cluster.BackupAdmin) (*cluster.FoundBackup, error) {
		return n.FindBackup(ctx, desired)
	})
	problem, known := errors.AsType[*cluster.BackupProblem](err)
	switch {
	case err == nil && found.None:
		out.found = found
		r.event(s, corev1.EventTypeNormal, "NothingToRestore", "Restore", "%s has no backup of %s, so the cluster starts empty",
			s.kvc.Spec.Restore.URL, desired.Cluster)
	case err == nil:
		out.found = found
		r.event(s, corev1.EventTypeNormal, "RestoreBegins", "Restore", "restoring backup %s%s: %s (%s), as of %s",
			found.Restore.Backup, ofCluster(found.Backup.Identity), units.Plural(found.Backup.Keys, "key"), units.Bytes(found.Backup.Bytes),
			formatTime(cmp.Or(found.Restore.Until, found.Backup.Taken)))
	case known:
		out.why = coordinator.Blocked{Reason: coordinator.Reason(problem.Reason), Message: problem.Message}
		if desired.Standby {
			break
		}
		if problem.Reason == cluster.BackupAmbiguous {
			out.why.Message = "set spec.restore.cluster to one of status.restore.candidates: " + problem.Message
		}
		if problem.Reason == cluster.BackupAmbiguous || problem.Reason == cluster.BackupNotFound {
			out.candidates = r.candidates(ctx, s, nodeConn, desired.Location)
		}
	default:
		out.at = out.at.Add(2*time.Second - nodeclient.BackupRetryInterval) // retry soon: the nodes are starting or still searching
		out.why = coordinator.Blocked{Reason: coordinator.ReasonWaitingForNodes, Message: "no node has found the backup yet: " + err.Error()}
	}
	return out
}

func ofCluster(i cluster.Identity) string {
	if i.Name == "" {
		return ""
	}
	return " of " + i.String()
}

// candidates lists the clusters in a backup location. On failure it returns the list already in the status; the
// condition also names them.
func (r *Reconciler) candidates(
	ctx context.Context, s *scope, nodeConn *nodeclient.Client, destination cluster.BackupLocation,
) (out []v1alpha1.BackupSource) {
	list := func(ctx context.Context, n cluster.BackupLister) (*cluster.LocationListing, error) {
		return n.ListLocation(ctx, cluster.ListLocation{Location: destination, ForRestore: true})
	}
	location, err := nodeclient.CallAny(ctx, nodeConn, list)
	if err != nil {
		if s.oldStatus.Restore != nil {
			return s.oldStatus.Restore.Candidates
		}
		return nil
	}
	for _, c := range location.Clusters[:min(len(location.Clusters), maxCandidates)] {
		out = append(out, v1alpha1.BackupSource{
			ClusterID: c.ClusterID, Name: c.Identity.String(), RestoredFrom: c.RestoredFrom, Backups: int32(c.Backups),
			Keys: int64(c.Newest.Keys), RestorableUntil: objects.APITime(max(c.Newest.Taken, c.Newest.RestorableTo)),
		})
	}
	return out
}
