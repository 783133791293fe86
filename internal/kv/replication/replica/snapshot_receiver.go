package replica

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"runtime"
	"slices"
	"sync/atomic"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// snapshotReceiver stores the snapshots that leaders send, and keeps each until raft has accepted or ignored it.
type snapshotReceiver struct {
	files *snapshotFiles
	gate  Gate // nil: no limits
	// streams counts the calls of receive in progress, and received the bytes of the latest one.
	streams  atomic.Int32
	received atomic.Uint64
	// offered holds the snapshots that were passed to raft in this round, by index. It belongs to the owner.
	offered map[uint64]*incomingSnapshot
}

// incomingSnapshot is a received and verified snapshot that raft has yet to accept.
type incomingSnapshot struct {
	header SnapshotHeader
	ref    *wal.SnapshotRef
	store  *store.Store // nil: it is loaded after it is installed; see reload.go
	files  *store.Files // the value files that the snapshot file refers to
}

// receive writes a snapshot stream to stable storage, and loads it if it fits in memory beside the old state. It is safe to call from
// any goroutine.
func (sr *snapshotReceiver) receive(h SnapshotHeader, body io.Reader, old *state.Store) (*incomingSnapshot, error) {
	meta, err := json.Marshal(h.Meta)
	if err != nil {
		return nil, err
	}
	in := &incomingSnapshot{
		header: h,
		ref:    &wal.SnapshotRef{Term: h.Term, Index: h.Index, Received: true, Meta: meta},
	}
	sr.received.Store(0)
	sr.files.loaded.Store(0)
	sr.streams.Add(1)
	defer sr.streams.Add(-1)
	body = countingReader{body, &sr.received}
	// The log may reference an earlier file with the same index, which must survive if this one is discarded.
	name := fmt.Sprintf("p%05d-r%d-%d-received-%d.snap", sr.files.partition, sr.files.id, h.Index, sr.files.uniqueNumber())
	if t := sr.files.tiering; t != nil && t.MayLoadBeside(old) {
		err = sr.receiveSpilling(in, name, guardedReader{pacedReader{body, runtime.Gosched}, t.CheckSpace})
	} else {
		err = sr.receiveToFile(in, name, body)
	}
	if err != nil {
		return nil, err
	}
	if in.store != nil {
		in.store.Feed.ImportHistory(h.History)
	}
	return in, nil
}

// countingReader adds the bytes that it reads to a counter.
type countingReader struct {
	r     io.Reader
	count *atomic.Uint64
}

// Read implements io.Reader.
func (c countingReader) Read(b []byte) (int, error) {
	n, err := c.r.Read(b)
	c.count.Add(uint64(n))
	return n, err
}

// guardedReader fails as soon as check does.
type guardedReader struct {
	r     io.Reader
	check func() error
}

// Read implements io.Reader.
func (g guardedReader) Read(b []byte) (int, error) {
	if err := g.check(); err != nil {
		return 0, err
	}
	return g.r.Read(b)
}

// receiveToFile stores a snapshot as it arrives, and then loads it if there is memory.
func (sr *snapshotReceiver) receiveToFile(in *incomingSnapshot, name string, body io.Reader) error {
	// The sender already limits the rate, so yielding the CPU is enough.
	pause := runtime.Gosched
	copyBody := func(w io.Writer) error { _, err := io.Copy(pacedWriter{w, pause}, body); return err }
	if err := sr.files.write(in.ref, name, copyBody); err != nil {
		return err
	}
	if sr.gate == nil || sr.gate.Fits(in.ref.Size) {
		in.store = sr.files.newStore()
		return sr.files.load(in.store, name, pause)
	}
	return nil
}

// receiveSpilling loads a received snapshot as it arrives, and then writes a snapshot file that refers to the spilled values. They
// are thus written to the volume only once.
func (sr *snapshotReceiver) receiveSpilling(in *incomingSnapshot, name string, body io.Reader) error {
	st := sr.files.newStore()
	err := sr.files.tiering.Load(st, in.header.Cold, func() error { return st.Restore(body) })
	if err == nil {
		snap := st.Snapshot()
		in.files, err = sr.files.writeLocal(in.ref, name, snap.WriteLocal)
		snap.Release()
	}
	if err != nil {
		st.CloseFiles()
		return fmt.Errorf("receive snapshot %s: %w", name, err)
	}
	in.store = st
	return nil
}

// takeAccepted removes and returns the snapshot that raft has accepted.
func (sr *snapshotReceiver) takeAccepted(s *raftpb.Snapshot) *incomingSnapshot {
	index := s.GetMetadata().GetIndex()
	in := sr.offered[index]
	delete(sr.offered, index)
	return in
}

// dropIgnored deletes the snapshots that raft ignored. Raft accepts a snapshot in the round in which it is offered, or
// never.
func (sr *snapshotReceiver) dropIgnored() {
	if len(sr.offered) == 0 {
		return
	}
	for _, index := range slices.Sorted(maps.Keys(sr.offered)) {
		in := sr.offered[index]
		delete(sr.offered, index)
		sr.discard(in)
	}
}

// discard deletes a received snapshot that is not installed.
func (sr *snapshotReceiver) discard(in *incomingSnapshot) {
	sr.files.remove(in.ref)
	if in.files.Close(); in.store != nil {
		in.store.CloseFiles()
	}
}
