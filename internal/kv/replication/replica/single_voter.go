package replica

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// Single-voter fast path. When the leader is the only voter and has no learners, an entry is committed as soon as it is
// on local stable storage, yet raft would pass it through two rounds of self-addressed messages. The fast path appends
// to the log directly and leaves the RawNode idle, with a stale last index. This is safe because:
//
//   - The fast path starts only when the whole log is applied, so raft has no work in flight.
//   - Entries carry the term in which raft is leader. No other replica creates entries in
//     that term, and neither does the idle RawNode: every proposal goes through replicate or
//     through ChangeConfig, which leaves the fast path. The term ends only with a message of
//     a higher term, and step leaves the fast path before delivering one.
//   - Leaving the fast path rebuilds the RawNode from the log, as a process restart would but
//     with term and vote intact, and campaigns immediately. No vote, acknowledgement or
//     configuration depends on the stale state. Entries that are not yet synced are in that
//     log, and later messages are sent only after them because the log is written in order.
//     They commit with the first entry of the new term, and their callers get replies then.
//   - The commit index is persisted as usual, with the next entry or tick.
//
// The idle RawNode only ticks a leader without followers and responds to messages of old terms. Neither needs the log,
// and both can wait for the next tick (see hasReady).

// fastPath holds the single in-flight write of the fast path. Its buffers are reused for every write.
type fastPath struct {
	r           *Replica
	write       wal.Write
	entries     [1]wal.Entry
	committed   [1]*raftpb.Entry
	term, index uint64
	polledAt    uint64 // tick of the last HasReady call
	isCommitted bool   // the entry is on stable storage, and waits for cold values
}

// canUseFastPath reports whether the replica can enter the single-voter fast path.
func (r *Replica) canUseFastPath() bool {
	c := &r.config
	return len(c.Voters) == 1 && c.Voters[0].ID == r.id && !c.Joint() && len(c.Learners) == 0 &&
		r.isServing() && r.applied == r.log.LastIndex() &&
		r.proposals.unsynced == 0 && r.change == nil && !r.tier.fetching && !r.recovery.active.Load() && !r.rn.HasReady()
}

func newFastPath(r *Replica) *fastPath {
	a := &fastPath{r: r, term: r.raftTerm, polledAt: r.ticks}
	a.committed[0] = &raftpb.Entry{Term: &a.term, Index: &a.index, Type: raftpb.EntryNormal.Enum()}
	stored := a.onDurable
	a.write = wal.Write{Partition: r.partition, Replica: r.id, Entries: a.entries[:], Done: func() { r.host.Post(r, stored) }}
	return a
}

// append writes payload to the log as the next entry.
func (f *fastPath) append(payload []byte) error {
	r := f.r
	if r.proposals.unsynced > 0 {
		return raft.ErrProposalDropped
	}
	r.proposals.unsynced++
	f.index = r.applied + 1
	f.committed[0].Data = slices.Clone(payload) // the log retains it
	f.entries[0] = wal.Entry{Term: f.term, Index: f.index, Kind: uint8(raftpb.EntryNormal), Data: f.committed[0].Data}
	f.write.ForceSync = needsSync(f.entries[:])
	if f.write.HardState = nil; r.hard.dirty {
		f.write.HardState = r.hard.take()
	}
	r.host.Write(&f.write)
	return nil
}

// onDurable applies the entry, which is committed now that it is on stable storage.
func (f *fastPath) onDurable() {
	r := f.r
	if r.fastPath != f || !r.running() {
		return // raft has taken over and will commit the entry
	}
	f.apply()
}

// apply applies the committed entry. If that misses, the entry stays in flight.
func (f *fastPath) apply() {
	r := f.r
	r.proposals.unsynced--
	r.apply(f.committed[:])
	if f.isCommitted = r.tier.fetching; f.isCommitted {
		r.proposals.unsynced++
		return
	}
	r.hard.newest.Commit, r.hard.dirty = f.index, true
	f.committed[0].Data, f.entries[0].Data = nil, nil
}

// readFastPath serves a read if the fast path is active, and reports whether it did. No other replica can be leader,
// and every acknowledged write is applied.
func (r *Replica) readFastPath(c *command.Call) bool {
	if r.fastPath == nil {
		return false
	}
	r.executeRead(c, r.time.now())
	return !c.Locked && !c.WrongPartition && !c.Missed()
}

// hasReady reports whether raft has anything to persist, send or apply. On the fast path it polls raft only once per
// tick.
func (r *Replica) hasReady() bool {
	if a := r.fastPath; a != nil {
		if a.polledAt == r.ticks {
			return false
		}
		a.polledAt = r.ticks
	}
	return r.rn.HasReady()
}

// leaveFastPath returns control of the group to raft. It must be called at the start of a round, while handling a
// message or posted function: at that point the log has all entries of earlier rounds, possibly unsynced, and this
// round has added none.
func (r *Replica) leaveFastPath() {
	r.fastPath = nil
	r.lease.revoke()
	r.leading = false
	r.stopLeading()
	r.restartRaft(0)
}

// restartRaft rebuilds the RawNode from the log and campaigns for a term above minTerm. Outstanding completions for the old RawNode
// are ignored.
func (r *Replica) restartRaft(minTerm uint64) {
	hard := r.rn.BasicStatus().HardState
	if hard.GetTerm() < minTerm {
		hard = &raftpb.HardState{Term: &minTerm, Commit: hard.Commit}
	}
	r.proposals.unsynced = 0
	r.generation++
	err := r.startRaft(&raftpb.HardState{
		Term: new(hard.GetTerm()), Vote: new(hard.GetVote()), Commit: new(max(hard.GetCommit(), r.applied)),
	})
	if err != nil {
		r.quarantine(err)
		return
	}
	r.setState()
	r.announce()
	_ = r.rn.Campaign() // on failure, the election timeout retries
}
