package controller

import (
	"cmp"
	"context"
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/units"
)

// backupRetryInterval is the delay before retrying a failed backup search or request.
const findAgain = 30 * time.Second

// mostCandidates bounds status.restore.candidates.
const mostCandidates = 50

// backupSearch is the result of a search for the backup to restore.
type sought struct {
	wish       cluster.RestoreWish
	found      *cluster.FoundBackup
	why        coordinator.Blocked // why found is nil
	candidates []v1alpha1.BackupSource
	at         time.Time
}

// restoreRequest converts spec.restore.
func restoreWish(kvc *v1alpha1.KVCluster) cluster.RestoreWish {
	spec := kvc.Spec.Restore
	wish := cluster.RestoreWish{
		Place:   placeOf(&spec.BackupPlace, v1alpha1.BackupEncryptionSpec{}, objects.RestoreURL),
		Cluster: spec.Cluster, Backup: spec.Backup, ShiftExpiry: spec.Expiry == v1alpha1.ExpiryShift,
	}
	if spec.Time != nil {
		wish.At = cluster.MillisOf(spec.Time.Time)
	}
	if spec.IfNoBackup == v1alpha1.IfNoBackupStartEmpty {
		wish.IfExists, wish.Cluster = true, cmp.Or(spec.Cluster, identityOf(kvc).String())
	}
	return wish
}

// supportsRequest reports whether a node's version supports all options of a restore request.
func honors(node cluster.NodeStatus, wish cluster.RestoreWish) bool {
	return wish.Cluster == "" || node.BatchFormat >= formats.RestoreSelection
}

// searchBackup asks one of the empty nodes to find the backup. A search that outlasts the call continues on the node,
// and the next call gets its result.
func (r *Reconciler) find(ctx context.Context, s *scope, one *plane, wish cluster.RestoreWish) *sought {
	out := &sought{wish: wish, at: r.Clock()}
	way := &door{dial: one.dial, patience: backupTimeout}
	for _, seat := range s.seats {
		if seat.PeerAddress != "" && honors(s.heard[seat.Name], wish) {
			way.seats = append(way.seats, seat)
		}
	}
	found, err := ask(ctx, r, s.kvc.Namespace, way, false, func(ctx context.Context, n cluster.BackupAdmin) (*cluster.FoundBackup, error) {
		return n.FindBackup(ctx, wish)
	})
	problem, known := errors.AsType[*cluster.BackupProblem](err)
	switch {
	case err == nil && found.None:
		out.found = found
		r.event(s, corev1.EventTypeNormal, "NothingToRestore", "Restore", "%s has no backup of %s, so the cluster starts empty",
			s.kvc.Spec.Restore.URL, wish.Cluster)
	case err == nil:
		out.found = found
		r.event(s, corev1.EventTypeNormal, "RestoreBegins", "Restore", "restoring backup %s%s: %s (%s), as of %s",
			found.Restore.Backup, ofCluster(found.Backup.Identity), units.Plural(found.Backup.Keys, "key"), units.Bytes(found.Backup.Bytes),
			clockTime(cmp.Or(found.Restore.Until, found.Backup.Taken)))
	case known:
		out.why = coordinator.Blocked{Reason: coordinator.Reason(problem.Reason), Message: problem.Message}
		if problem.Reason == cluster.BackupAmbiguous {
			out.why.Message = "set spec.restore.cluster to one of status.restore.candidates: " + problem.Message
		}
		if problem.Reason == cluster.BackupAmbiguous || problem.Reason == cluster.BackupNotFound {
			out.candidates = r.candidates(ctx, s, way, wish.Place)
		}
	default:
		out.at = out.at.Add(2*time.Second - findAgain) // retry soon: the nodes are starting or still searching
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
func (r *Reconciler) candidates(ctx context.Context, s *scope, way *door, place cluster.BackupPlace) (out []v1alpha1.BackupSource) {
	list := func(ctx context.Context, n cluster.BackupLister) (*cluster.BackupLocation, error) {
		return n.ListLocation(ctx, cluster.ListLocation{Place: place, ForRestore: true})
	}
	location, err := ask(ctx, r, s.kvc.Namespace, way, false, list)
	if err != nil {
		if s.before.Restore != nil {
			return s.before.Restore.Candidates
		}
		return nil
	}
	for _, c := range location.Clusters[:min(len(location.Clusters), mostCandidates)] {
		out = append(out, v1alpha1.BackupSource{
			ClusterID: c.ClusterID, Name: c.Identity.String(), RestoredFrom: c.RestoredFrom, Backups: int32(c.Backups),
			Keys: int64(c.Newest.Keys), RestorableUntil: apiTime(max(c.Newest.Taken, c.Newest.RestorableTo)),
		})
	}
	return out
}
