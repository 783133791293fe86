package sim

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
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
	cut *manager.SnapshotSet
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

func (s *snapshotter) scheduleNext() {
	s.w.after(between(s.w.random("cuts"), 100*time.Millisecond, 2*time.Second), nil, s.next)
}

// next attempts a snapshot while several clients write continuously.
func (s *snapshotter) next() {
	if s.w.clients.stopped {
		return
	}
	s.attempts++
	s.current = s.attempts
	for i := range snapshotWriters {
		s.write(s.current, clientCount+i)
	}
	s.w.after(10*time.Millisecond, nil, s.try)
}

const snapshotWriters = 3

// write issues back-to-back writes until the given snapshot attempt ends.
func (s *snapshotter) write(cut, client int) {
	random := s.w.random("cut writers")
	m := s.w.machines[random.IntN(len(s.w.machines))]
	if cut != s.current {
		return
	}
	if m.process == nil || m.process.node == nil {
		s.w.after(time.Millisecond, nil, func() { s.write(cut, client) })
		return
	}
	o := s.w.clients.newKeyOp(client, random.IntN(keyCount), 0, true, 5)
	s.w.clients.submit(m.process, []*operation{o}, func() {
		if o.outcome == rejected { // a rejection may take no simulated time
			s.w.after(time.Millisecond, nil, func() { s.write(cut, client) })
			return
		}
		s.write(cut, client)
	})
}

func (s *snapshotter) try() {
	cutter := manager.Snapshotter{Sequential: true, Cluster: func() (int, []manager.Peer) {
		var nodes []manager.Peer
		for _, m := range s.w.machines {
			nodes = append(nodes, manager.Peer{Member: snapshotMember{s, m.name}, Name: m.name})
		}
		return s.w.config.Partitions, nodes
	}, History: func() ring.History {
		if m := s.w.store.record.Map; m != nil {
			return m.History
		}
		return ring.History{}
	}}
	go func() {
		cut, err := cutter.TryTake(context.Background())
		s.results <- snapshotResult{cut, err}
	}()
	s.proceed()
}

// proceed runs the snapshot goroutine until it makes its next call or finishes.
func (s *snapshotter) proceed() {
	select {
	case call := <-s.calls:
		s.deliver(call)
	case end := <-s.results:
		s.current = 0
		if end.err == nil {
			s.record(end.cut)
		}
		s.scheduleNext()
	}
}

// deliver sends a call and its reply over the simulated network.
func (s *snapshotter) deliver(call *snapshotCall) {
	w, random := s.w, s.w.random("cuts")
	const self = "cutter"
	answered := false
	answer := func(err error) {
		if !answered {
			answered = true
			call.reply <- err
			s.proceed()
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

// LedPartitions implements manager.Member.
func (m snapshotMember) LedPartitions(ctx context.Context) (led []uint32, err error) {
	callErr := m.call(func(p *process, reply func()) { led, err = p.node.Backups().LedPartitions(ctx); reply() })
	return led, errors.Join(callErr, err)
}

// PauseAndSnapshot implements manager.Member.
func (m snapshotMember) PauseAndSnapshot(_ context.Context, cut string) ([]manager.PartitionSnapshot, error) {
	type answer struct {
		frozen []manager.PartitionSnapshot
		err    error
	}
	var a answer // a late reply is ignored
	callErr := m.call(func(p *process, reply func()) {
		p.node.Backups().PauseWritesAsync(cut, func(frozen []manager.PartitionSnapshot, err error) { a = answer{frozen, err}; reply() })
	})
	return a.frozen, errors.Join(callErr, a.err)
}

// ResumeWrites implements manager.Member.
func (m snapshotMember) ResumeWrites(_ context.Context, cut string) (time.Duration, error) {
	var paused time.Duration
	var err error
	callErr := m.call(func(p *process, reply func()) {
		p.node.Backups().ResumeWritesAsync(cut, func(d time.Duration, e error) { paused, err = d, e; reply() })
	})
	return paused, errors.Join(callErr, err)
}

// ReleaseSnapshots implements manager.Member.
func (m snapshotMember) ReleaseSnapshots(ctx context.Context, cut string) error {
	return m.call(func(p *process, reply func()) { _ = p.node.Backups().ReleaseSnapshots(ctx, cut); reply() })
}

// OpenSnapshot implements manager.Member. It is called on the simulation's goroutine.
func (m snapshotMember) OpenSnapshot(ctx context.Context, cut string, partition uint32) (r io.ReadCloser, err error) {
	err = errDown
	if p := m.c.w.machine(m.name).process; p != nil && p.node != nil {
		p.run(func() { r, err = p.node.Backups().OpenSnapshot(ctx, cut, partition) })
	}
	return r, err
}

// UploadSnapshots implements manager.Member.
func (snapshotMember) UploadSnapshots(context.Context, backup.UploadRequest) error { return errDown }

// UploadStatus implements manager.Member.
func (snapshotMember) UploadStatus(context.Context, string) (*manager.UploadProgress, error) {
	return nil, errDown
}

// record compares a snapshot with the states observed on replicas and records each partition's index.
func (s *snapshotter) record(cut *manager.SnapshotSet) {
	ends := map[uint32]uint64{}
	for p := range cut.Partitions {
		ends[uint32(p)] = math.MaxUint64 // if it is merged, its parent has all its writes
	}
	for _, p := range cut.Existing() {
		ends[uint32(p)] = cut.Partitions[p].Index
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
		if err != nil && (s.w.tiering.Damaged > 0 || strings.Contains(err.Error(), crashfs.ErrStopped.Error())) {
			continue // a fault has made a cold value unreadable
		}
		if err != nil {
			s.w.fail("the frozen state of partition %d cannot be read: %v", p, err)
			return
		}
		if st.MetadataCount(store.Transactions) > 0 {
			s.w.fail("partition %d was frozen in the middle of a transaction", p)
			return
		}
		users, _ := st.Users()
		if s.w.oracle.powerLoss.at > 0 {
			continue // see checkState
		}
		if hash, known := s.w.oracle.states[stateKey{uint32(p), st.Revision(), users, st.MetadataHash()}]; known && hash != st.Hash() {
			s.w.fail("the frozen state of partition %d at revision %d matches no replica", p, st.Revision())
		}
	}
	for _, m := range s.w.machines {
		if p := m.process; p != nil && p.node != nil {
			p.run(func() { _ = p.node.Backups().ReleaseSnapshots(context.Background(), cut.Name) })
		}
	}
	s.taken = append(s.taken, ends)
	s.w.logf("cut %d: %v", len(s.taken), ends)
}

// count returns the number of completed snapshots.
func (s *snapshotter) count() int {
	if s == nil {
		return 0
	}
	return len(s.taken)
}

// check verifies that every snapshot is consistent: if it contains a write, it must also contain every write that was
// acknowledged before that write began.
func (s *snapshotter) check() {
	if s == nil || s.w.oracle.powerLoss.at > 0 || !s.w.oracle.sawAllEntries {
		return // the log positions of some writes are unknown
	}
	for n, ends := range s.taken {
		var missing *operation // the earliest acknowledged write that is missing
		acknowledged := int64(math.MaxInt64)
		has := func(o *operation) bool { return o.index>>20 <= ends[o.partition] }
		for _, o := range s.w.clients.ops {
			if o.write && o.timesLogged == 1 && o.outcome == answered && !has(o) && o.ret < acknowledged {
				missing, acknowledged = o, o.ret
			}
		}
		for _, o := range s.w.clients.ops {
			if o.write && o.timesLogged == 1 && has(o) && o.call > acknowledged {
				s.w.fail("backup %d %v lacks a write that was acknowledged at %v, but has one that began later, at %v:\n  %v\n  %v",
					n+1, ends, time.Duration(acknowledged), time.Duration(o.call), missing, o)
				return
			}
		}
	}
}
