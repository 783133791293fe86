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

// LatestPossible returns the latest time that can truthfully be in a log object.
func LatestPossible(object string) cluster.Millis {
	return archivedUntil(object) + cluster.Millis(cluster.MaxLogAhead.Milliseconds())
}

// dropFutureClaims removes from the index of an object what its writer cannot have known yet.
func (index *LogIndex) dropFutureClaims(object string) {
	latest := LatestPossible(object)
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
	newest, latest cluster.Millis // see LogPart.Newest and LatestPossible
}

// misdatedUntil returns the latest timestamp after a backup if any is misdated, and otherwise 0.
func (a *archive) misdatedUntil(m *Manifest) (newest cluster.Millis) {
	isMisdated, present := false, PresentFor(m, a.now())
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

// PresentFor returns an upper bound on the present time. A clock that is behind the backup m gives none.
func PresentFor(m *Manifest, now time.Time) cluster.Millis {
	if present := cluster.MillisOf(now) + futureMargin; present >= m.Taken {
		return present
	}
	return math.MaxInt64
}

// LogSince returns the time from which the log after a backup is searched. If the backup is dated in the future, that can be anywhere.
func LogSince(taken cluster.Millis, now time.Time) cluster.Millis {
	if IsFuture(taken, now) {
		return 0
	}
	return taken
}

// logEnds returns the last archived index of each partition that continues a backup without a gap.
func (c Coverage) logEnds(m *Manifest) map[uint32]uint64 {
	ends, slotMap := map[uint32]uint64{}, m.SlotMap()
	for p := range c.SplitAt {
		if !slotMap.IsMerged(p) {
			ends[p], _, _ = c.ContiguousFrom(p, InitialIndex, 0)
		}
	}
	for _, p := range slotMap.InOrder() {
		ends[p], _, _ = c.ContiguousFrom(p, m.Partitions[p].Index, 0)
	}
	return ends
}

// RequireEnds makes the log of each partition count as complete if it reaches the given index.
func (c Coverage) RequireEnds(ends map[uint32]uint64) {
	for partition, end := range ends {
		c.addRange(partition, indexRange{first: end + 1, last: end, through: frozenThrough})
	}
}

// RedateLog renames the log objects that are dated in the future to the present. Readers then ignore the times in them; see
// dropFutureClaims. It can be repeated after a failure.
func RedateLog(ctx context.Context, b bucket.Bucket, clusterID string, now time.Time) error {
	hours, err := HoursSince(ctx, b, clusterID, cluster.MillisOf(now))
	if err != nil {
		return err
	}
	var names []string
	for _, hour := range hours {
		objects, err := ListHour(ctx, b, clusterID, hour)
		if err != nil {
			return err
		}
		names = slices.AppendSeq(names, maps.Keys(objects))
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !IsFuture(timeInName(name), now) })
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
		if err := b.Put(ctx, LogName(clusterID, fmt.Sprintf("%08d-redated", i), now), content); err != nil {
			return err
		}
		return b.Delete(ctx, name)
	})
}

// IsFuture reports whether a time in a backup location is later than now by more than the skew between clocks.
func IsFuture(t cluster.Millis, now time.Time) bool {
	return t > cluster.MillisOf(now)+futureMargin
}
