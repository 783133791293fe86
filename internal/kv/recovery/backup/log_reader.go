package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
)

const (
	// The limits of one LogReader.Read.
	readObjects, readBytes = 4 * MaxConcurrentDownloads, 16 << 20
	// readAheadMillis is how far a LogReader reads ahead of the entries that it returns. That is enough to get the entries of
	// all nodes for the same time, and to see a higher term replace the tail that a power failure has cut off.
	readAheadMillis cluster.Millis = 15_000
)

// LogReader reads the archived log that follows a backup, including what is archived while it reads. Unlike PointInTime, it
// streams the log and keeps only a few seconds of it, compressed. It is not safe for concurrent use.
type LogReader struct {
	manifest *Manifest
	location bucket.Bucket
	own      period // of the backup's history; zero before the first Read
	ended    bool   // that has ended, and was read to its end
	listing  logListing
	queues   map[uint32]*logQueue // nil for a merged partition
	horizon  cluster.Millis       // later entries are held back
	corrupt  map[string]bool      // objects that are wholly or partly unreadable
	referred references           // recent objects that have not been read

	spool     *spool.Spool // may be nil
	readBytes int64
}

// NewLogReader returns a reader for the log after the backup m.
func NewLogReader(b bucket.Bucket, m *Manifest) *LogReader {
	r := &LogReader{
		manifest: m, location: b, queues: map[uint32]*logQueue{}, corrupt: map[string]bool{}, referred: references{}, readBytes: readBytes,
		listing: logListing{bucket: b, clusterID: m.ClusterID, newest: m.Taken, read: map[string]bool{}},
	}
	slotMap := m.SlotMap()
	for i, p := range m.Partitions {
		if partition := uint32(i); slotMap.Exists(partition) {
			r.queues[partition] = &logQueue{base: p.Index, end: LogPart{Last: p.Index, Term: p.Term, Newest: p.Newest, Through: m.Taken}}
		} else if slotMap.IsMerged(partition) {
			r.Forget(partition)
		}
	}
	return r
}

// Read downloads the next few objects, and reports whether it has reached the current end of the archive. An error other than a
// *cluster.BackupProblem may be temporary, and Read can be called again.
func (r *LogReader) Read(ctx context.Context) (atEnd bool, err error) {
	if err := r.checkHistory(ctx); err != nil {
		return false, err
	}
	objects, err := r.listing.next(ctx, readObjects, r.readBytes)
	if err != nil {
		return false, err
	}
	downloaded, err := r.download(ctx, objects)
	if errors.Is(err, bucket.ErrNotFound) {
		r.listing.invalidate()
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if err := r.addObjects(downloaded); err != nil {
		return false, err
	}
	if r.listing.markRead(objects) {
		r.horizon, r.ended = math.MaxInt64, r.own.hasEnded()
		return !r.ended, nil
	}
	if len(objects) > 0 {
		r.horizon = timeInName(objects[0].Name) - readAheadMillis
	}
	return false, nil
}

// checkHistory limits the listing to the backup's history, and returns an error at its end. The objects that follow a new rollback
// first appear as corrupt.
func (r *LogReader) checkHistory(ctx context.Context) error {
	if r.ended {
		return &cluster.BackupProblem{Reason: cluster.BackupNotCovered, Message: r.own.describeEnd()}
	}
	if r.own != (period{}) && len(r.corrupt) == 0 {
		return nil
	}
	h, err := historyAt(ctx, r.location, r.manifest.ClusterID, r.manifest.Taken)
	if err == nil && h.period != r.own {
		r.own, r.listing.bucket = h.period, h
		r.listing.invalidate()
	}
	return err
}

// addObjects adds the intact parts of objects. The others show up as a gap, unless another object has their entries.
func (r *LogReader) addObjects(objects []downloadedObject) error {
	oldest := r.listing.progress() - MaxSkewMillis
	maps.DeleteFunc(r.referred, func(name string, _ bool) bool { return r.listing.read[name] || timeInName(name) < oldest })
	for _, o := range objects {
		parts, intact, err := o.receive(r.spool)
		switch {
		case err != nil:
			return err
		case intact:
			delete(r.corrupt, o.name)
		case r.corrupt[o.name]:
			releaseParts(parts) // they have been added before
			continue
		default:
			r.corrupt[o.name] = true
		}
		r.referred.add(o.after)
		if err := r.addParts(parts); err != nil {
			return err
		}
	}
	return nil
}

// addParts passes parts to their queues, or releases them.
func (r *LogReader) addParts(parts []receivedPart) error {
	for i, p := range parts {
		q := r.queue(p.Partition)
		if q == nil {
			p.compressed.Release()
			continue
		}
		err := q.add(p)
		if errors.Is(err, errSuperseded) {
			err = &cluster.BackupProblem{Reason: cluster.BackupNotCovered, Message: fmt.Sprintf(
				"partition %d has lost writes from before %s that were already read from its archived log, after a power failure with "+
					"sync: Interval, a rollback or the loss of its quorum: start again from an earlier time or a later backup",
				p.Partition, FormatTime(q.end.Through))}
		}
		if err != nil {
			releaseParts(parts[i+1:])
			return err
		}
	}
	return nil
}

func (r *LogReader) queue(partition uint32) *logQueue {
	q, known := r.queues[partition]
	if !known {
		q = &logQueue{base: InitialIndex, end: LogPart{Last: InitialIndex, Through: r.manifest.Taken}}
		r.queues[partition] = q
	}
	return q
}

func (r *LogReader) download(ctx context.Context, objects []bucket.Object) ([]downloadedObject, error) {
	downloaded := make([]downloadedObject, len(objects))
	err := InParallel(ctx, MaxConcurrentDownloads, objects, func(ctx context.Context, i int, o bucket.Object) (err error) {
		downloaded[i], err = downloadObject(ctx, r.listing.bucket, o.Name)
		return err
	})
	return downloaded, err
}

// Peek returns the next entry of a partition, or false if Read has to be called first.
func (r *LogReader) Peek(partition uint32) (b batch.Batch, ok bool, err error) {
	next, err := r.queue(partition).first()
	if next == nil {
		return b, false, err
	}
	if b, err = batch.Decode(next.batch); err != nil {
		return b, false, r.EntryError(partition, err)
	}
	return b, cluster.Millis(b.Now) <= r.horizon, nil
}

// EntryError converts an error from decoding or applying the entry that Peek returned to a *cluster.BackupProblem, if it means
// that the entry is corrupt or has a newer format.
func (r *LogReader) EntryError(partition uint32, err error) error {
	return ClassifyReadError(r.manifest, int(partition),
		fmt.Errorf("entry %d of the archived log: %w", r.queue(partition).head[0].index, err))
}

// Consume advances past the entry that Peek returned.
func (r *LogReader) Consume(partition uint32) { r.queue(partition).consume() }

// Forget discards the log of a partition that has been merged into its parent.
func (r *LogReader) Forget(partition uint32) {
	if q := r.queues[partition]; q != nil {
		q.release()
	}
	r.queues[partition] = nil
}

// IsEmpty reports whether Read has found no object yet.
func (r *LogReader) IsEmpty() bool { return len(r.listing.read) == 0 }

// IsMissing reports whether a partition has no further entry, although all entries up to the time t should have been read by now.
func (r *LogReader) IsMissing(partition uint32, t cluster.Millis) bool {
	_, hasNext := r.queue(partition).nextIndex()
	return !hasNext && t < r.listing.progress()-MaxSkewMillis
}

// CheckGaps returns an error if the log of a partition continues after entries that are missing. A former leader can archive its
// entries late, so unless strict is set, only overdue entries count.
func (r *LogReader) CheckGaps(strict bool) error {
	for _, partition := range slices.Sorted(maps.Keys(r.queues)) {
		if q := r.queues[partition]; q != nil && len(q.waiting) > 0 && (strict || r.IsMissing(partition, q.waiting[0].archivedAt)) {
			return r.GapError(partition)
		}
	}
	return nil
}

// Damage describes an object that is corrupt or missing and may have entries after a time, or returns "". A later Read tries that object
// again, in case it has been repaired.
func (r *LogReader) Damage(ctx context.Context, after cluster.Millis) (string, error) {
	damage, l := "", &r.listing
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(r.corrupt))) {
		if archivedUntil(name) > after {
			damage = gapBecause(name, "corrupt")
			delete(l.read, name)
		}
	}
	if damage != "" {
		return damage, nil
	}
	return r.referred.checkExist(ctx, l.bucket, l.clusterID, after, func(name string) bool { return l.read[name] })
}

// GapError returns the error for a partition whose next entries are missing.
func (r *LogReader) GapError(partition uint32) error {
	return &cluster.BackupProblem{Reason: cluster.BackupNotCovered, Message: fmt.Sprintf(
		"the archived log of partition %d has a gap after %s: start again from a later backup",
		partition, FormatTime(r.queue(partition).end.Through))}
}
