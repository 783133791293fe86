package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

const (
	// lookBudget is the number of requests after which a look at the archive stops reading older objects.
	lookBudget = 400
	// relistings is how often a look starts over because objects were merged while it read them.
	relistings = 3
)

// archive finds out how far the archived log reaches, in a bounded number of requests.
//
// It reads objects from the newest backwards. If the budget ends first, the older ones are taken from the summary, and those
// in between are assumed to have no gap. A restore reads every object that it needs, so a wrong assumption makes it fail with
// the time of the gap; it never yields wrong data. Further looks read only what is new, and use the rest of their budget to
// reach the summary.
type archive struct {
	bucket    bucket.Bucket
	clusterID string
	budget    int

	hours   map[string]*hour // that have been listed; nil before the first look
	summary *summary         // nil: not needed so far
	// exact is what the objects that were read cover. These include all hours after unread; "": all there are.
	exact  cover
	unread string
	// estimated adds the summary and the assumption to exact.
	estimated cover
}

func newArchive(b bucket.Bucket, clusterID string, budget int) *archive {
	return &archive{bucket: b, clusterID: clusterID, budget: budget}
}

// look finds out what is archived after a time. newest is the newest backup that the caller is interested in.
func (a *archive) look(ctx context.Context, since cluster.Millis, newest *Manifest) error {
	names, err := hoursSince(ctx, a.bucket, a.clusterID, since)
	if err != nil {
		return err
	}
	slices.Reverse(names)
	// The first look does not rely on the summary while it has budget, so it notices objects that were deleted.
	first, summarized := a.hours == nil, ""
	if len(names) > 1 {
		if a.summary, err = loadSummary(ctx, a.bucket, a.clusterID); err != nil {
			return err
		}
		summarized = a.summary.through
	}
	hours := make([]*hour, 0, len(names))
	a.unread = ""
	for _, name := range names {
		if !first && name <= summarized {
			a.unread = name
			break
		}
		if h := a.hours[name]; h != nil {
			hours = append(hours, h)
		} else {
			hours = append(hours, newHour(name))
		}
	}
	a.hours = map[string]*hour{}
	for _, h := range hours {
		a.hours[h.name] = h
	}
	var incomplete string
	for range relistings {
		if incomplete, err = a.readBackwards(ctx, hours, newest, summarized); err != nil {
			return err
		}
		if !slices.ContainsFunc(hours, func(h *hour) bool { return h.stale }) {
			break
		}
	}
	a.unread = max(a.unread, incomplete)
	a.combine(incomplete > summarized)
	return nil
}

// readBackwards reads hours, which are sorted newest first. It stops when the budget is used up and the end of every partition's
// log is known, and returns the newest hour that is not completely read, if any.
func (a *archive) readBackwards(ctx context.Context, hours []*hour, newest *Manifest, summarized string) (incomplete string, err error) {
	type object struct {
		hour *hour
		name string
	}
	requests := 0
	canStop := func(next *hour) bool {
		return requests >= a.budget && (next.name <= summarized || hasAllPartitions(hours, newest))
	}
	// A busy hour has thousands of objects and a merged one has one, so hours are listed in growing batches.
	for size, rest := 1, hours; len(rest) > 0; size = min(2*size, readers) {
		batch := rest[:min(size, len(rest))]
		if rest = rest[len(batch):]; canStop(batch[0]) {
			return batch[0].name, nil
		}
		for _, h := range batch {
			if !h.final {
				requests++
			}
		}
		err := concurrently(ctx, batch, func(ctx context.Context, _ int, h *hour) error { return h.list(ctx, a.bucket, a.clusterID) })
		if err != nil {
			return "", err
		}
		var unread []object
		for _, h := range batch {
			for _, name := range h.unread() {
				unread = append(unread, object{h, name})
			}
		}
		for some := range slices.Chunk(unread, 2*readers) {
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

// hasAllPartitions reports whether the objects that were read have a part of every partition of a backup.
func hasAllPartitions(hours []*hour, m *Manifest) bool {
	division := m.Division()
	for p := range uint32(len(m.Partitions)) {
		if division.Exists(p) && !slices.ContainsFunc(hours, func(h *hour) bool { return len(h.cover.stretches[p]) > 0 }) {
			return false
		}
	}
	return true
}

// combine computes the covers. skipped means that some objects are neither read nor summarized.
func (a *archive) combine(skipped bool) {
	a.exact, a.estimated = newCover(), newCover()
	recent := newCover() // without what an earlier look has read before the skipped objects
	for _, h := range a.hours {
		if a.exact.addAll(h.cover); h.name >= a.unread {
			recent.addAll(h.cover)
		}
	}
	if a.summary != nil {
		a.estimated.addAll(a.summary.cover)
	}
	if skipped {
		a.estimated.bridgeTo(recent)
	}
	a.estimated.addAll(a.exact)
}

// after returns up to when the log follows a backup, and whether it ends at a gap that only another backup can close.
func (a *archive) after(m *Manifest) (through cluster.Millis, gap bool) {
	if firstHour(m.Taken) > a.unread {
		return a.exact.after(m)
	}
	return a.estimated.after(m)
}

// bytesAfter returns about how much log was archived after a time.
func (a *archive) bytesAfter(t cluster.Millis) (size int64) {
	sizes := map[string]int64{}
	if a.summary != nil {
		maps.Copy(sizes, a.summary.sizes)
		maps.DeleteFunc(sizes, func(hour string, _ int64) bool { return hour <= hourOf(t) })
	}
	for name, h := range a.hours {
		if h.objects != nil {
			sizes[name] = h.bytesAfter(logPrefix(a.clusterID, t))
		}
	}
	for _, bytes := range sizes {
		size += bytes
	}
	return size
}

// Shipped returns the newest entry of each partition that is in the place, as the newest objects of all
// nodes say. Partitions of which nobody has shipped anything lately are not in it.
func Shipped(ctx context.Context, b bucket.Bucket, clusterID string, now time.Time) (map[uint32]LogPart, error) {
	newest := map[string]string{} // object by node
	for minutes := range 3 {      // a node ships once a minute at least
		prefix := logFolder(clusterID) + now.Add(-time.Duration(minutes)*time.Minute).UTC().Format(minuteLayout)
		err := b.List(ctx, prefix, func(o bucket.Object) error {
			node := o.Name[strings.LastIndexByte(o.Name, '-')+1:]
			newest[node] = max(newest[node], o.Name)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	shipped := map[uint32]LogPart{}
	for _, name := range newest {
		index, r, err := openLog(ctx, b, name)
		if errors.Is(err, errBadLog) || errors.Is(err, bucket.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("find the end of the archived log: %w", err)
		}
		_ = r.Close()
		for _, p := range index.Parts {
			if known, there := shipped[p.Partition]; !there || p.Term > known.Term || p.Term == known.Term && p.Last > known.Last {
				shipped[p.Partition] = p
			}
		}
	}
	return shipped, nil
}
