package backup

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

const (
	// fullListingInterval is how often a reader at the end of the archive lists whole hours. In between it lists only the last
	// few minutes and those around its last read, and so misses the objects of a node whose clock has just gone wrong.
	fullListingInterval = 30 * time.Second
	recentMinutes       = 3
	// lastReadMargin is how far from its last read a reader expects the next objects.
	lastReadMargin = 30 * time.Second
	// rareListingInterval replaces fullListingInterval while the reader knows where to expect new objects.
	rareListingInterval = 5 * time.Minute
)

// logListing finds the objects of a growing archive that have not been read yet, oldest first.
type logListing struct {
	bucket    bucket.Bucket
	clusterID string

	newest    cluster.Millis // the latest time in the name of an object that was read
	last      cluster.Millis // the time in the name of the object that was read last
	floor     cluster.Millis // see LogReader.SkipBefore
	expected  cluster.Millis // see LogReader.ExpectAfter
	lastBytes int64          // see LogReader.LastReadBytes
	read      map[string]bool
	unread    []bucket.Object
	complete  bool      // unread reaches the end of the archive, as of the last listing
	listedAt  time.Time // of the last full listing
}

// next returns the next objects to read, up to a number and approximate total size, or none at the end of the archive.
func (l *logListing) next(ctx context.Context, count int, bytes int64) ([]bucket.Object, error) {
	if len(l.unread) == 0 {
		if err := l.list(ctx); err != nil {
			return nil, err
		}
	}
	n := 0
	for ; n < min(count, len(l.unread)) && bytes > 0; n++ {
		bytes -= l.unread[n].Size
	}
	return l.unread[:n], nil
}

// markRead records that the result of next was read, and reports whether that was the end of the archive.
func (l *logListing) markRead(objects []bucket.Object) (atEnd bool) {
	l.lastBytes = 0
	for _, o := range objects {
		l.last, l.lastBytes = timeInName(o.Name), l.lastBytes+o.Size
		l.read[o.Name], l.newest = true, max(l.newest, l.last)
	}
	l.unread = l.unread[len(objects):]
	return l.complete && len(l.unread) == 0
}

// progress returns the time up to which the archive has been read. An object from the future does not count, or a node with a wrong
// clock would hide the objects of all others.
func (l *logListing) progress() cluster.Millis { return min(l.newest, cluster.MillisOf(time.Now())) }

// invalidate discards the listing, because the compactor has replaced some of its objects.
func (l *logListing) invalidate() { l.unread, l.complete = nil, false }

func (l *logListing) list(ctx context.Context) error {
	now, interval := time.Now(), fullListingInterval
	since, last := now.Add(-(recentMinutes-1)*time.Minute), TimeOf(l.last)
	clocksMayDiffer := l.last != 0 && (last.Before(since) || last.Sub(now) > cluster.MaxLogAhead)
	expected := TimeOf(l.expected)
	if expected.After(since) && expected.Before(now) {
		since, interval = expected, rareListingInterval
	}
	if l.expected = 0; l.complete && now.Sub(l.listedAt) < interval {
		prefixes := minutesBetween(since, now)
		if clocksMayDiffer {
			prefixes = append(prefixes, minutesBetween(last.Add(-lastReadMargin), last.Add(lastReadMargin))...)
		}
		return l.listPrefixes(ctx, slices.Compact(slices.Sorted(slices.Values(prefixes)))...)
	}
	hours, err := HoursSince(ctx, l.bucket, l.clusterID, l.progress())
	if err != nil {
		return err
	}
	first := LogDir(l.clusterID) + firstHour(l.progress())
	maps.DeleteFunc(l.read, func(name string, _ bool) bool { return name < first })
	for l.complete = false; len(hours) > 0 && len(l.unread) == 0; hours = hours[1:] {
		if err := l.listPrefixes(ctx, hours[0]+"/"); err != nil {
			return err
		}
	}
	l.complete, l.listedAt = len(hours) == 0, now
	return nil
}

// minutesBetween returns the prefixes of the objects that are archived in a period.
func minutesBetween(from, to time.Time) (prefixes []string) {
	for minute := from.Truncate(time.Minute); !minute.After(to); minute = minute.Add(time.Minute) {
		prefixes = append(prefixes, minute.UTC().Format(minuteLayout))
	}
	return prefixes
}

// listPrefixes sets l.unread to the unread objects with the given prefixes.
func (l *logListing) listPrefixes(ctx context.Context, prefixes ...string) error {
	var found []bucket.Object
	oldest := LogPrefix(l.clusterID, max(l.progress()-MaxSkewMillis, l.floor))
	for _, prefix := range prefixes {
		err := l.bucket.List(ctx, LogDir(l.clusterID)+prefix, func(o bucket.Object) error {
			// A merged object is named after its oldest part.
			if !l.read[o.Name] && (o.Name >= oldest || isMerged(o.Name)) {
				found = append(found, o)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	slices.SortFunc(found, func(a, b bucket.Object) int { return strings.Compare(a.Name, b.Name) })
	l.unread = found
	return nil
}
