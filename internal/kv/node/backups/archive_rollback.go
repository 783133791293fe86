package backups

import (
	"context"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// A node cannot tell from its volume that this was rolled back to a snapshot. Before it first archives a partition, it therefore checks
// that its log has the last entries that the backup location has. If not, it records a rollback, which begins a new history there.

// agreement is the result of comparing a log with an entry in the backup location.
type agreement int

const (
	continues  agreement = iota // the log has the entry, or supersedes it
	undecided                   // the replica may just be behind
	rolledBack                  // the cluster has lost the entry
)

// compare checks a replica's log against an entry that was read before the replica's position. mayLoseTail is set for sync: Interval.
// A power failure can then lose archived entries, but never a term, so later entries supersede them. They cannot supersede a backup.
func compare(log *wal.Group, p shipTarget, stored backup.StoredEntry, mayLoseTail bool) agreement {
	// Such a leader has all entries that were committed when the stored one was.
	isAuthority := p.Term >= stored.Term || p.completeUntil != 0
	term, err := log.Term(stored.Index)
	switch {
	case !isAuthority && stored.Index > p.Applied, log.LastIndex() < p.Applied: // the latter if the replica was removed since
		return undecided
	case err != nil && stored.Index < log.FirstIndex():
		return continues
	case err == nil && term == stored.Term:
		entries, _ := log.Entries(stored.Index, stored.Index+1, 1) // none if it was compacted
		if len(entries) > 0 && entries[0].Kind == uint8(raftpb.EntryNormal) && stored.Differs(entries[0].Data) {
			return rolledBack
		}
		return continues
	case !mayLoseTail:
		return rolledBack
	case !stored.InBackup && max(p.Term, term) > stored.Term:
		return continues
	case !isAuthority: // it may have kept a tail that the others have lost
		return undecided
	}
	return rolledBack
}

// checkHistory returns the targets that can be archived, after recording a rollback if one of them shows it.
func (a *Archiver) checkHistory(ctx context.Context, clusterID string, targets []shipTarget) (checked []shipTarget, _ error) {
	if a.router.Map().Recovery.ID != a.recovery {
		return nil, nil // a recovery has begun during this round
	}
	mayLoseTail := a.router.Map().Settings.Sync == cluster.SyncInterval
	for _, p := range targets {
		decided := true
		for _, stored := range a.unchecked.Entries[p.Partition] {
			if stored.At <= a.rollback {
				continue
			}
			switch compare(a.log.Group(p.Partition), p, stored, mayLoseTail) {
			case continues:
			case undecided:
				decided = false
			case rolledBack:
				if err := a.recordRollback(ctx, clusterID, p.Partition, stored); err != nil {
					return nil, err
				}
			}
		}
		if decided {
			delete(a.unchecked.Entries, p.Partition)
			checked = append(checked, p)
		}
	}
	return checked, nil
}

// recordRollback ends the history that has a lost entry, unless another node has done so.
func (a *Archiver) recordRollback(ctx context.Context, clusterID string, partition uint32, lost backup.StoredEntry) error {
	if err := a.refreshRollback(ctx, clusterID); err != nil || lost.At <= a.rollback {
		return err
	}
	at := max(a.unchecked.Time, a.started) // a standby may have later writes of that history than the location
	if err := backup.RecordRollback(ctx, a.bucket, clusterID, at); err != nil {
		return err
	}
	a.rt.Logger.Warn("the backup location has writes that are missing from the cluster, as after a rollback of its volumes; "+
		"new writes cannot be restored until the next backup, which starts automatically", "partition", partition, "index", lost.Index)
	a.beginHistory(at)
	return nil
}

// refreshRollback learns of a rollback that another node has recorded, and replaces a record that is lost.
func (a *Archiver) refreshRollback(ctx context.Context, clusterID string) error {
	recorded, err := backup.LastRollback(ctx, a.bucket, clusterID)
	if err != nil {
		return err
	}
	if latest := max(recorded, a.unchecked.Rollback); latest > a.rollback {
		a.beginHistory(latest)
	}
	if recorded < a.rollback {
		return backup.RecordRollback(ctx, a.bucket, clusterID, a.rollback)
	}
	return nil
}

// beginHistory forgets what was archived up to a time.
func (a *Archiver) beginHistory(after cluster.Millis) {
	for partition := range a.shipped {
		a.log.Group(partition).ResetArchived()
	}
	clear(a.shipped)
	a.rollback = after
	if t := time.UnixMilli(int64(after)); t.After(a.lastObjectTime) {
		a.lastObjectTime = t
	}
}
