package restore

import (
	"fmt"
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

// While a clock is behind, a partition dates its entries too early, so a restore would include writes from after its recovery point.
// Such an entry is *backdated*. It shows in one of two ways:
//
//   - The archive was complete without the entry long after its timestamp.
//   - A new leader has repeated the timestamp of its predecessor, because the time of a partition never decreases.
//
// All that is known then is that the entry is older than the next upload, or the next entry with a later time.

// replayedEntry is the last entry that a replay has executed.
type replayedEntry struct {
	index, proposer, seq uint64
	dated                cluster.Millis
	repeatsTime          bool // dated comes from an earlier leader
}

// next returns the entry that follows e. One that no leader has proposed changes no key, and does not count.
func (e replayedEntry) next(index uint64, b *batch.Batch) replayedEntry {
	if b.Seq == 0 {
		return e
	}
	dated, isNewLeader := cluster.Millis(b.Now), b.Proposer != e.proposer || b.Seq <= e.seq
	return replayedEntry{index, b.Proposer, b.Seq, dated, dated == e.dated && (e.repeatsTime || isNewLeader)}
}

// checkBackdated returns an error if a finished replay may have executed a write from after the recovery point. That does not matter to a
// restore of the latest data.
func (l *recoveryLog) checkBackdated(r *replay) error {
	last := r.replayed
	present := backup.PresentFor(l.manifest, time.Now())
	tolerance := cluster.Millis(cluster.MaxLogAhead.Milliseconds())
	end, _ := l.coverage.RestorableTo(l.manifest)
	if last.index == 0 || l.ends != nil || end == l.until {
		return nil
	}
	after, before := max(last.dated, l.manifest.Taken), cluster.Millis(math.MaxInt64) // the entry was written between them
	for _, p := range l.parts[r.partition] {
		if p.Last < last.index && p.Through <= present {
			after = max(after, p.Through)
		}
	}
	for _, p := range l.parts[r.partition] {
		if p.Last >= last.index && p.Through > after {
			before = min(before, p.Through)
		}
	}
	if r.endedAt > after {
		before = min(before, r.endedAt)
	}
	if isBackdated := last.repeatsTime || after-last.dated > tolerance; !isBackdated || before <= l.until || before-last.dated <= tolerance {
		return nil
	}
	later := ""
	if before != math.MaxInt64 {
		later = ", or one from " + backup.FormatTime(before) + " on"
	}
	return &cluster.BackupProblem{Reason: cluster.BackupNotCovered, Message: fmt.Sprintf(
		"cannot restore to %s: a clock was behind, and writes of partition %d that are dated %s may be from a later time. Choose a time "+
			"before that date%s, or name no time to restore the latest data",
		backup.FormatTime(l.until), r.partition, backup.FormatTime(last.dated), later)}
}

// checkEnd returns an error if a replay has ended at a misdated entry, and may therefore lack writes from before the recovery point.
func (l *recoveryLog) checkEnd(partition uint32, index uint64, dated cluster.Millis) error {
	latest := backup.PresentFor(l.manifest, time.Now())
	for _, p := range l.parts[partition] {
		if p.Last >= index {
			latest = min(latest, p.latest)
		}
	}
	complete := l.manifest.Taken
	for _, p := range l.parts[partition] {
		if p.Last < index && p.Through <= latest {
			complete = max(complete, p.Through)
		}
	}
	if dated <= latest || complete >= l.until {
		return nil
	}
	return &cluster.BackupProblem{Reason: cluster.BackupNotCovered, Message: fmt.Sprintf(
		"cannot restore to %s: a clock was wrong, and the writes of partition %d after %s are all dated %s or later. Choose a time up to "+
			"%[3]s, or a later backup, or name no time to restore the latest data",
		backup.FormatTime(l.until), partition, backup.FormatTime(complete), backup.FormatTime(dated))}
}

// firstUnreplayed returns the initial value of resolution.ends.
func (l *recoveryLog) firstUnreplayed() map[uint32]uint64 {
	first := map[uint32]uint64{}
	for partition, end := range l.ends {
		first[partition] = end + 1
	}
	return first
}
