package sim

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// snapshotter periodically takes a consistent snapshot of the cluster, as a backup does. The snapshot code makes
// blocking calls, so it runs on its own goroutine, which never runs concurrently with the simulation; see operator.
type snapshotter struct {
	w        *world
	calls    chan *snapshotCall
	results  chan snapshotResult
	taken    []map[uint32]uint64 // for each completed snapshot, the index of every partition
	attempts int
	current  int // number of the attempt in progress; 0 if none
}

type snapshotResult struct {
	cut *backup.SnapshotSet
	err error
}

// snapshotCall is an in-flight call to a node. do must call reply once.
type snapshotCall struct {
	machine string
	do      func(p *process, reply func())
	reply   chan error
}

func (w *world) startSnapshotter() {
	w.snapshotter = &snapshotter{w: w, calls: make(chan *snapshotCall), results: make(chan snapshotResult)}
	w.snapshotter.scheduleNext()
}

func (c *snapshotter) scheduleNext() {
	c.w.after(between(c.w.random("cuts"), 100*time.Millisecond, 2*time.Second), nil, c.next)
}

// next attempts a snapshot while several clients write continuously.
func (c *snapshotter) next() {
	if c.w.clients.stopped {
		return
	}
	c.attempts++
	c.current = c.attempts
	for i := range snapshotWriters {
		c.write(c.current, clientCount+i)
	}
	c.w.after(10*time.Millisecond, nil, c.try)
}

const snapshotWriters = 3

// write issues back-to-back writes until the given snapshot attempt ends.
func (c *snapshotter) write(cut, client int) {
	random := c.w.random("cut writers")
	m := c.w.machines[random.IntN(len(c.w.machines))]
	if cut != c.current {
		return
	}
	if m.process == nil || m.process.node == nil {
		c.w.after(time.Millisecond, nil, func() { c.write(cut, client) })
		return
	}
	o := c.w.clients.newKeyOp(client, random.IntN(keyCount), 0, true, 5)
	c.w.clients.submit(m.process, []*operation{o}, func() {
		if o.outcome == rejected { // a rejection may take no simulated time
			c.w.after(time.Millisecond, nil, func() { c.write(cut, client) })
			return
		}
		c.write(cut, client)
	})
}

func (c *snapshotter) try() {
	cutter := backup.Snapshotter{Sequential: true, Cluster: func() (int, []backup.Peer) {
		var nodes []backup.Peer
		for _, m := range c.w.machines {
			nodes = append(nodes, backup.Peer{Member: snapshotMember{c, m.name}, Name: m.name})
		}
		return c.w.config.Partitions, nodes
	}, Splits: func() []ring.Split {
		if m := c.w.store.record.Map; m != nil {
			return m.Splits
		}
		return nil
	}}
	go func() {
		cut, err := cutter.TryTake(context.Background())
		c.results <- snapshotResult{cut, err}
	}()
	c.proceed()
}

// proceed runs the snapshot goroutine until it makes its next call or finishes.
func (c *snapshotter) proceed() {
	select {
	case call := <-c.calls:
		c.deliver(call)
	case end := <-c.results:
		c.current = 0
		if end.err == nil {
			c.record(end.cut)
		}
		c.scheduleNext()
	}
}

// deliver sends a call and its reply over the simulated network.
func (c *snapshotter) deliver(call *snapshotCall) {
	w, random := c.w, c.w.random("cuts")
	const self = "cutter"
	answered := false
	answer := func(err error) {
		if !answered {
			answered = true
			call.reply <- err
			c.proceed()
		}
	}
	delay := func() time.Duration { return between(random, 100*time.Microsecond, 4*time.Millisecond) }
	requestDelay, replyDelay := delay(), delay()
	w.after(time.Second, nil, func() { answer(context.DeadlineExceeded) })
	w.after(requestDelay, nil, func() {
		m := w.machine(call.machine)
		if m.process == nil || m.process.node == nil {
			answer(errDown)
			return
		}
		p := m.process
		if !w.network.blocked(self, call.machine) {
			w.after(0, p, func() {
				call.do(p, func() { w.after(replyDelay, nil, func() { answer(nil) }) })
			})
		}
	})
}

// snapshotMember is the snapshot goroutine's client for one node.
type snapshotMember struct {
	c    *snapshotter
	name string
}

// call runs do on the node and blocks until do calls reply or the call fails.
func (m snapshotMember) call(do func(p *process, reply func())) error {
	call := &snapshotCall{machine: m.name, do: do, reply: make(chan error)}
	m.c.calls <- call
	return <-call.reply
}

// LedPartitions implements backup.Member.
func (m snapshotMember) LedPartitions(ctx context.Context) (led []uint32, err error) {
	callErr := m.call(func(p *process, reply func()) { led, err = p.node.LedPartitions(ctx); reply() })
	return led, errors.Join(callErr, err)
}

// PauseAndSnapshot implements backup.Member.
func (m snapshotMember) PauseAndSnapshot(_ context.Context, cut string) ([]backup.PartitionSnapshot, error) {
	type answer struct {
		frozen []backup.PartitionSnapshot
		err    error
	}
	var a answer // a late reply is ignored
	callErr := m.call(func(p *process, reply func()) {
		p.node.PauseWritesAsync(cut, func(frozen []backup.PartitionSnapshot, err error) { a = answer{frozen, err}; reply() })
	})
	return a.frozen, errors.Join(callErr, a.err)
}

// ResumeWrites implements backup.Member.
func (m snapshotMember) ResumeWrites(_ context.Context, cut string) (time.Duration, error) {
	var paused time.Duration
	var err error
	callErr := m.call(func(p *process, reply func()) {
		p.node.ResumeWritesAsync(cut, func(d time.Duration, e error) { paused, err = d, e; reply() })
	})
	return paused, errors.Join(callErr, err)
}

// ReleaseSnapshots implements backup.Member.
func (m snapshotMember) ReleaseSnapshots(ctx context.Context, cut string) error {
	return m.call(func(p *process, reply func()) { _ = p.node.ReleaseSnapshots(ctx, cut); reply() })
}

// OpenSnapshot implements backup.Member. It is called on the simulation's goroutine.
func (m snapshotMember) OpenSnapshot(ctx context.Context, cut string, partition uint32) (r io.ReadCloser, err error) {
	err = errDown
	if p := m.c.w.machine(m.name).process; p != nil && p.node != nil {
		p.run(func() { r, err = p.node.OpenSnapshot(ctx, cut, partition) })
	}
	return r, err
}

// UploadSnapshots implements backup.Member.
func (snapshotMember) UploadSnapshots(context.Context, backup.UploadRequest) error { return errDown }

// UploadStatus implements backup.Member.
func (snapshotMember) UploadStatus(context.Context, string) (*backup.UploadProgress, error) {
	return nil, errDown
}

// record compares a snapshot with the states observed on replicas and records each partition's index.
func (c *snapshotter) record(cut *backup.SnapshotSet) {
	ends := map[uint32]uint64{}
	for p, known := range cut.Partitions {
		ends[uint32(p)] = known.Index
		r, err := cut.Open(context.Background(), p)
		if err != nil {
			continue // the node has gone down since
		}
		st := store.New(0)
		content, err := io.ReadAll(r)
		if err == nil {
			err = st.Restore(bytes.NewReader(content))
		}
		r.Close()
		if err != nil {
			c.w.fail("the frozen state of partition %d cannot be read: %v", p, err)
			return
		}
		if st.MetadataCount(store.Transactions) > 0 {
			c.w.fail("partition %d was frozen in the middle of a transaction", p)
			return
		}
		users, _ := st.Users()
		if c.w.oracle.powerLoss.at > 0 {
			continue // see checkState
		}
		if hash, known := c.w.oracle.states[stateKey{uint32(p), st.Revision(), users, st.MetadataHash()}]; known && hash != st.Hash() {
			c.w.fail("the frozen state of partition %d at revision %d is not that of any copy", p, st.Revision())
		}
	}
	for _, m := range c.w.machines {
		if p := m.process; p != nil && p.node != nil {
			p.run(func() { _ = p.node.ReleaseSnapshots(context.Background(), cut.Name) })
		}
	}
	c.taken = append(c.taken, ends)
	c.w.logf("cut %d: %v", len(c.taken), ends)
}

// count returns the number of completed snapshots.
func (c *snapshotter) count() int {
	if c == nil {
		return 0
	}
	return len(c.taken)
}

// check verifies that every snapshot is consistent: if it contains a write, it must also contain every write that was
// acknowledged before that write began.
func (c *snapshotter) check() {
	if c == nil || c.w.oracle.powerLoss.at > 0 || !c.w.oracle.sawAllEntries {
		return // the log positions of some writes are unknown
	}
	for n, ends := range c.taken {
		var missing *operation // the earliest acknowledged write that is missing
		acknowledged := int64(math.MaxInt64)
		has := func(o *operation) bool { return o.index>>20 <= ends[o.partition] }
		for _, o := range c.w.clients.ops {
			if o.write && o.timesLogged == 1 && o.outcome == answered && !has(o) && o.ret < acknowledged {
				missing, acknowledged = o, o.ret
			}
		}
		for _, o := range c.w.clients.ops {
			if o.write && o.timesLogged == 1 && has(o) && o.call > acknowledged {
				c.w.fail("cut %d %v lacks a write that was acknowledged at %v before another one began at %v that it has:\n  %v\n  %v",
					n+1, ends, time.Duration(acknowledged), time.Duration(o.call), missing, o)
				return
			}
		}
	}
}
