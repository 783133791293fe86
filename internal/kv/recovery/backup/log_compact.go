package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

const (
	// mergeThreshold is the size below which objects are merged. Busy nodes write larger ones.
	mergeThreshold = 1 << 20
	// targetMergedSize is the approximate size of a merged object, which is assembled in memory.
	targetMergedSize = 8 << 20
)

// summarySaveInterval is how often the summary is saved while many hours are being added.
const summarySaveInterval = 30 * time.Second

// compactor compacts the archived log of a cluster. This can take hours, and blocks nothing else.
type compactor struct {
	bucket    bucket.Bucket
	clusterID string
}

// compact deletes the hours that no backup taken at or after oldest needs. It then merges and summarizes the hours
// sealed since the last run.
func (c compactor) compact(ctx context.Context, oldest cluster.Millis, now time.Time) error {
	hours, err := c.bucket.ListDirs(ctx, LogDir(c.clusterID))
	if err != nil {
		return err
	}
	needed, _ := slices.BinarySearch(hours, firstHour(LogSince(oldest, now)))
	histories, err := loadHistories(ctx, c.bucket, c.clusterID)
	err = errors.Join(err, c.remove(ctx, hours[:needed]))
	for _, h := range histories {
		err = errors.Join(err, compactor{h, c.clusterID}.summarize(ctx, h.ownHours(hours[needed:]), now))
	}
	return err
}

func (c compactor) remove(ctx context.Context, hours []string) error {
	for _, hour := range hours {
		objects, err := ListHour(ctx, c.bucket, c.clusterID, hour)
		if err != nil {
			return err
		}
		if err := DeleteAll(ctx, c.bucket, slices.Collect(maps.Keys(objects))); err != nil {
			return err
		}
	}
	return nil
}

func (c compactor) summarize(ctx context.Context, hours []string, now time.Time) error {
	if len(hours) == 0 {
		return nil
	}
	through, err := lastSummarized(ctx, c.bucket, c.clusterID)
	isDue := func(hour string) bool { return hour > through && isSealed(hour, now) }
	if err != nil || !slices.ContainsFunc(hours, isDue) {
		return err
	}
	s, err := loadSummary(ctx, c.bucket, c.clusterID)
	if err != nil {
		return err
	}
	maps.DeleteFunc(s.sizes, func(hour string, _ int64) bool { return hour < hours[0] })
	hours = slices.DeleteFunc(hours, func(hour string) bool { return hour <= s.through || !isSealed(hour, now) })
	saved := time.Now()
	for i, name := range hours {
		h, err := c.compactHour(ctx, name)
		if err != nil {
			return err
		}
		if s.add(h); i == len(hours)-1 || time.Since(saved) > summarySaveInterval {
			if err := s.save(ctx, c.bucket, c.clusterID); err != nil {
				return err
			}
			saved = time.Now()
		}
	}
	return nil
}

// compactHour merges the small objects of an hour (about a thousand for three nodes) and reads the coverage of the
// result.
func (c compactor) compactHour(ctx context.Context, name string) (*hourDir, error) {
	h := newHourDir(name)
	if err := h.list(ctx, c.bucket, c.clusterID, true); err != nil {
		return nil, err
	}
	for _, group := range h.mergeGroups() {
		h.stale = true
		// Leave a damaged object in place: most of it may be usable.
		if err := c.mergeGroup(ctx, group); err != nil && !errors.Is(err, ErrBadLog) {
			return nil, err
		}
	}
	if err := h.list(ctx, c.bucket, c.clusterID, true); err != nil {
		return nil, err
	}
	err := concurrently(ctx, h.unread(), func(ctx context.Context, _ int, object string) error { return h.readIndex(ctx, c.bucket, object) })
	if err == nil && h.stale {
		err = fmt.Errorf("the objects of %s changed while they were being read", name)
	}
	return h, err
}

// mergeGroups returns the groups of objects to merge.
func (h *hourDir) mergeGroups() [][]string {
	var groups [][]string
	var group []string
	var size int64
	end := func() {
		if len(group) > 1 {
			groups = append(groups, group)
		}
		group, size = nil, 0
	}
	for _, name := range slices.Sorted(maps.Keys(h.objects)) {
		if h.objects[name] >= mergeThreshold {
			continue
		}
		if size += h.objects[name]; size > targetMergedSize {
			end()
			size = h.objects[name]
		}
		group = append(group, name)
	}
	end()
	return groups
}

// mergeGroup replaces several objects with one. If it is interrupted, some entries are stored twice, which is harmless.
func (c compactor) mergeGroup(ctx context.Context, names []string) error {
	parts, origin, err := c.readAll(ctx, names)
	if err != nil {
		return err
	}
	merged, entries := joinParts(parts)
	to := strings.TrimSuffix(names[0], MergedSuffix)
	to = to[:strings.LastIndexByte(to, '/')+len("/04-05.000")] + MergedSuffix
	if err := PutLog(ctx, c.bucket, to, LogIndex{LogOrigin: origin, Parts: merged}, entries); err != nil {
		return err
	}
	return DeleteAll(ctx, c.bucket, slices.DeleteFunc(names, func(name string) bool { return name == to }))
}

// readAll returns the parts of the named objects in unspecified order, and their origin: the highest version and the last name.
func (c compactor) readAll(ctx context.Context, names []string) (parts []compressedPart, origin LogOrigin, err error) {
	var mu sync.Mutex
	err = InParallel(ctx, MaxConcurrentDownloads, names, func(ctx context.Context, _ int, name string) error {
		of, by, err := c.readParts(ctx, name)
		mu.Lock()
		defer mu.Unlock()
		parts, origin.Version = append(parts, of...), max(origin.Version, by.Version)
		origin.Rollback = max(origin.Rollback, by.Rollback)
		if name == names[len(names)-1] {
			origin.Identity = by.Identity
		}
		return err
	})
	return parts, origin, err
}

func (c compactor) readParts(ctx context.Context, name string) (parts []compressedPart, origin LogOrigin, err error) {
	index, r, err := OpenLog(ctx, c.bucket, name)
	if err != nil {
		return nil, origin, err
	}
	defer r.Close()
	for _, p := range index.Parts {
		entries := make([]byte, p.Size)
		if _, err := io.ReadFull(r, entries); err != nil {
			return nil, origin, fmt.Errorf("read %s: %w", name, truncatedAsBadLog(err))
		}
		// Joined with others, a corrupt part would make all of them unreadable.
		if err := checkPart(p, bytes.NewReader(entries)); err != nil {
			return nil, origin, fmt.Errorf("read %s: %w", name, err)
		}
		parts = append(parts, compressedPart{p, entries})
	}
	return parts, index.LogOrigin, nil
}

// compressedPart is a log part with its compressed entries.
type compressedPart struct {
	LogPart
	entries []byte
}

// joinParts concatenates consecutive parts of the same partition and term.
func joinParts(parts []compressedPart) ([]LogPart, io.Reader) {
	slices.SortStableFunc(parts, func(a, b compressedPart) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Term, b.Term), cmp.Compare(a.First, b.First))
	})
	var joined []LogPart
	var entries []io.Reader
	for _, p := range parts {
		entries = append(entries, bytes.NewReader(p.entries))
		if n := len(joined); n > 0 && joined[n-1].isContinuedBy(p.LogPart) {
			before := &joined[n-1]
			if p.Last > before.Last {
				before.Newest = p.Newest
			}
			before.Last, before.Through = max(before.Last, p.Last), max(before.Through, p.Through)
			before.Size, before.Children = before.Size+p.Size, append(before.Children, p.Children...)
			before.Frozen = before.Frozen || p.Frozen
			continue
		}
		joined = append(joined, p.LogPart)
	}
	return joined, io.MultiReader(entries...)
}

// isContinuedBy reports whether next extends p without a gap, in the same partition and term.
func (p *LogPart) isContinuedBy(next LogPart) bool {
	return p.Partition == next.Partition && p.Term == next.Term && next.First <= p.Last+1
}
