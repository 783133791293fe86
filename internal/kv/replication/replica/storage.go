package replica

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// storage implements raft.Storage on the replica's log. It is used only on the owner's goroutine.
type storage struct {
	*member
	hard       *raftpb.HardState // initial state
	quarantine func(error)
	unreadable bool                 // a read has failed, and the replica is quarantined
	slowReads  map[uint64]*slowRead // by their first index
}

var _ raft.Storage = (*storage)(nil)

// InitialState implements raft.Storage.
func (s *storage) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	return s.hard, confState(&s.config), nil
}

// Entries implements raft.Storage.
func (s *storage) Entries(lo, hi, maxSize uint64) ([]*raftpb.Entry, error) {
	read := s.log.Entries
	if s.leading && lo <= s.applied && s.log.IsOnlyOnDisk(lo) {
		read = s.readForFollower
	}
	es, err := read(lo, hi, maxSize)
	if err != nil {
		return nil, s.translate(err)
	}
	return raftEntries(es), nil
}

const (
	// logReadWait is how long a leader waits for the entries of a follower that is behind.
	logReadWait = 100 * time.Millisecond
	// maxSlowReads bounds the results that are kept for followers that no longer ask for them.
	maxSlowReads = 8
)

// slowRead is a read of the log that may continue in the background.
type slowRead struct {
	isDone  atomic.Bool
	entries []wal.Entry
	err     error
}

// readForFollower reads applied entries from the disk. If that takes long, it returns none, and raft asks again after the next heartbeat.
// A leader that waited for a hung disk could neither resign nor pass on the calls of its node's clients.
func (s *storage) readForFollower(lo, hi, maxSize uint64) ([]wal.Entry, error) {
	read := s.slowReads[lo]
	if read == nil {
		read = new(slowRead)
		log, end := s.log, min(hi, s.applied+1) // later entries could be replaced meanwhile
		s.host.AwaitFor(func() {
			read.entries, read.err = log.Entries(lo, end, maxSize)
			read.isDone.Store(true)
		}, logReadWait)
	}
	if read.isDone.Load() {
		delete(s.slowReads, lo)
		return read.entries, read.err
	}
	if s.slowReads == nil || len(s.slowReads) == maxSlowReads {
		s.slowReads = map[uint64]*slowRead{}
	}
	s.slowReads[lo] = read
	return nil, nil
}

// Term implements raft.Storage.
func (s *storage) Term(i uint64) (uint64, error) {
	t, err := s.log.Term(i)
	return t, s.translate(err)
}

// LastIndex implements raft.Storage.
func (s *storage) LastIndex() (uint64, error) { return s.log.LastIndex(), nil }

// FirstIndex implements raft.Storage.
func (s *storage) FirstIndex() (uint64, error) { return s.log.FirstIndex(), nil }

// Snapshot implements raft.Storage. It returns only metadata for the applied state; the data is captured when the
// message is sent.
func (s *storage) Snapshot() (*raftpb.Snapshot, error) {
	return &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
		ConfState: proto.Clone(confState(&s.config)).(*raftpb.ConfState),
		Index:     new(s.applied),
		Term:      new(s.appliedTerm),
	}}, nil
}

func (s *storage) translate(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, wal.ErrCompacted):
		return raft.ErrCompacted
	case errors.Is(err, wal.ErrUnavailable):
		return raft.ErrUnavailable
	}
	s.unreadable = true
	s.quarantine(fmt.Errorf("read the log: %w", err))
	return raft.ErrCompacted // the only error that a leader tolerates when it reads entries for a follower; see also rawNode
}

// raftEntries converts log entries to raft entries, with a constant number of allocations.
func raftEntries(es []wal.Entry) []*raftpb.Entry {
	type slab struct {
		entry       raftpb.Entry
		term, index uint64
		kind        raftpb.EntryType
	}
	slabs := make([]slab, len(es))
	out := make([]*raftpb.Entry, len(es))
	for i := range es {
		b := &slabs[i]
		b.term, b.index, b.kind = es[i].Term, es[i].Index, raftpb.EntryType(es[i].Kind)
		b.entry.Term, b.entry.Index, b.entry.Type, b.entry.Data = &b.term, &b.index, &b.kind, es[i].Data
		out[i] = &b.entry
	}
	return out
}

// walEntries converts raft entries to log entries.
func walEntries(es []*raftpb.Entry) []wal.Entry {
	out := make([]wal.Entry, len(es))
	for i, e := range es {
		out[i] = wal.Entry{Term: e.GetTerm(), Index: e.GetIndex(), Kind: uint8(e.GetType()), Data: e.GetData()}
	}
	return out
}
