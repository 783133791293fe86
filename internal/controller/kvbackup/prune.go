package kvbackup

import (
	"cmp"
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// pruneWindow is how long to wait for further deletions after a KVBackup is deleted, because tools delete them one at a
// time.
const pruneWindow = 3 * time.Second

// pruneDecision covers all KVBackups of a cluster that are being deleted. If together they include the newest
// restorable backup, or would leave fewer than keep.atLeast, the deletion is probably a mistake and no restorable
// backup is deleted.
type pruneDecision struct {
	wait       time.Duration // time left for further deletions to arrive
	keepReason string        // why restorable backups are kept; empty if they may be deleted
}

// decidePruning decides whether the deleted KVBackups of one cluster may delete their backups.
func decidePruning(all []*v1alpha1.KVBackup, f backupState, now time.Time) (p pruneDecision) {
	if f.status == nil {
		return p
	}
	deleted, forced := map[string]bool{}, map[string]bool{}
	for _, b := range all {
		if b.DeletionTimestamp == nil || f.isForeign(b) {
			continue
		}
		deleted[backupOf(b)], forced[backupOf(b)] = true, forcedDeletion(b)
		p.keepReason = cmp.Or(p.keepReason, b.Annotations[annotationKept])
		p.wait = max(p.wait, min(pruneWindow, b.DeletionTimestamp.Add(pruneWindow).Sub(now)))
	}
	var newest *cluster.Backup
	left := 0
	for i, b := range f.status.Backups {
		if !nodeclient.IsRestorable(&b) || forced[b.Name] {
			continue
		}
		if newest == nil || b.Taken > newest.Taken {
			newest = &f.status.Backups[i]
		}
		if !deleted[b.Name] {
			left++
		}
	}
	switch atLeast := int(f.kvc.Spec.Backup.Keep.AtLeast); {
	case newest != nil && deleted[newest.Name]:
		p.keepReason = "the deletion includes the newest backup, " + newest.Name
	case left < atLeast:
		p.keepReason = fmt.Sprintf("the deletion would leave %d good backups, and spec.backup.keep.atLeast is %d", left, atLeast)
	}
	return p
}

// annotationKept on a deleted KVBackup holds the reason why its backup is kept.
const annotationKept = "ringkv.dev/backup-kept"

// recordKept stores a decision to keep backups on every deleted KVBackup, before any of them is released. A later pass may
// see only some of them, because of a stale cache or a restart, and would take those for a harmless deletion.
func (r *Reconciler) recordKept(ctx context.Context, all []*v1alpha1.KVBackup, p pruneDecision) error {
	if p.wait > 0 || p.keepReason == "" {
		return nil
	}
	for _, b := range all {
		if b.DeletionTimestamp == nil || b.Annotations[annotationKept] != "" {
			continue
		}
		before := b.DeepCopy()
		metav1.SetMetaDataAnnotation(&b.ObjectMeta, annotationKept, p.keepReason)
		if err := r.Patch(ctx, b, client.MergeFrom(before)); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("record that the backup of KVBackup %s is kept: %w", b.Name, err)
		}
	}
	return nil
}

func forcedDeletion(b *v1alpha1.KVBackup) bool {
	return b.Annotations[objects.AnnotationDeleteBackup] == "true"
}
