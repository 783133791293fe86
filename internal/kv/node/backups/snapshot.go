package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// Snapshots holds the node's snapshots for the backups in progress, and uploads them. It implements manager.Host and is
// safe for concurrent use.
type Snapshots struct {
	tiered bool
	service.Base
	rt           *service.Runtime
	router       Router
	replicas     Replicas
	memory       Memory
	budget       *budget.Budget
	openLocation Opener
	newPacer     func(ratio int) func()
	headroom     *snapshotHeadroom

	mu       sync.Mutex
	open     map[string]*snapshotSet // by name; guarded by mu
	lastUsed uint64                  // memory in use at the last check; owned by Tick
}

// NewSnapshots returns a Snapshots without any backups in progress.
func NewSnapshots(c Config) *Snapshots {
	return &Snapshots{
		rt: c.Runtime, router: c.Router, replicas: c.Replicas, memory: c.Memory, openLocation: c.Open, newPacer: c.NewPacer,
		headroom: &snapshotHeadroom{memory: c.Memory}, open: map[string]*snapshotSet{}, tiered: c.Tiered, budget: c.Budget,
	}
}

// maxSnapshotSets limits the number of concurrent snapshot sets. Each can pin as much memory as is overwritten during
// its lifetime.
const maxSnapshotSets = 3

var errTooManySnapshotSets = fmt.Errorf("this node already holds snapshots for %d backups: %w", maxSnapshotSets, cluster.ErrConflict)

var errReleasedWhilePaused = fmt.Errorf("this node has released the snapshots, because writes needed their memory: %w", cluster.ErrConflict)

// snapshotSet is this node's share of one consistent cluster snapshot.
type snapshotSet struct {
	name   string
	ctx    context.Context // canceled to stop reads and uploads
	cancel context.CancelFunc

	used      uint64    // memory in use when the set was created
	firstRead sync.Once // see OpenSnapshot

	mu         sync.Mutex
	snapshots  map[uint32]*partitionSnapshot // still needed; this and the following fields are guarded by mu
	pausedAt   int64                         // monotonic time at which writes were paused
	lastAccess int64                         // monotonic time of the last request for the set
	released   bool
	upload     upload
}

// partitionSnapshot is the snapshot of one partition.
type partitionSnapshot struct {
	frozen  *replica.Frozen
	replica *replica.Replica
	inUse   bool // a reader has taken it and will release it
	sharers int  // the number of readers; see share
}

// begin registers a new snapshot set. used is the memory currently in use.
func (sn *Snapshots) begin(name string, now int64, used uint64) (*snapshotSet, error) {
	sn.mu.Lock()
	defer sn.mu.Unlock()
	if sn.open[name] != nil || len(sn.open) >= maxSnapshotSets {
		return nil, errTooManySnapshotSets
	}
	c := &snapshotSet{name: name, used: used, snapshots: map[uint32]*partitionSnapshot{}, pausedAt: now, lastAccess: now}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	sn.open[name] = c
	return c, nil
}

// find returns the named set and records the access.
func (sn *Snapshots) find(name string, now int64) (*snapshotSet, error) {
	sn.mu.Lock()
	c := sn.open[name]
	sn.mu.Unlock()
	if c == nil {
		return nil, fmt.Errorf("this node no longer has the snapshots for the backup: %w", cluster.ErrNotFound)
	}
	c.mu.Lock()
	c.lastAccess = now
	c.mu.Unlock()
	return c, nil
}

// closeSet removes and releases the named set.
func (sn *Snapshots) closeSet(name string) {
	sn.mu.Lock()
	c := sn.open[name]
	delete(sn.open, name)
	sn.mu.Unlock()
	if c != nil {
		c.release()
	}
}

// release frees the snapshots that are not in use. The others are freed by their readers.
func (set *snapshotSet) release() {
	set.cancel()
	set.mu.Lock()
	set.released = true
	states := slices.DeleteFunc(slices.Collect(maps.Values(set.snapshots)), func(s *partitionSnapshot) bool { return s.inUse })
	set.snapshots = nil
	set.mu.Unlock()
	for _, s := range states {
		s.frozen.Release()
	}
}

// add adds the snapshot of a partition. It returns false if the set has been released.
func (set *snapshotSet) add(r *replica.Replica, f *replica.Frozen) bool {
	set.mu.Lock()
	defer set.mu.Unlock()
	if !set.released {
		set.snapshots[r.Partition()] = &partitionSnapshot{frozen: f, replica: r}
	}
	return !set.released
}

// take hands a partition's snapshot to its only reader, which must release it. It returns nil if the snapshot is
// missing or already taken.
func (set *snapshotSet) take(partition uint32) *replica.Frozen {
	set.mu.Lock()
	defer set.mu.Unlock()
	s := set.snapshots[partition]
	if s == nil || s.inUse {
		return nil
	}
	s.inUse = true
	return s.frozen
}

// all returns the snapshots sorted by partition.
func (set *snapshotSet) all() []*partitionSnapshot {
	set.mu.Lock()
	defer set.mu.Unlock()
	out := make([]*partitionSnapshot, 0, len(set.snapshots))
	for _, s := range set.snapshots {
		out = append(out, s)
	}
	slices.SortFunc(out, func(a, b *partitionSnapshot) int { return int(a.frozen.Partition) - int(b.frozen.Partition) })
	return out
}

// LedPartitions implements manager.Member.
func (sn *Snapshots) LedPartitions(context.Context) ([]uint32, error) {
	var led []uint32
	for _, r := range sn.replicas.All() {
		if _, leading := r.Leadership(); leading && !r.IsFrozen() {
			led = append(led, r.Partition())
		}
	}
	return led, nil
}

// PauseWritesAsync pauses writes to the partitions that this node leads and snapshots them, without blocking. done is
// called once, on any goroutine, unless the node stops.
func (sn *Snapshots) PauseWritesAsync(name string, done func([]manager.PartitionSnapshot, error)) {
	now := sn.rt.Clock.Monotonic()
	pause := (*replica.Replica).PauseWrites
	if manager.ForPosition.IsOf(name) {
		pause = (*replica.Replica).PauseAtPosition
	} else if !sn.headroom.prepare(now) {
		done(nil, &cluster.BackupProblem{Reason: cluster.BackupInsufficientCapacity, Message: "still evicting keys to make room for snapshots"})
		return
	}
	c, err := sn.begin(name, now, sn.memory.Footprint())
	if err != nil {
		done(nil, err)
		return
	}
	finish := func(errs []error) {
		for _, err := range errs {
			if err != nil && !errors.Is(err, cluster.ErrNotLeader) { // on ErrNotLeader the caller asks another node
				sn.abortPauses(c)
				sn.closeSet(name)
				done(nil, err)
				return
			}
		}
		done(c.partitions(sn.tiered), nil)
	}
	sn.forEachReplica(sn.replicas.All(), finish, func(r *replica.Replica, answer func(error)) {
		pause(r, name, now+manager.MaxWritePause.Nanoseconds(), func(f *replica.Frozen, err error) {
			if f != nil && !c.add(r, f) {
				f.Release()
			}
			answer(err)
		})
	})
}

// forEachReplica calls ask for each replica on its shard goroutine, and then calls done with all results. ask must call
// answer exactly once.
func (sn *Snapshots) forEachReplica(rs []*replica.Replica, done func([]error), ask func(r *replica.Replica, answer func(error))) {
	if len(rs) == 0 {
		done(nil)
		return
	}
	var mu sync.Mutex
	errs, left := make([]error, len(rs)), len(rs)
	sn.replicas.PostEach(rs, func(i int) {
		ask(rs[i], func(err error) {
			mu.Lock()
			errs[i] = err
			left--
			last := left == 0
			mu.Unlock()
			if last {
				done(errs)
			}
		})
	})
}

// partitions describes the snapshots in the set.
func (set *snapshotSet) partitions(tiered bool) []manager.PartitionSnapshot {
	var out []manager.PartitionSnapshot
	for _, s := range set.all() {
		f := s.frozen
		out = append(out, manager.PartitionSnapshot{Number: f.Partition, Tiered: tiered, Partition: backup.Partition{
			Index: f.Index, Term: f.Term, Newest: cluster.Millis(f.Newest), Revision: f.Revision, Keys: f.Keys, Bytes: f.Bytes,
			Extent: f.Extent, Merge: f.Merge, LayoutChange: f.LayoutChange,
		}})
	}
	return out
}

// ResumeWritesAsync resumes writes without blocking, and passes the duration of the pause to done, which is called as
// in PauseWritesAsync.
func (sn *Snapshots) ResumeWritesAsync(name string, done func(time.Duration, error)) {
	now := sn.rt.Clock.Monotonic()
	c, err := sn.find(name, now)
	if err != nil {
		done(0, err)
		return
	}
	if !manager.ForPosition.IsOf(name) {
		sn.headroom.handOver()
	}
	paused := time.Duration(now - c.pausedAt)
	var rs []*replica.Replica
	for _, s := range c.all() {
		rs = append(rs, s.replica)
	}
	if c.ctx.Err() != nil { // no replica is left to confirm that its pause has lasted
		done(paused, errReleasedWhilePaused)
		return
	}
	sn.forEachReplica(rs, func(errs []error) {
		for _, err := range errs {
			if err != nil {
				done(paused, err)
				return
			}
		}
		done(paused, nil)
	}, func(r *replica.Replica, answer func(error)) { r.ResumeWrites(name, answer) })
}

// abortPauses resumes writes after a snapshot set has failed or been released.
func (sn *Snapshots) abortPauses(c *snapshotSet) {
	for _, r := range sn.replicas.All() {
		sn.replicas.Post(r, func() { r.CancelPause(c.name) })
	}
}

// PauseAndSnapshot implements manager.Member.
func (sn *Snapshots) PauseAndSnapshot(ctx context.Context, name string) ([]manager.PartitionSnapshot, error) {
	return awaitCallback(ctx, sn.rt, func(done func([]manager.PartitionSnapshot, error)) { sn.PauseWritesAsync(name, done) })
}

// ResumeWrites implements manager.Member.
func (sn *Snapshots) ResumeWrites(ctx context.Context, name string) (time.Duration, error) {
	return awaitCallback(ctx, sn.rt, func(done func(time.Duration, error)) { sn.ResumeWritesAsync(name, done) })
}

// awaitCallback calls begin and blocks until it delivers a result, ctx is done or the node stops.
func awaitCallback[T any](ctx context.Context, rt *service.Runtime, begin func(done func(T, error))) (T, error) {
	type answer struct {
		value T
		err   error
	}
	answers := make(chan answer, 1)
	begin(func(value T, err error) { answers <- answer{value, err} })
	var none T
	select {
	case a := <-answers:
		return a.value, a.err
	case <-ctx.Done():
		return none, ctx.Err()
	case <-rt.Stopping():
		return none, service.ErrStopping
	}
}

// OpenSnapshot implements manager.Member.
func (sn *Snapshots) OpenSnapshot(_ context.Context, name string, partition uint32) (io.ReadCloser, error) {
	c, err := sn.find(name, sn.rt.Clock.Monotonic())
	if err != nil {
		return nil, err
	}
	r := c.open(partition)
	if r == nil {
		return nil, fmt.Errorf("the snapshot of partition %d is no longer on this node: %w", partition, cluster.ErrNotFound)
	}
	if sn.tiered {
		c.firstRead.Do(func() { sn.rt.Background(c.detach) })
	}
	return snapshotReader{r, c.ctx}, nil
}

// detach frees the memory of the snapshots that have cold values. Reading those takes so long that the later ones must not pin memory
// meanwhile.
func (set *snapshotSet) detach() {
	for _, s := range set.all() {
		s.frozen.Detach()
	}
}

// pinned returns the size of the data that the set's snapshots keep in memory.
func (set *snapshotSet) pinned() (bytes int64) {
	for _, s := range set.all() {
		bytes += s.frozen.Pinned()
	}
	return bytes
}

// open returns a reader for a partition's snapshot, or nil.
func (set *snapshotSet) open(partition uint32) io.ReadCloser {
	switch {
	case manager.ForPosition.IsOf(set.name):
	case manager.ForSharing.IsOf(set.name):
		return set.share(partition)
	default:
		if f := set.take(partition); f != nil {
			return f.Open()
		}
	}
	return nil
}

// share is like open, but keeps the snapshot for other readers until the set is released.
func (set *snapshotSet) share(partition uint32) io.ReadCloser {
	set.mu.Lock()
	defer set.mu.Unlock()
	s := set.snapshots[partition]
	if s == nil {
		return nil
	}
	s.sharers, s.inUse = s.sharers+1, true
	r, w := io.Pipe()
	go func() {
		stop := context.AfterFunc(set.ctx, func() { _ = w.CloseWithError(set.ctx.Err()) })
		_, err := s.frozen.WriteTo(w)
		_ = w.CloseWithError(err) // nil yields io.EOF
		stop()
		set.mu.Lock()
		defer set.mu.Unlock()
		if s.sharers--; s.sharers == 0 && set.released {
			s.frozen.Release()
		} else if s.sharers == 0 {
			s.inUse = false
		}
	}()
	return r
}

// snapshotReader reads a snapshot, and fails once its set has been released.
type snapshotReader struct {
	io.ReadCloser
	ctx context.Context
}

// Read implements io.Reader.
func (s snapshotReader) Read(p []byte) (int, error) {
	if s.ctx.Err() != nil {
		return 0, errors.New("the snapshots for the backup were released")
	}
	return s.ReadCloser.Read(p)
}

// ReleaseSnapshots implements manager.Member.
func (sn *Snapshots) ReleaseSnapshots(_ context.Context, name string) error {
	if c, err := sn.find(name, sn.rt.Clock.Monotonic()); err == nil {
		sn.abortPauses(c)
		sn.closeSet(name)
	}
	return nil
}
