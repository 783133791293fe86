package backup

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// After a clock was ahead, a partition dates all its entries with that time until the time is reset. Such an entry is *misdated*: its
// timestamp is later than an object that has it or a later entry, or than the present. Timestamps then cannot tell which writes precede a
// recovery point:
//
//   - A restore to a given time fails if it ends at a misdated entry, unless the log is known to be complete up to that time.
//   - A restore of the latest data replays every partition to the end of its archived log, as Find has seen it.
//   - After a reset, the objects that are themselves dated in the future get new names, so that they no longer look like the newest.

// futureMargin is how far a reader's clock may be behind the clock of the cluster that wrote a location.
const futureMargin cluster.Millis = 60_000

// latestPossible returns the latest time that can truthfully be in a log object.
func latestPossible(object string) cluster.Millis {
	return archivedUntil(object) + cluster.Millis(cluster.MaxLogAhead.Milliseconds())
}

// dropFutureClaims removes from the index of an object what its writer cannot have known yet.
func (index *logIndex) dropFutureClaims(object string) {
	latest := latestPossible(object)
	index.After = slices.DeleteFunc(index.After, func(other string) bool { return timeInName(other) > latest })
	for i := range index.Parts {
		if p := &index.Parts[i]; p.Through > latest {
			p.Through = 0
		}
	}
}

// datedPart is what a scan remembers of the part with a partition's latest timestamp.
type datedPart struct {
	last           uint64
	newest, latest cluster.Millis // see LogPart.Newest and latestPossible
}

// misdatedUntil returns the latest timestamp after a backup if any is misdated, and otherwise 0.
func (a *archive) misdatedUntil(m *Manifest) (newest cluster.Millis) {
	isMisdated, present := false, presentFor(m, a.now())
	for _, h := range a.hours {
		for partition, p := range h.dated {
			if int(partition) >= len(m.Partitions) || p.last > m.Partitions[partition].Index {
				newest, isMisdated = max(newest, p.newest), isMisdated || p.newest > min(p.latest, present)
			}
		}
	}
	if !isMisdated {
		return 0
	}
	return newest
}

// presentFor returns an upper bound on the present time. A clock that is behind the backup m gives none.
func presentFor(m *Manifest, now time.Time) cluster.Millis {
	if present := cluster.MillisOf(now) + futureMargin; present >= m.Taken {
		return present
	}
	return math.MaxInt64
}

// logSince returns the time from which the log after a backup is searched. If the backup is dated in the future, that can be anywhere.
func logSince(taken cluster.Millis, now time.Time) cluster.Millis {
	if isFuture(taken, now) {
		return 0
	}
	return taken
}

// logEnds returns the last archived index of each partition that continues a backup without a gap.
func (c coverage) logEnds(m *Manifest) map[uint32]uint64 {
	ends, slotMap := map[uint32]uint64{}, m.SlotMap()
	for p := range c.splitAt {
		if !slotMap.IsMerged(p) {
			ends[p], _, _ = c.contiguousFrom(p, initialIndex, 0)
		}
	}
	for _, p := range slotMap.InOrder() {
		ends[p], _, _ = c.contiguousFrom(p, m.Partitions[p].Index, 0)
	}
	return ends
}

// requireEnds makes the log of each partition count as complete if it reaches the given index.
func (c coverage) requireEnds(ends map[uint32]uint64) {
	for partition, end := range ends {
		c.addRange(partition, indexRange{first: end + 1, last: end, through: frozenThrough})
	}
}

// firstUnreplayed returns the initial value of resolution.ends.
func (l *recoveryLog) firstUnreplayed() map[uint32]uint64 {
	first := map[uint32]uint64{}
	for partition, end := range l.ends {
		first[partition] = end + 1
	}
	return first
}

// checkEnd returns an error if a replay has ended at a misdated entry, and may therefore lack writes from before the recovery point.
func (l *recoveryLog) checkEnd(partition uint32, index uint64, dated cluster.Millis) error {
	latest := presentFor(l.manifest, time.Now())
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
		formatTime(l.until), partition, formatTime(complete), formatTime(dated))}
}

// redateLog renames the log objects that are dated in the future to the present. Readers then ignore the times in them; see
// dropFutureClaims. It can be repeated after a failure.
func redateLog(ctx context.Context, b bucket.Bucket, clusterID string, now time.Time) error {
	hours, err := hoursSince(ctx, b, clusterID, cluster.MillisOf(now))
	if err != nil {
		return err
	}
	var names []string
	for _, hour := range hours {
		objects, err := listHour(ctx, b, clusterID, hour)
		if err != nil {
			return err
		}
		names = slices.AppendSeq(names, maps.Keys(objects))
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !isFuture(timeInName(name), now) })
	if len(names) == 0 {
		return nil
	}
	if err := deleteSummaries(ctx, b, clusterID); err != nil { // they may cover future hours
		return err
	}
	slices.Sort(names)
	return concurrently(ctx, names, func(ctx context.Context, i int, name string) error {
		content, err := b.Get(ctx, name)
		if err != nil {
			return err
		}
		defer content.Close()
		if err := b.Put(ctx, logName(clusterID, fmt.Sprintf("%08d-redated", i), now), content); err != nil {
			return err
		}
		return b.Delete(ctx, name)
	})
}

// discardFuture implements cluster.StartBackup.DiscardFuture.
func (am *activeManager) discardFuture(ctx context.Context, location bucket.Bucket) error {
	backups, err := NewCatalog(location, am.clusterID).describeAll(ctx)
	if err != nil {
		return err
	}
	for _, b := range backups {
		if isFuture(b.Taken, am.now()) {
			if err := am.delete(ctx, b.Name); err != nil {
				return err
			}
			am.manager.opts.Logger.Info("deleted a backup that was dated in the future", "name", b.Name, "taken", timeOf(b.Taken).UTC())
		}
	}
	return redateLog(ctx, location, am.clusterID, am.now())
}

// isFuture reports whether a time in a backup location is later than now by more than the skew between clocks.
func isFuture(t cluster.Millis, now time.Time) bool {
	return t > cluster.MillisOf(now)+futureMargin
}
