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
type cuts struct {
	mu   sync.Mutex
	open map[string]*cut // guarded by mu
	last uint64          // memory in use at the last check; owned by housekeeping
}

// maxSnapshotSets limits the number of concurrent snapshot sets. Each can pin as much memory as is overwritten during
// its lifetime.
const maxCuts = 3

var errTooManyCuts = fmt.Errorf("this node already holds snapshots for %d backups: %w", maxCuts, cluster.ErrConflict)

// snapshotSet is this node's share of one consistent cluster snapshot.
type cut struct {
	name string
	ctx  context.Context // canceled to stop reads and uploads
	end  context.CancelFunc

	used uint64 // memory in use when the set was created

	mu     sync.Mutex
	states map[uint32]*state // still needed; this and the following fields are guarded by mu
	held   int64             // monotonic time at which writes were paused
	asked  int64             // monotonic time of the last request for the set
	ended  bool
	upload upload
}

// partitionSnapshot is the snapshot of one partition.
type state struct {
	frozen  *replica.Frozen
	replica *replica.Replica
	inUse   bool // a reader has taken it and will release it
}

// begin registers a new snapshot set. used is the memory currently in use.
func (cs *cuts) begin(name string, now int64, used uint64) (*cut, error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.open[name] != nil || len(cs.open) >= maxCuts {
		return nil, errTooManyCuts
	}
	c := &cut{name: name, used: used, states: map[uint32]*state{}, held: now, asked: now}
	c.ctx, c.end = context.WithCancel(context.Background())
	cs.open[name] = c
	return c, nil
}

// find returns the named set and records the access.
func (cs *cuts) find(name string, now int64) (*cut, error) {
	cs.mu.Lock()
	c := cs.open[name]
	cs.mu.Unlock()
	if c == nil {
		return nil, fmt.Errorf("this node no longer has the snapshots for the backup: %w", cluster.ErrNotFound)
	}
	c.mu.Lock()
	c.asked = now
	c.mu.Unlock()
	return c, nil
}

// close removes and releases the named set.
func (cs *cuts) close(name string) {
	cs.mu.Lock()
	c := cs.open[name]
	delete(cs.open, name)
	cs.mu.Unlock()
	if c != nil {
		c.release()
	}
}

// release frees the snapshots that are not in use. The others are freed by their readers.
func (c *cut) release() {
	c.end()
	c.mu.Lock()
	c.ended = true
	states := c.states
	c.states = nil
	c.mu.Unlock()
	for _, s := range states {
		if !s.inUse {
			s.frozen.Release()
		}
	}
}

// add adds the snapshot of a partition. It returns false if the set has been released.
func (c *cut) add(r *replica.Replica, f *replica.Frozen) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.ended {
		c.states[r.Partition()] = &state{frozen: f, replica: r}
	}
	return !c.ended
}

// take hands a partition's snapshot to its only reader, which must release it. It returns nil if the snapshot is
// missing or already taken.
func (c *cut) take(partition uint32) *replica.Frozen {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.states[partition]
	if s == nil || s.inUse {
		return nil
	}
	s.inUse = true
	return s.frozen
}

// all returns the snapshots sorted by partition.
func (c *cut) all() []*state {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := make([]*state, 0, len(c.states))
	for _, s := range c.states {
		out = append(out, s)
	}
	slices.SortFunc(out, func(a, b *state) int { return int(a.frozen.Partition) - int(b.frozen.Partition) })
	return out
}

// Led implements backup.Member.
func (n *Node) Led(context.Context) ([]uint32, error) {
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
func (n *Node) BeginCut(name string, done func([]backup.Frozen, error)) {
	now := n.clock.Monotonic()
	c, err := n.cuts.begin(name, now, n.admission.ledger.Footprint())
	if err != nil {
		done(nil, err)
		return
	}
	finish := func(errs []error) {
		for _, err := range errs {
			if err != nil && !errors.Is(err, cluster.ErrNotLeader) { // on ErrNotLeader the caller asks another node
				n.stopHolds(c)
				n.cuts.close(name)
				done(nil, err)
				return
			}
		}
		done(c.partitions(), nil)
	}
	n.askAll(n.allReplicas(), finish, func(r *replica.Replica, answer func(error)) {
		r.Hold(name, now+backup.HoldTime.Nanoseconds(), func(f *replica.Frozen, err error) {
			if f != nil && !c.add(r, f) {
				f.Release()
			}
			answer(err)
		})
	})
}

// forEachReplica calls ask for each replica on its shard goroutine, and then calls done with all results. ask must call
// answer exactly once.
func (n *Node) askAll(rs []*replica.Replica, done func([]error), ask func(r *replica.Replica, answer func(error))) {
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
func (c *cut) partitions() []backup.Frozen {
	var out []backup.Frozen
	for _, s := range c.all() {
		f := s.frozen
		out = append(out, backup.Frozen{Number: f.Partition, Partition: backup.Partition{
			Index: f.Index, Term: f.Term, Newest: cluster.Millis(f.Newest), Revision: f.Revision, Keys: f.Keys, Bytes: f.Bytes, Splits: f.Splits,
		}})
	}
	return out
}

// ResumeWritesAsync resumes writes without blocking, and passes the duration of the pause to done, which is called as
// in PauseWritesAsync.
func (n *Node) EndHold(name string, done func(time.Duration, error)) {
	now := n.clock.Monotonic()
	c, err := n.cuts.find(name, now)
	if err != nil {
		done(0, err)
		return
	}
	stood := time.Duration(now - c.held)
	var rs []*replica.Replica
	for _, s := range c.all() {
		rs = append(rs, s.replica)
	}
	n.askAll(rs, func(errs []error) {
		for _, err := range errs {
			if err != nil {
				done(stood, err)
				return
			}
		}
		done(stood, nil)
	}, func(r *replica.Replica, answer func(error)) { r.GoOn(name, answer) })
}

// abortPauses resumes writes after a snapshot set has failed or been released.
func (n *Node) stopHolds(c *cut) {
	for _, r := range n.allReplicas() {
		n.shardOf(r.Partition()).post(event{r: r, fn: func() { r.StopHold(c.name) }})
	}
}

// HoldCut implements backup.Member.
func (n *Node) HoldCut(ctx context.Context, name string) ([]backup.Frozen, error) {
	return wait(ctx, n, func(done func([]backup.Frozen, error)) { n.BeginCut(name, done) })
}

// GoOn implements backup.Member.
func (n *Node) GoOn(ctx context.Context, name string) (time.Duration, error) {
	return wait(ctx, n, func(done func(time.Duration, error)) { n.EndHold(name, done) })
}

// awaitCallback calls begin and blocks until it delivers a result, ctx is done or the node stops.
func wait[T any](ctx context.Context, n *Node, begin func(done func(T, error))) (T, error) {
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

// OpenCut implements backup.Member.
func (n *Node) OpenCut(_ context.Context, name string, partition uint32) (io.ReadCloser, error) {
	c, err := n.cuts.find(name, n.clock.Monotonic())
	if err != nil {
		return nil, err
	}
	f := c.take(partition)
	if f == nil {
		return nil, fmt.Errorf("the snapshot of partition %d is no longer on this node: %w", partition, cluster.ErrNotFound)
	}
	return openState{f.Open(), c.ctx}, nil
}

// snapshotReader reads a snapshot, and fails once its set has been released.
type openState struct {
	io.ReadCloser
	cut context.Context
}

// Read implements io.Reader.
func (s openState) Read(p []byte) (int, error) {
	if s.cut.Err() != nil {
		return 0, errors.New("the snapshots for the backup were released")
	}
	return s.ReadCloser.Read(p)
}

// ReleaseCut implements backup.Member.
func (n *Node) ReleaseCut(_ context.Context, name string) error {
	if c, err := n.cuts.find(name, n.clock.Monotonic()); err == nil {
		n.stopHolds(c)
		n.cuts.close(name)
	}
	return nil
}
