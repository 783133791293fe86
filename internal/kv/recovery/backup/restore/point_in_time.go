package restore

import (
	"context"
	"io"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// PointInTime is the state of a cluster at a recovery point, read one partition at a time from a backup and the
// archived log. It must be closed. It is not safe for concurrent use.
type PointInTime struct {
	Manifest    *backup.Manifest
	bucket      bucket.Bucket
	until       cluster.Millis    // recovery point; 0 for the backup alone
	ends        map[uint32]uint64 // see cluster.Restore
	dir         string
	log         *recoveryLog        // nil unless Fetch was called
	resolved    *resolution         // shared by all partitions; computed on first use
	absorbed    absorbedKeys        // of the last call of Store
	storeSource func() *store.Store // see SetNewStore
	// onRead, if not nil, observes the reads of snapshots, and of the compressed log as it is downloaded and replayed.
	onRead func(bytes int) error
}

// OpenPointInTime opens the backup m, recovered up to until. The archived log is downloaded to a file in dir, which may
// grow as large as the data itself.
func OpenPointInTime(b bucket.Bucket, m *backup.Manifest, until cluster.Millis, dir string) *PointInTime {
	return &PointInTime{Manifest: m, bucket: b, until: until, dir: dir}
}

// OpenRestorePoint is like OpenPointInTime for the recovery point that Find has chosen.
func OpenRestorePoint(b bucket.Bucket, m *backup.Manifest, r *cluster.Restore, dir string) *PointInTime {
	p := OpenPointInTime(b, m, r.Until, dir)
	p.ends = r.Ends
	return p
}

// At opens the state at the given time of whichever of the clusters covers it. If none does, the error is a
// *cluster.BackupProblem that lists the closest restorable times.
func At(ctx context.Context, b bucket.Bucket, at cluster.Millis, dir string, clusterIDs ...string) (*PointInTime, error) {
	m, err := backup.FindAt(ctx, b, at, clusterIDs)
	if err != nil {
		return nil, err
	}
	return OpenPointInTime(b, m, at, dir), nil
}

// SetNewStore sets the function that creates the stores to load partitions into. It may be nil.
func (p *PointInTime) SetNewStore(f func() *store.Store) { p.storeSource = f }

// Partitions returns the number of partitions in the backup.
func (p *PointInTime) Partitions() int { return len(p.Manifest.Partitions) }

// Fetch downloads the archived log of several partitions in one pass. Without it, the whole log is read again for each
// partition.
func (p *PointInTime) Fetch(ctx context.Context, partitions []int) error {
	if p.until <= p.Manifest.Taken || p.log != nil {
		return nil
	}
	var err error
	p.log, err = fetchRecoveryLog(ctx, p, partitions)
	return err
}

// fetchUpTo adds a partition to the downloaded log if it is missing, together with all that have earlier slots.
func (p *PointInTime) fetchUpTo(ctx context.Context, partition int) error {
	var partitions []int
	if p.log != nil {
		if partitions = slices.Clone(p.log.partitions); slices.Contains(partitions, partition) {
			return nil
		}
		err := p.log.Close()
		if p.log = nil; err != nil {
			return err
		}
	}
	ranges := p.Manifest.SlotMap().Ranges
	for other, slots := range ranges {
		if slots.Len() > 0 && slots.First <= ranges[partition].First && !slices.Contains(partitions, other) {
			partitions = append(partitions, other)
		}
	}
	return p.Fetch(ctx, partitions)
}

// Store returns the state of a partition. Transactions are atomic across the stores of all partitions. After merges, it is fastest in
// slot order.
func (p *PointInTime) Store(ctx context.Context, partition int) (*store.Store, error) {
	if p.until <= p.Manifest.Taken {
		return p.load(ctx, partition)
	}
	return p.followMerges(ctx, partition)
}

// recoverLineage replays a partition of the backup up to the recovery point.
func (p *PointInTime) recoverLineage(ctx context.Context, partition int) (*lineage, error) {
	t, release, err := p.logFor(ctx, partition)
	if err != nil {
		return nil, err
	}
	defer release()
	if p.resolved == nil && t.hasTxns {
		resolved, err := t.resolve(ctx, p.execute)
		if err != nil {
			return nil, err
		}
		p.resolved = resolved
	}
	plan := &replayPlan{resolution: resolution{ends: t.firstUnreplayed()}}
	if p.resolved != nil {
		plan.resolution = *p.resolved
	}
	return p.replay(ctx, t, partition, plan)
}

// execute implements executor.
func (p *PointInTime) execute(ctx context.Context, partition int, txns map[uint64]bool) error {
	t, release, err := p.logFor(ctx, partition)
	if err != nil {
		return err
	}
	defer release()
	_, err = p.replay(ctx, t, partition, &replayPlan{resolution: resolution{ends: t.firstUnreplayed()}, outcomes: txns})
	return err
}

// logFor returns the log that Fetch downloaded if it includes partition, and otherwise downloads a temporary one.
func (p *PointInTime) logFor(ctx context.Context, partition int) (t *recoveryLog, release func(), err error) {
	if p.log != nil && slices.Contains(p.log.partitions, partition) {
		return p.log, func() {}, nil
	}
	t, err = fetchRecoveryLog(ctx, p, []int{partition})
	return t, func() { _ = t.Close() }, err
}

func (p *PointInTime) replay(ctx context.Context, t *recoveryLog, partition int, plan *replayPlan) (*lineage, error) {
	s, err := p.load(ctx, partition)
	if err != nil {
		return nil, err
	}
	l, err := t.replay(partition, s, plan)
	if err != nil {
		return nil, backup.ClassifyReadError(p.Manifest, partition, err)
	}
	return l, nil
}

func (p *PointInTime) load(ctx context.Context, partition int) (*store.Store, error) {
	s := p.newStore()
	if err := LoadPartition(ctx, p.bucket, p.Manifest, partition, s, p.noteRead); err != nil {
		return nil, err
	}
	return s, nil
}

// noteRead calls the current onRead.
func (p *PointInTime) noteRead(bytes int) error {
	if p.onRead == nil {
		return nil
	}
	return p.onRead(bytes)
}

func (p *PointInTime) newStore() *store.Store {
	if p.storeSource == nil {
		return store.New(0)
	}
	return p.storeSource()
}

// LoadPartition loads a partition's snapshot from a backup into s. onRead is as in Restorer.Load.
func LoadPartition(
	ctx context.Context, b bucket.Bucket, m *backup.Manifest, partition int, s *store.Store, onRead func(bytes int) error,
) error {
	r, err := backup.OpenSnapshot(ctx, b, m, partition)
	if err != nil {
		return err
	}
	defer r.Close()
	return backup.ClassifyReadError(m, partition, s.Restore(backup.WithProgress(r, onRead)))
}

// Open returns the state of a partition in the same format as OpenSnapshot.
func (p *PointInTime) Open(ctx context.Context, partition int) (io.ReadCloser, error) {
	if p.until <= p.Manifest.Taken {
		return backup.OpenSnapshot(ctx, p.bucket, p.Manifest, partition)
	}
	s, err := p.Store(ctx, partition)
	if err != nil {
		return nil, err
	}
	return snapshotReader(s), nil
}

// snapshotReader streams a snapshot of s. The caller must not use s afterwards.
func snapshotReader(s *store.Store) io.ReadCloser {
	r, w := io.Pipe()
	snapshot := s.Snapshot()
	go func() {
		_, err := snapshot.WriteTo(w)
		snapshot.Release()
		s.CloseFiles()
		_ = w.CloseWithError(err) // nil yields io.EOF
	}()
	return r
}

// Close deletes the downloaded log.
func (p *PointInTime) Close() error {
	p.absorbed.take(ring.Range{})
	if p.log == nil {
		return nil
	}
	return p.log.Close()
}
