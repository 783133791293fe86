package backup

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

const (
	// MaxSkewMillis bounds the difference between the time in an object's name and the times of its entries. They
	// differ because of clock skew, and because a new leader archives entries again.
	MaxSkewMillis cluster.Millis = 10 * 60_000
	// sealAge is the age after which an hour of the archive receives no more objects.
	sealAge = 2 * time.Hour
	// maxConcurrentReads limits listings and small reads.
	maxConcurrentReads = 32
	// MaxConcurrentDownloads limits the reads of whole objects.
	MaxConcurrentDownloads = 16
)

// LogPrefix returns the name prefix of the log objects written at t.
func LogPrefix(clusterID string, t cluster.Millis) string {
	return LogDir(clusterID) + TimeOf(t).UTC().Format(TimestampLayout)
}

// firstHour returns the first hour that may have entries after a time.
func firstHour(t cluster.Millis) string { return hourOf(t - MaxSkewMillis) }

// HoursSince returns the hours of the archive that may have entries after a time, oldest first.
func HoursSince(ctx context.Context, b bucket.Bucket, clusterID string, t cluster.Millis) ([]string, error) {
	hours, err := b.ListDirs(ctx, LogDir(clusterID))
	first := firstHour(t)
	return slices.DeleteFunc(hours, func(hour string) bool { return hour < first }), err
}

// ListHour returns the sizes of an hour's objects by name.
func ListHour(ctx context.Context, b bucket.Bucket, clusterID, hour string) (map[string]int64, error) {
	objects := map[string]int64{}
	err := b.List(ctx, LogDir(clusterID)+hour+"/", func(o bucket.Object) error {
		objects[o.Name] = o.Size
		return nil
	})
	return objects, err
}

func isSealed(hour string, now time.Time) bool {
	start, err := time.Parse(HourLayout, hour)
	return err == nil && now.Sub(start) > sealAge
}

// hourDir is one hour's directory of the archive, with the coverage of the objects read so far.
type hourDir struct {
	name    string
	objects map[string]int64 // sizes by name
	final   bool             // the listing can change only by merging

	mu       sync.Mutex // guards the fields below during concurrent reads
	read     map[string]bool
	coverage Coverage
	referred references
	corrupt  []string                // objects that are truncated or have no readable index
	written  map[cluster.Millis]bool // the Through of each part with entries
	latest   cluster.Millis          // the latest Through of any part
	dated    map[uint32]datedPart    // by partition
	stale    bool                    // a listed object no longer exists
}

func newHourDir(name string) *hourDir {
	h := &hourDir{name: name}
	h.forget()
	return h
}

// forget discards all that was read.
func (h *hourDir) forget() {
	h.read = map[string]bool{}
	h.coverage = NewCoverage()
	h.corrupt = nil
	h.written = map[cluster.Millis]bool{}
	h.latest = 0
	h.referred, h.dated = references{}, map[uint32]datedPart{}
}

// list updates the listing. If an object that was read has been deleted or changed, the coverage is reset. final means that the hour
// is sealed.
func (h *hourDir) list(ctx context.Context, b bucket.Bucket, clusterID string, final bool) error {
	if h.final && !h.stale {
		return nil
	}
	objects, err := ListHour(ctx, b, clusterID, h.name)
	if err != nil {
		return err
	}
	for name := range h.read {
		if size, ok := objects[name]; !ok || size != h.objects[name] {
			h.forget()
			break
		}
	}
	h.objects, h.final, h.stale = objects, final, false
	return nil
}

// unread returns the objects that have not been read, newest first.
func (h *hourDir) unread() []string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(h.objects)), func(name string) bool { return h.read[name] })
	slices.Reverse(names)
	return names
}

// readIndex adds an object's parts to the coverage, except those that its size shows to be cut off.
func (h *hourDir) readIndex(ctx context.Context, b bucket.Bucket, object string) error {
	index, r, err := OpenLog(ctx, b, object)
	if err == nil {
		_ = r.Close() // the entries are not needed
	} else if !errors.Is(err, ErrBadLog) && !errors.Is(err, bucket.ErrNotFound) {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.read[object], h.stale = true, h.stale || errors.Is(err, bucket.ErrNotFound)
	if errors.Is(err, ErrBadLog) || (err == nil && !h.addParts(index, object)) {
		h.corrupt = append(h.corrupt, object)
	}
	return nil
}

// addParts adds the parts of an object, and reports whether it is large enough to have all of them.
func (h *hourDir) addParts(index *LogIndex, object string) (complete bool) {
	h.referred.add(index.After)
	end, size := index.size, h.objects[object]
	for _, p := range index.Parts {
		if known := h.dated[p.Partition]; p.Newest > known.newest || p.Newest == known.newest && p.Last > known.last {
			h.dated[p.Partition] = datedPart{p.Last, p.Newest, LatestPossible(object)}
		}
		if end, h.latest = end+p.Size, max(h.latest, p.Through); p.Size > 0 {
			h.written[p.Through] = true
		}
		if p.Size > 0 && end > size {
			h.coverage.addLost(p)
		} else {
			h.coverage.Add(p)
		}
	}
	return end <= size
}

// bytesAfter returns the size of the objects whose names sort after first.
func (h *hourDir) bytesAfter(first string) (size int64) {
	for name, bytes := range h.objects {
		if name > first {
			size += bytes
		}
	}
	return size
}
