package controller

import (
	"fmt"
	"time"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// pruneWindow is how long after the deletion of a KVBackup more are expected. Tools delete them one by one.
const pruneWindow = 3 * time.Second

// pruning is the verdict on those KVBackups of a cluster that are being deleted. They are judged together: a deletion that would take
// the newest good backup, or leave fewer than keep.atLeast, is most likely a mistake, and deletes no good backup at all.
type pruning struct {
	wait  time.Duration // until the set is complete
	spare string        // why the good backups stay; empty if they may be deleted
}

// judgePruning judges the KVBackups of one cluster.
func judgePruning(all []*v1alpha1.KVBackup, f backupFacts, now time.Time) (p pruning) {
	if f.status == nil {
		return p
	}
	deleted, forced := map[string]bool{}, map[string]bool{}
	for _, b := range all {
		if b.DeletionTimestamp == nil || f.elsewhere(b) {
			continue
		}
		deleted[backupOf(b)], forced[backupOf(b)] = true, forcedDeletion(b)
		p.wait = max(p.wait, min(pruneWindow, b.DeletionTimestamp.Add(pruneWindow).Sub(now)))
	}
	var newest *cluster.Backup
	left := 0
	for i, b := range f.status.Backups {
		if !good(&b) || forced[b.Name] {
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
		p.spare = "the deletion includes the newest backup, " + newest.Name
	case left < atLeast:
		p.spare = fmt.Sprintf("the deletion would leave %d good backups, and spec.backup.keep.atLeast is %d", left, atLeast)
	}
	return p
}

func good(b *cluster.Backup) bool { return !b.Incomplete && b.Damage == "" }

func forcedDeletion(b *v1alpha1.KVBackup) bool {
	return b.Annotations[objects.AnnotationDeleteBackup] == "true"
}
