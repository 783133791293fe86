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

// cuts are the states that this node has frozen for others, by the name of the cut.
type cuts struct {
	mu   sync.Mutex
	open map[string]*cut // guarded by mu
	last uint64          // memory in use at the last look; keepHouse's
}

// maxCuts is how many cuts a node takes part in at a time. Each may keep as much memory as changes
// while it is there.
const maxCuts = 3

var errTooManyCuts = fmt.Errorf("this node already holds snapshots for %d backups: %w", maxCuts, cluster.ErrConflict)

// cut is what a node has of one.
type cut struct {
	name string
	ctx  context.Context // of work with the states
	end  context.CancelFunc

	used uint64 // memory in use when it began

	mu     sync.Mutex
	states map[uint32]*state // those that are still needed; guarded by mu, as is the rest
	held   int64             // monotonic, when writes were stopped
	asked  int64             // when somebody last wanted to know something
	ended  bool
	upload upload
}

// state is that of one partition.
type state struct {
	frozen  *replica.Frozen
	replica *replica.Replica
	inUse   bool // somebody reads it, and releases it
}

// begin makes room for a cut. used is the memory in use.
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

// find returns a cut that somebody asks for.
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

// close gives a cut up.
func (cs *cuts) close(name string) {
	cs.mu.Lock()
	c := cs.open[name]
	delete(cs.open, name)
	cs.mu.Unlock()
	if c != nil {
		c.release()
	}
}

// release frees the states that nobody reads. Who reads one frees it.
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

// add keeps the state of a partition. It returns false if the cut has ended.
func (c *cut) add(r *replica.Replica, f *replica.Frozen) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.ended {
		c.states[r.Partition()] = &state{frozen: f, replica: r}
	}
	return !c.ended
}

// take returns the state of a partition to its only reader, who has to release it.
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

// all returns the states by rising partition.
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

// BeginCut is HoldCut for who cannot wait. done is called once, on any goroutine, unless the node
// stops.
func (n *Node) BeginCut(name string, done func([]backup.Frozen, error)) {
	now := n.clock.Monotonic()
	c, err := n.cuts.begin(name, now, n.admission.ledger.Footprint())
	if err != nil {
		done(nil, err)
		return
	}
	finish := func(errs []error) {
		for _, err := range errs {
			if err != nil && !errors.Is(err, cluster.ErrNotLeader) { // else another node is asked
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

// askAll has the owners of replicas call ask, each of which answers once, and calls done with all
// answers.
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

// partitions describes the frozen states.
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

// EndHold is GoOn for who cannot wait. done is called as in BeginCut.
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

// stopHolds lets writes go on after a cut that came to nothing.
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

// wait returns what begin's answer is.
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

// openState is a state that is read as long as its cut is there.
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
