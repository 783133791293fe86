package restore

import (
	"context"
	"io"
	"slices"
	"sync"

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
	if !p.HasLog() || p.log != nil {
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
	return p.StoreWith(ctx, partition, nil)
}

// StoreWith is like Store, but may leave out the keys for which wanted, unless it is nil, returns false. It never does if HasLog is true,
// because the result of a logged command can depend on any other key.
func (p *PointInTime) StoreWith(ctx context.Context, partition int, wanted func(key []byte) bool) (_ *store.Store, err error) {
	defer store.CatchFailure(&err)
	if !p.HasLog() {
		return p.load(ctx, partition, wanted)
	}
	return p.followMerges(ctx, partition)
}

// HasLog reports whether the recovery point is after the backup.
func (p *PointInTime) HasLog() bool { return p.until > p.Manifest.Taken }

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
	l, err := p.replay(ctx, t, partition, &replayPlan{resolution: resolution{ends: t.firstUnreplayed()}, outcomes: txns})
	if err == nil {
		l.store.CloseFiles()
	}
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
	s, err := p.load(ctx, partition, nil)
	if err != nil {
		return nil, err
	}
	l, err := t.replay(partition, s, plan)
	if err != nil {
		return nil, backup.ClassifyReadError(p.Manifest, partition, err)
	}
	return l, nil
}

func (p *PointInTime) load(ctx context.Context, partition int, wanted func(key []byte) bool) (*store.Store, error) {
	s := p.newStore()
	restore := func(snapshot io.Reader) error {
		return s.RestoreOnly(backup.WithProgress(snapshot, p.noteRead), wanted)
	}
	if err := readSnapshot(ctx, p.bucket, p.Manifest, partition, restore); err != nil {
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
	return readSnapshot(ctx, b, m, partition, func(snapshot io.Reader) error { return s.Restore(backup.WithProgress(snapshot, onRead)) })
}

// readSnapshot passes a partition's snapshot to use.
func readSnapshot(ctx context.Context, b bucket.Bucket, m *backup.Manifest, partition int, use func(io.Reader) error) error {
	r, err := backup.OpenSnapshot(ctx, b, m, partition)
	if err != nil {
		return backup.ClassifyReadError(m, partition, err)
	}
	defer r.Close()
	return backup.ClassifyReadError(m, partition, use(r))
}

// Open returns the state of a partition in the same format as OpenSnapshot.
func (p *PointInTime) Open(ctx context.Context, partition int) (io.ReadCloser, error) {
	if !p.HasLog() {
		return backup.OpenSnapshot(ctx, p.bucket, p.Manifest, partition)
	}
	s, err := p.Store(ctx, partition)
	if err != nil {
		return nil, err
	}
	return snapshotReader(s), nil
}

// storeReader streams a snapshot of a store.
type storeReader struct {
	*io.PipeReader
	store    *store.Store
	snapshot *store.Snapshot
	writer   sync.WaitGroup
}

// snapshotReader streams a snapshot of s. The caller must not use s afterwards.
func snapshotReader(s *store.Store) io.ReadCloser {
	from, to := io.Pipe()
	r := &storeReader{PipeReader: from, store: s, snapshot: s.Snapshot()}
	r.writer.Go(func() {
		_, err := r.snapshot.WriteTo(to)
		_ = to.CloseWithError(err) // nil yields io.EOF
	})
	return r
}

// Close closes the store. It first waits for the writer, which may be reading the files of a store.Swap.
func (r *storeReader) Close() error {
	err := r.PipeReader.Close()
	r.writer.Wait()
	r.snapshot.Release()
	r.store.CloseFiles()
	return err
}

// Close deletes the downloaded log.
func (p *PointInTime) Close() error {
	p.absorbed.take(ring.Range{})
	if p.log == nil {
		return nil
	}
	return p.log.Close()
}
