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

	"golang.org/x/sync/errgroup"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

const (
	// smallLog is below which size an object is worth joining with others. Busy nodes write larger ones.
	smallLog = 1 << 20
	// mergedLog is about how large the result gets. It is put together in memory.
	mergedLog = 32 << 20
)

// saveSummaryEvery is how often the summary is saved while many hours are added to it.
const saveSummaryEvery = 30 * time.Second

// tidier maintains the archive of a cluster. Its work can take hours, and nothing else waits for it.
type tidier struct {
	bucket    bucket.Bucket
	clusterID string
}

// tidy deletes the hours that no backup from oldest on needs. Then it merges and summarizes those that have settled since the
// last time.
func (a tidier) tidy(ctx context.Context, oldest cluster.Millis) error {
	hours, err := a.bucket.Folders(ctx, logFolder(a.clusterID))
	if err != nil {
		return err
	}
	needed, _ := slices.BinarySearch(hours, firstHour(oldest))
	return errors.Join(a.remove(ctx, hours[:needed]), a.summarize(ctx, hours[needed:]))
}

func (a tidier) remove(ctx context.Context, hours []string) error {
	for _, hour := range hours {
		objects, err := listHour(ctx, a.bucket, a.clusterID, hour)
		if err != nil {
			return err
		}
		if err := a.deleteAll(ctx, slices.Collect(maps.Keys(objects))); err != nil {
			return err
		}
	}
	return nil
}

func (a tidier) summarize(ctx context.Context, hours []string) error {
	if len(hours) == 0 {
		return nil
	}
	s, err := loadSummary(ctx, a.bucket, a.clusterID)
	if err != nil {
		return err
	}
	maps.DeleteFunc(s.sizes, func(hour string, _ int64) bool { return hour < hours[0] })
	hours = slices.DeleteFunc(hours, func(hour string) bool { return hour <= s.through || !isSettled(hour) })
	saved := time.Now()
	for i, name := range hours {
		h, err := a.settle(ctx, name)
		if err != nil {
			return err
		}
		if s.add(h); i == len(hours)-1 || time.Since(saved) > saveSummaryEvery {
			if err := s.save(ctx, a.bucket, a.clusterID); err != nil {
				return err
			}
			saved = time.Now()
		}
	}
	return nil
}

// settle merges the small objects of an hour, of which three nodes write a thousand, and reads what the result covers.
func (a tidier) settle(ctx context.Context, name string) (*hour, error) {
	h := newHour(name)
	if err := h.list(ctx, a.bucket, a.clusterID); err != nil {
		return nil, err
	}
	for _, group := range h.groups() {
		h.stale = true
		// A damaged object stays as it is: most of it may be usable.
		if err := a.mergeGroup(ctx, group); err != nil && !errors.Is(err, errBadLog) {
			return nil, err
		}
	}
	if err := h.list(ctx, a.bucket, a.clusterID); err != nil {
		return nil, err
	}
	err := concurrently(ctx, h.unread(), func(ctx context.Context, _ int, object string) error { return h.readIndex(ctx, a.bucket, object) })
	if err == nil && h.stale {
		err = fmt.Errorf("the objects of %s changed while they were being read", name)
	}
	return h, err
}

// groups returns which objects are worth joining.
func (h *hour) groups() [][]string {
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
		if h.objects[name] >= smallLog {
			continue
		}
		if size += h.objects[name]; size > mergedLog {
			end()
			size = h.objects[name]
		}
		group = append(group, name)
	}
	end()
	return groups
}

// mergeGroup writes one object in place of several. If it ends in between, some entries are there
// twice, which does no harm.
func (a tidier) mergeGroup(ctx context.Context, names []string) error {
	parts, version, err := a.readAll(ctx, names)
	if err != nil {
		return err
	}
	merged, entries := joinParts(parts)
	to := strings.TrimSuffix(names[0], mergedSuffix)
	to = to[:strings.LastIndexByte(to, '/')+len("/04-05.000")] + mergedSuffix
	if err := putLog(ctx, a.bucket, to, logIndex{Version: version, Parts: merged}, entries); err != nil {
		return err
	}
	return a.deleteAll(ctx, slices.DeleteFunc(names, func(name string) bool { return name == to }))
}

// deleteAll deletes objects, some at a time.
func (a tidier) deleteAll(ctx context.Context, names []string) error {
	work, ctx := errgroup.WithContext(ctx)
	work.SetLimit(downloads)
	for _, name := range names {
		work.Go(func() error { return a.bucket.Delete(ctx, name) })
	}
	return work.Wait()
}

// readAll returns what is in objects, in any order, and the latest version that wrote one.
func (a tidier) readAll(ctx context.Context, names []string) (parts []packedPart, version string, err error) {
	var mu sync.Mutex
	work, ctx := errgroup.WithContext(ctx)
	work.SetLimit(downloads)
	for _, name := range names {
		work.Go(func() error {
			of, by, err := a.readParts(ctx, name)
			mu.Lock()
			defer mu.Unlock()
			parts, version = append(parts, of...), max(version, by)
			return err
		})
	}
	err = work.Wait()
	return parts, version, err
}

func (a tidier) readParts(ctx context.Context, name string) (parts []packedPart, version string, err error) {
	index, r, err := openLog(ctx, a.bucket, name)
	if err != nil {
		return nil, "", err
	}
	defer r.Close()
	for _, p := range index.Parts {
		entries := make([]byte, p.Size)
		if _, err := io.ReadFull(r, entries); err != nil {
			return nil, "", fmt.Errorf("read %s: %w", name, notWritten(err))
		}
		parts = append(parts, packedPart{p, entries})
	}
	return parts, index.Version, nil
}

// packedPart is a part with its entries.
type packedPart struct {
	LogPart
	entries []byte
}

// joinParts makes one part of those that follow each other in a partition's log and have one term.
func joinParts(parts []packedPart) ([]LogPart, io.Reader) {
	slices.SortStableFunc(parts, func(a, b packedPart) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Term, b.Term), cmp.Compare(a.First, b.First))
	})
	var joined []LogPart
	var entries []io.Reader
	for _, p := range parts {
		entries = append(entries, bytes.NewReader(p.entries))
		if n := len(joined); n > 0 && joined[n-1].goesOnWith(p.LogPart) {
			before := &joined[n-1]
			before.Last, before.Through = max(before.Last, p.Last), max(before.Through, p.Through)
			before.Size, before.Made = before.Size+p.Size, append(before.Made, p.Made...)
			continue
		}
		joined = append(joined, p.LogPart)
	}
	return joined, io.MultiReader(entries...)
}

// goesOnWith tells whether two parts are one stretch of a log.
func (p *LogPart) goesOnWith(next LogPart) bool {
	return p.Partition == next.Partition && p.Term == next.Term && next.First <= p.Last+1
}
