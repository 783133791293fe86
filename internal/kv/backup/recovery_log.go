package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// recoveryLog is the archived log from a backup up to a recovery point. Each archive object is read once. The compressed entries of
// the wanted partitions, and the two-phase commit steps of all partitions, are kept in a temporary file.
type recoveryLog struct {
	bucket     bucket.Bucket
	manifest   *Manifest
	division   *ring.SlotMap // slot assignment in the backup
	until      cluster.Millis
	partitions []int // wanted backup partitions, sorted; later children are always wanted
	file       *scratchFile
	objects    []string // names of the objects read

	mu       sync.Mutex               // guards the fields below during fetch
	parts    map[uint32][]spooledPart // of all partitions; the file has only the wanted partitions' entries
	coverage coverage
	steps    stepSpool
	splits   []step
	hasTxns  bool  // a wanted partition takes part in a cross-partition transaction
	tooNew   error // set if a part has a newer format
}

type spooledPart struct {
	LogPart
	offset int64
}

// fetchRecoveryLog downloads the log of the given partitions to a temporary file in dir.
func fetchRecoveryLog(ctx context.Context, b bucket.Bucket, m *Manifest, until cluster.Millis, dir string, partitions []int) (*recoveryLog, error) {
	file, err := newScratchFile(dir)
	if err != nil {
		return nil, err
	}
	t := &recoveryLog{
		bucket: b, manifest: m, division: m.Division(), until: until, partitions: slices.Sorted(slices.Values(partitions)), file: file,
		parts: map[uint32][]spooledPart{}, coverage: newCoverage(), steps: stepSpool{file: file},
	}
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
func (t *recoveryLog) fetch(ctx context.Context) error {
	hours, err := hoursSince(ctx, t.bucket, t.manifest.ClusterID, t.manifest.Taken)
	if err != nil {
		return err
	}
	first := logPrefix(t.manifest.ClusterID, t.manifest.Taken-maxSkewMillis)
	for _, hour := range hours {
		objects, err := listHour(ctx, t.bucket, t.manifest.ClusterID, hour)
		if err != nil {
			return err
		}
		// A merged object is named after its oldest part.
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(objects)), func(name string) bool {
			return name < first && !strings.HasSuffix(name, mergedSuffix)
		})
		for some := range slices.Chunk(names, 4*maxConcurrentDownloads) {
			if t.canStopBefore(some[0]) {
				return nil
			}
			if err := t.readObjects(ctx, some); err != nil {
				return err
			}
		}
	}
	return nil
}

// canStopBefore reports whether next and all later objects can be skipped. Entries are archived some time after they
// are written, so object names alone cannot decide this.
func (t *recoveryLog) canStopBefore(next string) bool {
	through, _ := t.coverage.restorableTo(t.manifest)
	return through >= t.until+lookAhead || through >= t.until && next > logPrefix(t.manifest.ClusterID, t.until+lookAhead+maxSkewMillis)
}

func (t *recoveryLog) readObjects(ctx context.Context, names []string) error {
	work, ctx := errgroup.WithContext(ctx)
	work.SetLimit(maxConcurrentDownloads)
	for _, name := range names {
		number := uint32(len(t.objects))
		t.objects = append(t.objects, name)
		work.Go(func() error { return t.readObject(ctx, name, number) })
	}
	return work.Wait()
}

// allPartitions returns the backup's partitions, and the ones that splits created before the recovery point.
func (t *recoveryLog) allPartitions() (all []uint32) {
	for p := range t.manifest.Partitions {
		all = append(all, uint32(p))
	}
	for p, at := range t.coverage.splitAt {
		if at < t.until {
			all = append(all, p)
		}
	}
	return all
}

func (t *recoveryLog) wantedPartitions() []uint32 {
	return slices.DeleteFunc(t.allPartitions(), func(p uint32) bool {
		_, wanted := t.baseIndex(p)
		return !wanted
	})
}

// check returns an error unless the logs of the given partitions reach the recovery point.
func (t *recoveryLog) check(partitions []uint32) error {
	for _, p := range partitions {
		if through, _, exists := t.coverage.partitionReach(t.manifest, t.division, p); !exists || through >= t.until {
			continue
		}
		if t.tooNew != nil {
			return tooNew(t.manifest.Name, t.manifest.Version, t.tooNew.Error())
		}
		return t.gapError(p)
	}
	return nil
}

// gapError is the error for a partition whose log does not reach the recovery point.
func (t *recoveryLog) gapError(partition uint32) error {
	through, _ := t.coverage.restorableTo(t.manifest)
	return damaged(t.manifest.Name, "the archived log of partition %d has a gap before %s; the latest time that can be restored is %s",
		partition, formatTime(t.until), formatTime(through))
}

// baseIndex returns the index after which a partition's replay starts, and whether the partition is wanted.
func (t *recoveryLog) baseIndex(partition uint32) (index uint64, wanted bool) {
	if int(partition) >= len(t.manifest.Partitions) || !t.division.Exists(partition) {
		return initialIndex, true // its parent is not known yet
	}
	_, wanted = slices.BinarySearch(t.partitions, int(partition))
	return t.manifest.Partitions[partition].Index, wanted
}

// readObject reads one log object. Missing or damaged parts are skipped, and show up as a gap unless another object has
// their entries.
func (t *recoveryLog) readObject(ctx context.Context, name string, number uint32) error {
	index, r, err := openLog(ctx, t.bucket, name)
	if errors.Is(err, errBadLog) || errors.Is(err, bucket.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	defer r.Close()
	var compressed bytes.Buffer
	for _, p := range index.Parts {
		compressed.Reset()
		if _, err = io.CopyN(&compressed, r, p.Size); err == nil {
			err = t.addPart(p, compressed.Bytes(), number)
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read %s: %w", name, err)
		}
	}
	return nil
}

func (t *recoveryLog) addPart(p LogPart, compressed []byte, object uint32) (err error) {
	after, wanted := t.baseIndex(p.Partition)
	if p.Last < after {
		return nil
	}
	var steps []step
	parseErr := eachStep(p, bytes.NewReader(compressed), func(s step, _ []byte, _ [][]byte) {
		s.object = object
		steps = append(steps, s)
	})
	part := spooledPart{LogPart: p}
	if wanted && parseErr == nil {
		if part.offset, err = t.file.append(compressed); err != nil {
			return err
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if errors.Is(parseErr, command.ErrUnsupportedFormat) {
		t.tooNew = parseErr
	}
	if parseErr == nil {
		t.parts[p.Partition] = append(t.parts[p.Partition], part)
		t.coverage.add(p)
		err = t.addSteps(steps, wanted)
	}
	return err
}

func (t *recoveryLog) addSteps(steps []step, wanted bool) error {
	for i := range steps {
		if steps[i].kind == stepSplit {
			t.splits = append(t.splits, steps[i])
			continue
		}
		t.hasTxns = t.hasTxns || wanted
		if err := t.steps.add(&steps[i]); err != nil {
			return err
		}
	}
	return nil
}

// Close deletes the temporary file.
func (t *recoveryLog) Close() error { return t.file.file.Close() }
