package backup

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// Past is a cluster as it was at a moment, to be read a partition at a time: a backup, and the
// archived log after it. It must be closed. Only one goroutine may use it.
type Past struct {
	Manifest *Manifest
	bucket   bucket.Bucket
	until    cluster.Millis // 0: the backup alone
	dir      string
	trail    *trail      // nil: it is fetched when it is wanted
	resolved *resolution // shared by all partitions; nil: none has needed it yet
}

// OpenPast returns what Find has found. The archived log is read into a file in dir, which may take as
// much room there as the data itself.
func OpenPast(b bucket.Bucket, m *Manifest, until cluster.Millis, dir string) *Past {
	return &Past{Manifest: m, bucket: b, until: until, dir: dir}
}

// At returns one of some clusters as it was at a moment. If that is not covered the error is a
// *cluster.BackupProblem that says what is.
func At(ctx context.Context, b bucket.Bucket, at cluster.Millis, dir string, clusterIDs ...string) (*Past, error) {
	inventories, err := takeInventories(ctx, b, clusterIDs)
	if err != nil {
		return nil, err
	}
	found, err := search(ctx, b, inventories, cluster.RestoreWish{At: at})
	if err != nil {
		return nil, err
	}
	m, err := Load(ctx, b, found.ClusterID, found.Name)
	if err != nil {
		return nil, err
	}
	return OpenPast(b, m, at, dir), nil
}

// Partitions returns how many the cluster had.
func (p *Past) Partitions() int { return len(p.Manifest.Partitions) }

// Fetch reads the archived log of some partitions at once. Otherwise each reads all of it for itself.
func (p *Past) Fetch(ctx context.Context, partitions []int) error {
	if p.until <= p.Manifest.Taken || p.trail != nil {
		return nil
	}
	var err error
	p.trail, err = fetchTrail(ctx, p.bucket, p.Manifest, p.until, p.dir, partitions)
	return err
}

// Store returns the state of a partition. Together the partitions have all or nothing of each transaction.
func (p *Past) Store(ctx context.Context, partition int) (*store.Store, error) {
	if p.until <= p.Manifest.Taken {
		return p.base(ctx, partition)
	}
	t, release, err := p.trailOf(ctx, partition)
	if err != nil {
		return nil, err
	}
	defer release()
	if p.resolved == nil && t.transacted {
		resolved, err := t.resolve(ctx, p.execute)
		if err != nil {
			return nil, err
		}
		p.resolved = resolved
	}
	plan := &replayPlan{}
	if p.resolved != nil {
		plan.resolution = *p.resolved
	}
	return p.replay(ctx, t, partition, plan)
}

// execute is an executor.
func (p *Past) execute(ctx context.Context, partition int, txns map[uint64]bool) error {
	t, release, err := p.trailOf(ctx, partition)
	if err != nil {
		return err
	}
	defer release()
	_, err = p.replay(ctx, t, partition, &replayPlan{outcomes: txns})
	return err
}

// trailOf returns the archived log of a partition: the one that Fetch has read, or a temporary one.
func (p *Past) trailOf(ctx context.Context, partition int) (t *trail, release func(), err error) {
	if p.trail != nil && slices.Contains(p.trail.partitions, partition) {
		return p.trail, func() {}, nil
	}
	t, err = fetchTrail(ctx, p.bucket, p.Manifest, p.until, p.dir, []int{partition})
	return t, func() { _ = t.Close() }, err
}

func (p *Past) replay(ctx context.Context, t *trail, partition int, plan *replayPlan) (*store.Store, error) {
	s, err := p.base(ctx, partition)
	if err != nil {
		return nil, err
	}
	if err := t.replay(partition, s, plan); err != nil {
		return nil, unreadable(p.Manifest, partition, err)
	}
	return s, nil
}

// base returns the state of a partition in the backup.
func (p *Past) base(ctx context.Context, partition int) (*store.Store, error) {
	r, err := OpenState(ctx, p.bucket, p.Manifest, partition)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	s := store.New(0)
	if err := s.Restore(r); err != nil {
		return nil, unreadable(p.Manifest, partition, err)
	}
	return s, nil
}

// unreadable says whether a state or a log is damaged or of a later build.
func unreadable(m *Manifest, partition int, err error) error {
	switch {
	case errors.Is(err, store.ErrLaterFormat) || errors.Is(err, command.ErrLaterFormat) || errors.Is(err, command.ErrNotApplicable):
		return tooNew(m.Name, m.Version, err.Error())
	case errors.Is(err, store.ErrCorrupt) || errors.Is(err, command.ErrBadBatch) || errors.Is(err, errBadLog):
		return damaged(m.Name, "partition %d: %v", partition, err)
	}
	return err
}

// Open returns the state of a partition as OpenState does.
func (p *Past) Open(ctx context.Context, partition int) (io.ReadCloser, error) {
	if p.until <= p.Manifest.Taken {
		return OpenState(ctx, p.bucket, p.Manifest, partition)
	}
	s, err := p.Store(ctx, partition)
	if err != nil {
		return nil, err
	}
	return stream(s), nil
}

// stream returns what a store holds as it writes it. Nobody else may use the store any more.
func stream(s *store.Store) io.ReadCloser {
	r, w := io.Pipe()
	s.Lock()
	snapshot := s.Snapshot()
	s.Unlock()
	go func() {
		_, err := snapshot.WriteTo(w)
		_ = w.CloseWithError(err) // nil is the end
	}()
	return r
}

// Close gives back what it holds.
func (p *Past) Close() error {
	if p.trail == nil {
		return nil
	}
	return p.trail.Close()
}
