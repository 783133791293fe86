package restore

import (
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
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// recoveryLog is the archived log from a backup up to a recovery point. Each archive object is read once. The compressed entries of
// the wanted partitions, and the two-phase commit steps of all partitions, are kept in a temporary file.
type recoveryLog struct {
	bucket     bucket.Bucket
	manifest   *backup.Manifest
	slotMap    *ring.SlotMap // slot assignment in the backup
	until      cluster.Millis
	ends       map[uint32]uint64 // see cluster.Restore
	partitions []int             // wanted backup partitions, sorted; later children are always wanted
	file       *scratchFile
	objects    []string              // names of the objects read
	decoders   chan struct{}         // has an element for each object that is being decompressed
	onRead     func(bytes int) error // gets the size of each part that is downloaded or replayed

	mu       sync.Mutex               // guards the fields below during fetch
	parts    map[uint32][]spooledPart // of all partitions; the file has only the wanted partitions' entries
	coverage backup.Coverage
	steps    stepSpool
	reshapes []step // splits and merges
	hasTxns  bool   // a wanted partition takes part in a cross-partition transaction
	tooNew   error  // set if a part has a newer format
	vanished bool   // a listed object no longer exists
	// changesLayout is set if the log has a change of the database layout, which may be after the recovery point.
	changesLayout bool
}

// maxDecoders bounds the memory of a download. Objects are streamed, but decompressing one takes about 3 MiB.
const maxDecoders = 4

type spooledPart struct {
	backup.LogPart
	offset int64
	latest cluster.Millis // see backup.LatestPossible
}

// fetchRecoveryLog downloads the log of the given partitions to a temporary file.
func fetchRecoveryLog(ctx context.Context, of *PointInTime, partitions []int) (*recoveryLog, error) {
	m := of.Manifest
	own, err := backup.HistoryOf(ctx, of.bucket, m)
	if err != nil {
		return nil, err
	}
	file, err := newScratchFile(of.dir)
	if err != nil {
		return nil, err
	}
	t := &recoveryLog{
		bucket: own, manifest: m, slotMap: m.SlotMap(), until: of.until, ends: of.ends, partitions: slices.Sorted(slices.Values(partitions)),
		file: file, parts: map[uint32][]spooledPart{}, coverage: backup.NewCoverage(), steps: stepSpool{file: file},
		decoders: make(chan struct{}, maxDecoders), onRead: of.noteRead,
	}
	t.coverage.RequireEnds(t.ends)
	if err = t.fetch(ctx); err == nil {
		err = t.check(t.wantedPartitions())
	}
	if err != nil {
		return nil, errors.Join(err, t.Close())
	}
	return t, nil
}

// fetch reads objects in chronological order until the recovery point is covered. The set of objects does not depend on
// the wanted partitions, so all nodes see the same transactions.
func (l *recoveryLog) fetch(ctx context.Context) error {
	since := l.manifest.Taken
	if l.ends != nil {
		since = backup.LogSince(since, time.Now())
	}
	hours, err := backup.HoursSince(ctx, l.bucket, l.manifest.ClusterID, since)
	if err != nil {
		return err
	}
	first := backup.LogPrefix(l.manifest.ClusterID, since-backup.MaxSkewMillis)
	for _, hour := range hours {
		objects, err := backup.ListHour(ctx, l.bucket, l.manifest.ClusterID, hour)
		if err != nil {
			return err
		}
		// A merged object is named after its oldest part.
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(objects)), func(name string) bool {
			return name < first && !strings.HasSuffix(name, backup.MergedSuffix)
		})
		for some := range slices.Chunk(names, 4*backup.MaxConcurrentDownloads) {
			if l.canStopBefore(some[0]) {
				return nil
			}
			if err := l.readObjects(ctx, some); err != nil {
				return err
			}
		}
	}
	return nil
}

// canStopBefore reports whether next and all later objects can be skipped. Entries are archived some time after they
// are written, so object names alone cannot decide this.
func (l *recoveryLog) canStopBefore(next string) bool {
	through, _ := l.coverage.RestorableTo(l.manifest)
	beyond := backup.LogPrefix(l.manifest.ClusterID, l.until+lookAhead+backup.MaxSkewMillis)
	return through >= l.until+lookAhead || (through >= l.until && next > beyond)
}

func (l *recoveryLog) readObjects(ctx context.Context, names []string) error {
	first := len(l.objects)
	l.objects = append(l.objects, names...)
	return backup.InParallel(ctx, backup.MaxConcurrentDownloads, names, func(ctx context.Context, i int, name string) error {
		return l.readObject(ctx, name, uint32(first+i))
	})
}

// allPartitions returns the backup's partitions, and the ones that splits created before the recovery point.
func (l *recoveryLog) allPartitions() (all []uint32) {
	for p := range l.manifest.Partitions {
		all = append(all, uint32(p))
	}
	for p, at := range l.coverage.SplitAt {
		if at < l.until {
			all = append(all, p)
		}
	}
	return all
}

func (l *recoveryLog) wantedPartitions() []uint32 {
	return slices.DeleteFunc(l.allPartitions(), func(p uint32) bool {
		_, wanted := l.baseIndex(p)
		return !wanted
	})
}

// check returns an error unless the logs of the given partitions reach the recovery point.
func (l *recoveryLog) check(partitions []uint32) error {
	for _, p := range partitions {
		through, _, exists := l.coverage.PartitionReach(l.manifest, l.slotMap, p)
		if !exists || through >= l.until {
			continue
		}
		if l.tooNew != nil {
			return backup.TooNew(l.manifest.Name, l.manifest.Version, l.tooNew.Error())
		}
		return l.gapError(p)
	}
	return nil
}

// gapError is the error for a partition whose log does not reach the recovery point.
func (l *recoveryLog) gapError(partition uint32) error {
	if l.vanished {
		return errors.New("the archived log was compacted while it was being read: try again")
	}
	through, _ := l.coverage.RestorableTo(l.manifest)
	return &backup.DamageError{Backup: l.manifest.Name, LogIntactTo: through, Cause: fmt.Sprintf(
		"the archived log of partition %d has a gap before %s; the latest time that can be restored is %s",
		partition, backup.FormatTime(l.until), backup.FormatTime(through))}
}

// baseIndex returns the index after which a partition's replay starts, and whether the partition is wanted.
func (l *recoveryLog) baseIndex(partition uint32) (index uint64, wanted bool) {
	if int(partition) >= len(l.manifest.Partitions) || !l.slotMap.Exists(partition) {
		return backup.InitialIndex, true // its parent is not known yet
	}
	_, wanted = slices.BinarySearch(l.partitions, int(partition))
	return l.manifest.Partitions[partition].Index, wanted
}

// readObject reads one log object. Missing or damaged parts are skipped, and show up as a gap unless another object has
// their entries.
func (l *recoveryLog) readObject(ctx context.Context, name string, number uint32) error {
	index, r, err := backup.OpenLog(ctx, l.bucket, name)
	if errors.Is(err, bucket.ErrNotFound) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.vanished = true
		return nil
	}
	if errors.Is(err, backup.ErrBadLog) {
		return nil
	}
	if err != nil {
		return err
	}
	defer r.Close()
	l.decoders <- struct{}{}
	defer func() { <-l.decoders }()
	for _, p := range index.Parts {
		if l.ends != nil {
			p.Through = 0 // only the ends count
		}
		part := spooledPart{LogPart: p, latest: backup.LatestPossible(name)}
		// Parts without entries count even after the end of a truncated object, as in hourDir.addParts.
		if err := l.addPart(part, &backup.PartReader{R: r, Left: p.Size}, number); err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("read %s: %w", name, err)
		}
		if err := l.onRead(int(max(p.Size, 0))); err != nil {
			return err
		}
	}
	return nil
}

// addPart reads a part to its end. It returns io.EOF if the object ends earlier.
func (l *recoveryLog) addPart(part spooledPart, compressed *backup.PartReader, object uint32) (err error) {
	p := part.LogPart
	after, wanted := l.baseIndex(p.Partition)
	if p.Last < after || l.slotMap.IsMerged(p.Partition) {
		return compressed.Finish()
	}
	if wanted {
		part.offset = l.file.reserve(max(p.Size, 0))
		compressed.R = io.TeeReader(compressed.R, io.NewOffsetWriter(l.file.file, part.offset))
	}
	var steps []step
	changesLayout := false
	parseErr := eachStep(p, compressed, func(s step, _ []byte, args [][]byte) {
		changesLayout = changesLayout || s.kind == stepDecide && twophase.ChangesLayout(catalog.Commands.Lookup(args[0]), args)
		s.object = object
		steps = append(steps, s)
	})
	if err := compressed.Finish(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if errors.Is(parseErr, batch.ErrUnsupportedFormat) {
		l.tooNew = parseErr
	}
	if parseErr == nil {
		l.parts[p.Partition] = append(l.parts[p.Partition], part)
		l.coverage.Add(p)
		l.changesLayout = l.changesLayout || changesLayout
		err = l.addSteps(steps, wanted)
	}
	return err
}

func (l *recoveryLog) addSteps(steps []step, wanted bool) error {
	for i := range steps {
		if kind := steps[i].kind; kind == stepSplit || kind == stepFreeze || kind == stepAbsorb {
			l.reshapes = append(l.reshapes, steps[i])
			l.hasTxns = l.hasTxns || wanted && kind == stepAbsorb // the child's transactions can shorten this log
			continue
		}
		l.hasTxns = l.hasTxns || wanted
		if err := l.steps.add(&steps[i]); err != nil {
			return err
		}
	}
	return nil
}

// Close deletes the temporary file.
func (l *recoveryLog) Close() error { return l.file.file.Close() }
