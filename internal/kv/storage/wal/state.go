package wal

import "sort"

// state is all of the log's state except the entries. It is small enough to be checkpointed at the start of every
// segment. The writer and replay update it through the same methods.
type state struct {
	replicas map[uint32]*replicaState
	meta     []byte // the node's state; nil if never written
	metaSeq  uint32 // sequence of NodePartition
	// metaStale is set when a newer meta could have been lost.
	metaStale *Quarantine
}

// replicaState is the state of one partition.
type replicaState struct {
	replica   uint64 // 0 if there is none
	create    []byte
	tombstone uint64 // smallest allowed replica ID
	hard      HardState
	snapshot  *SnapshotRef
	last      uint64 // index of the last entry, or of the snapshot if that is newer
	lastTerm  uint64
	sequence  uint32 // of the partition's last record
	// quarantine is set if the replica may have lost data. It persists across restarts until the replica is removed.
	quarantine *Quarantine
}

func newState() *state { return &state{replicas: map[uint32]*replicaState{}} }

// getOrCreate returns a partition's state, creating it if necessary.
func (s *state) getOrCreate(partition uint32) *replicaState {
	r := s.replicas[partition]
	if r == nil {
		r = &replicaState{}
		s.replicas[partition] = r
	}
	return r
}

// partitions returns the partitions that have state, in ascending order.
func (s *state) partitions() []uint32 {
	ps := make([]uint32, 0, len(s.replicas))
	for p := range s.replicas {
		ps = append(ps, p)
	}
	sort.Slice(ps, func(i, j int) bool { return ps[i] < ps[j] })
	return ps
}

// start resets the state for a new replica. It returns false if the tombstone forbids the ID.
func (r *replicaState) start(replica uint64, create []byte) bool {
	if replica < r.tombstone || replica == 0 {
		return false
	}
	*r = replicaState{replica: replica, create: create, tombstone: r.tombstone, sequence: r.sequence}
	return true
}

func (r *replicaState) remove(smallestAllowed uint64) {
	*r = replicaState{tombstone: max(r.tombstone, smallestAllowed), sequence: r.sequence}
}

// recoveredHardState returns the hard state to restart with. Everything in the snapshot is committed. If the entries or
// the snapshot have a higher term than the stored hard state, that term is used; the replica cannot have voted in it.
func (r *replicaState) recoveredHardState() HardState {
	h, term := r.hard, r.lastTerm
	if r.snapshot != nil {
		h.Commit = max(h.Commit, r.snapshot.Index)
		term = max(term, r.snapshot.Term)
	}
	if h.Term < term {
		h.Term, h.Vote = term, 0
	}
	return h
}

// setMeta replaces the node's own state.
func (s *state) setMeta(meta []byte) { s.meta, s.metaStale = meta, nil }

func (r *replicaState) setSnapshot(s *SnapshotRef) {
	if s.dropsEntries(r.last) {
		r.last, r.lastTerm = s.Index, s.Term
	}
	r.snapshot = s
}

func (r *replicaState) setLast(index, term uint64) { r.last, r.lastTerm = index, term }
