package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

const (
	// scanBudget is the number of requests after which a scan of the archive stops reading older objects.
	scanBudget = 400
	// maxRelistings bounds how often a scan restarts because objects were merged while it read them.
	maxRelistings = 3
)

// archive determines how far the archived log reaches, using a bounded number of requests.
//
// A scan reads objects from newest to oldest. If it exhausts its budget, the older objects are taken from the summary,
// and those in between are assumed to have no gap. A restore reads every object that it needs, so a wrong assumption
// makes it fail with the time of the gap; it never yields wrong data. Later scans read only new objects, and spend the
// rest of their budget working back toward the summary.
type archive struct {
	bucket    bucket.Bucket
	clusterID string
	budget    int
	now       func() time.Time

	hours   map[string]*hourDir // listed hours; nil before the first scan
	summary *summary            // nil until needed
	// exact is the coverage of the objects that were read. They include all hours after unread, or all hours if unread
	// is "".
	exact  Coverage
	unread string
	// estimated is exact plus the summary and the ranges assumed in between.
	estimated Coverage
	// lostTail is the end of the log if only a reference shows that objects are missing after it.
	lostTail LogEnd
}

func newArchive(b bucket.Bucket, clusterID string, budget int, now func() time.Time) *archive {
	return &archive{bucket: b, clusterID: clusterID, budget: budget, now: now}
}

// scan updates the coverage of the log archived after since. newest is the newest backup of interest to the caller.
func (a *archive) scan(ctx context.Context, since cluster.Millis, newest *Manifest) error {
	names, err := HoursSince(ctx, a.bucket, a.clusterID, LogSince(since, a.now()))
	if err != nil {
		return err
	}
	slices.Reverse(names)
	// The first scan does not rely on the summary while it has budget left, so that it notices deleted objects.
	first, summarized := a.hours == nil, ""
	if len(names) > 1 {
		if a.summary, err = loadSummary(ctx, a.bucket, a.clusterID); err != nil {
			return err
		}
		summarized = a.summary.through
	}
	hours := make([]*hourDir, 0, len(names))
	a.unread = ""
	for _, name := range names {
		if !first && name <= summarized {
			a.unread = name
			break
		}
		if h := a.hours[name]; h != nil {
			hours = append(hours, h)
		} else {
			hours = append(hours, newHourDir(name))
		}
	}
	a.hours = map[string]*hourDir{}
	for _, h := range hours {
		a.hours[h.name] = h
	}
	var incomplete string
	for range maxRelistings {
		if incomplete, err = a.readBackwards(ctx, hours, newest, summarized); err != nil {
			return err
		}
		if !slices.ContainsFunc(hours, func(h *hourDir) bool { return h.stale }) {
			break
		}
	}
	a.unread = max(a.unread, incomplete)
	a.combine(incomplete > summarized)
	return a.checkTail(ctx, newest)
}

// checkTail sets a.lostTail.
func (a *archive) checkTail(ctx context.Context, newest *Manifest) (err error) {
	a.lostTail = LogEnd{}
	end, referred := a.end(newest), references{}
	if end.Damage != "" {
		return nil
	}
	for _, h := range a.hours {
		if h.name >= firstHour(end.Time) {
			maps.Copy(referred, h.referred)
		}
	}
	end.Damage, err = referred.checkExist(ctx, a.bucket, a.clusterID, end.Time, func(name string) bool {
		h := a.hours[hourOf(timeInName(name))]
		return h != nil && h.objects[name] > 0
	})
	a.lostTail = end
	return err
}

// readBackwards reads hours, which are sorted newest first. It stops when the budget is used up and the end of every partition's
// log is known, and returns the newest hour that is not completely read, if any.
func (a *archive) readBackwards(ctx context.Context, hours []*hourDir, newest *Manifest, summarized string) (incomplete string, err error) {
	type object struct {
		hour *hourDir
		name string
	}
	requests := 0
	canStop := func(next *hourDir) bool {
		return requests >= a.budget && (next.name <= summarized || hasAllPartitions(hours, newest))
	}
	// A busy hour has thousands of objects and a merged one has one, so hours are listed in growing batches.
	for size, rest := 1, hours; len(rest) > 0; size = min(2*size, maxConcurrentReads) {
		batch := rest[:min(size, len(rest))]
		if rest = rest[len(batch):]; canStop(batch[0]) {
			return batch[0].name, nil
		}
		for _, h := range batch {
			if !h.final {
				requests++
			}
		}
		err := concurrently(ctx, batch, func(ctx context.Context, _ int, h *hourDir) error {
			return h.list(ctx, a.bucket, a.clusterID, isSealed(h.name, a.now()))
		})
		if err != nil {
			return "", err
		}
		var unread []object
		for _, h := range batch {
			for _, name := range h.unread() {
				unread = append(unread, object{h, name})
			}
		}
		for some := range slices.Chunk(unread, 2*maxConcurrentReads) {
			if canStop(some[0].hour) {
				return some[0].hour.name, nil
			}
			requests += len(some)
			err := concurrently(ctx, some, func(ctx context.Context, _ int, o object) error { return o.hour.readIndex(ctx, a.bucket, o.name) })
			if err != nil {
				return "", err
			}
		}
	}
	return "", nil
}

// hasAllPartitions reports whether the objects read so far include a log part for every partition of m.
func hasAllPartitions(hours []*hourDir, m *Manifest) bool {
	slotMap := m.SlotMap()
	for p := range uint32(len(m.Partitions)) {
		if slotMap.Exists(p) && !slices.ContainsFunc(hours, func(h *hourDir) bool { return len(h.coverage.ranges[p]) > 0 }) {
			return false
		}
	}
	return true
}

// combine computes a.exact and a.estimated. skipped means that some objects were neither read nor summarized.
func (a *archive) combine(skipped bool) {
	a.exact, a.estimated = NewCoverage(), NewCoverage()
	recent := NewCoverage() // excludes hours older than the skipped objects that an earlier scan read
	for _, h := range a.hours {
		if a.exact.addAll(h.coverage); h.name >= a.unread {
			recent.addAll(h.coverage)
		}
	}
	if a.summary != nil {
		a.estimated.addAll(a.summary.coverage)
	}
	if skipped {
		a.estimated.bridgeTo(recent)
	}
	a.estimated.addAll(a.exact)
}

// end returns how far the log extends a backup.
func (a *archive) end(m *Manifest) LogEnd {
	var corrupt []string
	for _, h := range a.hours {
		corrupt = append(corrupt, h.corrupt...)
	}
	end := a.coverageAfter(m).endOf(m, corrupt)
	if end.Damage == "" && end.Time == a.lostTail.Time {
		return a.lostTail
	}
	return end
}

// coverageAfter returns the best coverage that is known of the log after a backup.
func (a *archive) coverageAfter(m *Manifest) Coverage {
	if firstHour(m.Taken) > a.unread {
		return a.exact
	}
	return a.estimated
}

// beyond returns when the first entries after t were archived, or 0 if there are none, and the latest time that any partition's
// log reaches.
func (a *archive) beyond(t cluster.Millis) (first, last cluster.Millis) {
	for _, h := range a.hours {
		last = max(last, h.latest)
		for written := range h.written {
			if written > t && (first == 0 || written < first) {
				first = written
			}
		}
	}
	return first, last
}

// bytesAfter returns the approximate size of the log archived after t.
func (a *archive) bytesAfter(t cluster.Millis) (size int64) {
	sizes := map[string]int64{}
	if a.summary != nil {
		maps.Copy(sizes, a.summary.sizes)
		maps.DeleteFunc(sizes, func(hour string, _ int64) bool { return hour <= hourOf(t) })
	}
	for name, h := range a.hours {
		if h.objects != nil {
			sizes[name] = h.bytesAfter(LogPrefix(a.clusterID, t))
		}
	}
	for _, bytes := range sizes {
		size += bytes
	}
	return size
}

// LastArchived returns the latest archived log part of each partition, according to the newest object of each node.
// Partitions with nothing archived in the last few minutes, and after the given time, are omitted.
func LastArchived(ctx context.Context, b bucket.Bucket, clusterID string, after cluster.Millis, now time.Time) (map[uint32]LogPart, error) {
	newest := map[string]string{} // object by node
	for minutes := range 3 {      // a node archives at least once a minute
		prefix := LogDir(clusterID) + now.Add(-time.Duration(minutes)*time.Minute).UTC().Format(minuteLayout)
		err := b.List(ctx, prefix, func(o bucket.Object) error {
			node := o.Name[strings.LastIndexByte(o.Name, '-')+1:]
			if timeInName(o.Name) > after {
				newest[node] = max(newest[node], o.Name)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	archived := map[uint32]LogPart{}
	for _, name := range newest {
		index, r, err := OpenLog(ctx, b, name)
		if errors.Is(err, ErrBadLog) || errors.Is(err, bucket.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("find the end of the archived log: %w", err)
		}
		_ = r.Close()
		for _, p := range index.Parts {
			if known, ok := archived[p.Partition]; !ok || p.Term > known.Term || p.Term == known.Term && p.Last > known.Last {
				archived[p.Partition] = p
			}
		}
	}
	return archived, nil
}
