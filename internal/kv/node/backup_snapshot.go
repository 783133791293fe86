package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

var _ backup.Member = (*Node)(nil)

// snapshotSets holds the node's snapshots for backups in progress, by name.
type snapshotSets struct {
	mu       sync.Mutex
	open     map[string]*snapshotSet // guarded by mu
	lastUsed uint64                  // memory in use at the last check; owned by housekeeping
}

// maxSnapshotSets limits the number of concurrent snapshot sets. Each can pin as much memory as is overwritten during
// its lifetime.
const maxSnapshotSets = 3

var errTooManySnapshotSets = fmt.Errorf("this node already holds snapshots for %d backups: %w", maxSnapshotSets, cluster.ErrConflict)

// snapshotSet is this node's share of one consistent cluster snapshot.
type snapshotSet struct {
	name   string
	ctx    context.Context // canceled to stop reads and uploads
	cancel context.CancelFunc

	used uint64 // memory in use when the set was created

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
}

// begin registers a new snapshot set. used is the memory currently in use.
func (cs *snapshotSets) begin(name string, now int64, used uint64) (*snapshotSet, error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.open[name] != nil || len(cs.open) >= maxSnapshotSets {
		return nil, errTooManySnapshotSets
	}
	c := &snapshotSet{name: name, used: used, snapshots: map[uint32]*partitionSnapshot{}, pausedAt: now, lastAccess: now}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	cs.open[name] = c
	return c, nil
}

// find returns the named set and records the access.
func (cs *snapshotSets) find(name string, now int64) (*snapshotSet, error) {
	cs.mu.Lock()
	c := cs.open[name]
	cs.mu.Unlock()
	if c == nil {
		return nil, fmt.Errorf("this node no longer has the snapshots for the backup: %w", cluster.ErrNotFound)
	}
	c.mu.Lock()
	c.lastAccess = now
	c.mu.Unlock()
	return c, nil
}

// close removes and releases the named set.
func (cs *snapshotSets) close(name string) {
	cs.mu.Lock()
	c := cs.open[name]
	delete(cs.open, name)
	cs.mu.Unlock()
	if c != nil {
		c.release()
	}
}

// release frees the snapshots that are not in use. The others are freed by their readers.
func (c *snapshotSet) release() {
	c.cancel()
	c.mu.Lock()
	c.released = true
	states := c.snapshots
	c.snapshots = nil
	c.mu.Unlock()
	for _, s := range states {
		if !s.inUse {
			s.frozen.Release()
		}
	}
}

// add adds the snapshot of a partition. It returns false if the set has been released.
func (c *snapshotSet) add(r *replica.Replica, f *replica.Frozen) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.released {
		c.snapshots[r.Partition()] = &partitionSnapshot{frozen: f, replica: r}
	}
	return !c.released
}

// take hands a partition's snapshot to its only reader, which must release it. It returns nil if the snapshot is
// missing or already taken.
func (c *snapshotSet) take(partition uint32) *replica.Frozen {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.snapshots[partition]
	if s == nil || s.inUse {
		return nil
	}
	s.inUse = true
	return s.frozen
}

// all returns the snapshots sorted by partition.
func (c *snapshotSet) all() []*partitionSnapshot {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := make([]*partitionSnapshot, 0, len(c.snapshots))
	for _, s := range c.snapshots {
		out = append(out, s)
	}
	slices.SortFunc(out, func(a, b *partitionSnapshot) int { return int(a.frozen.Partition) - int(b.frozen.Partition) })
	return out
}

// LedPartitions implements backup.Member.
func (n *Node) LedPartitions(context.Context) ([]uint32, error) {
	var led []uint32
	for _, r := range n.allReplicas() {
		if _, leading := r.Leadership(); leading {
			led = append(led, r.Partition())
		}
	}
	return led, nil
}

// PauseWritesAsync pauses writes to the partitions that this node leads and snapshots them, without blocking. done is
// called once, on any goroutine, unless the node stops.
func (n *Node) PauseWritesAsync(name string, done func([]backup.PartitionSnapshot, error)) {
	now := n.clock.Monotonic()
	c, err := n.snapshotSets.begin(name, now, n.admission.ledger.Footprint())
	if err != nil {
		done(nil, err)
		return
	}
	finish := func(errs []error) {
		for _, err := range errs {
			if err != nil && !errors.Is(err, cluster.ErrNotLeader) { // on ErrNotLeader the caller asks another node
				n.abortPauses(c)
				n.snapshotSets.close(name)
				done(nil, err)
				return
			}
		}
		done(c.partitions(), nil)
	}
	n.forEachReplica(n.allReplicas(), finish, func(r *replica.Replica, answer func(error)) {
		r.PauseWrites(name, now+backup.MaxWritePause.Nanoseconds(), func(f *replica.Frozen, err error) {
			if f != nil && !c.add(r, f) {
				f.Release()
			}
			answer(err)
		})
	})
}

// forEachReplica calls ask for each replica on its shard goroutine, and then calls done with all results. ask must call
// answer exactly once.
func (n *Node) forEachReplica(rs []*replica.Replica, done func([]error), ask func(r *replica.Replica, answer func(error))) {
	if len(rs) == 0 {
		done(nil)
		return
	}
	var mu sync.Mutex
	errs, left := make([]error, len(rs)), len(rs)
	byShard := map[*shard][]event{}
	for i, r := range rs {
		answer := func(err error) {
			mu.Lock()
			errs[i] = err
			left--
			last := left == 0
			mu.Unlock()
			if last {
				done(errs)
			}
		}
		s := n.shardOf(r.Partition())
		byShard[s] = append(byShard[s], event{r: r, fn: func() { ask(r, answer) }})
	}
	for _, s := range n.shards {
		if es := byShard[s]; len(es) > 0 {
			s.post(es...)
		}
	}
}

// partitions describes the snapshots in the set.
func (c *snapshotSet) partitions() []backup.PartitionSnapshot {
	var out []backup.PartitionSnapshot
	for _, s := range c.all() {
		f := s.frozen
		out = append(out, backup.PartitionSnapshot{Number: f.Partition, Partition: backup.Partition{
			Index: f.Index, Term: f.Term, Newest: cluster.Millis(f.Newest), Revision: f.Revision, Keys: f.Keys, Bytes: f.Bytes, Splits: f.Splits,
		}})
	}
	return out
}

// ResumeWritesAsync resumes writes without blocking, and passes the duration of the pause to done, which is called as
// in PauseWritesAsync.
func (n *Node) ResumeWritesAsync(name string, done func(time.Duration, error)) {
	now := n.clock.Monotonic()
	c, err := n.snapshotSets.find(name, now)
	if err != nil {
		done(0, err)
		return
	}
	stood := time.Duration(now - c.pausedAt)
	var rs []*replica.Replica
	for _, s := range c.all() {
		rs = append(rs, s.replica)
	}
	n.forEachReplica(rs, func(errs []error) {
		for _, err := range errs {
			if err != nil {
				done(stood, err)
				return
			}
		}
		done(stood, nil)
	}, func(r *replica.Replica, answer func(error)) { r.ResumeWrites(name, answer) })
}

// abortPauses resumes writes after a snapshot set has failed or been released.
func (n *Node) abortPauses(c *snapshotSet) {
	for _, r := range n.allReplicas() {
		n.shardOf(r.Partition()).post(event{r: r, fn: func() { r.CancelPause(c.name) }})
	}
}

// PauseAndSnapshot implements backup.Member.
func (n *Node) PauseAndSnapshot(ctx context.Context, name string) ([]backup.PartitionSnapshot, error) {
	return awaitCallback(ctx, n, func(done func([]backup.PartitionSnapshot, error)) { n.PauseWritesAsync(name, done) })
}

// ResumeWrites implements backup.Member.
func (n *Node) ResumeWrites(ctx context.Context, name string) (time.Duration, error) {
	return awaitCallback(ctx, n, func(done func(time.Duration, error)) { n.ResumeWritesAsync(name, done) })
}

// awaitCallback calls begin and blocks until it delivers a result, ctx is done or the node stops.
func awaitCallback[T any](ctx context.Context, n *Node, begin func(done func(T, error))) (T, error) {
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
	case <-n.stopped:
		return none, errStopping
	}
}

// OpenSnapshot implements backup.Member.
func (n *Node) OpenSnapshot(_ context.Context, name string, partition uint32) (io.ReadCloser, error) {
	c, err := n.snapshotSets.find(name, n.clock.Monotonic())
	if err != nil {
		return nil, err
	}
	f := c.take(partition)
	if f == nil {
		return nil, fmt.Errorf("the snapshot of partition %d is no longer on this node: %w", partition, cluster.ErrNotFound)
	}
	return snapshotReader{f.Open(), c.ctx}, nil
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

// ReleaseSnapshots implements backup.Member.
func (n *Node) ReleaseSnapshots(_ context.Context, name string) error {
	if c, err := n.snapshotSets.find(name, n.clock.Monotonic()); err == nil {
		n.abortPauses(c)
		n.snapshotSets.close(name)
	}
	return nil
}
