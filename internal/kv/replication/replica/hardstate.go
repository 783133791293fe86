package replica

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// # Configurations
//
// A membership change takes effect when it is applied, and a restarted replica applies only up to the commit index in
// its log. After a power loss, a replica, even a removed one, may therefore have an older configuration than before.
// Elections remain safe:
//
//   - A leader proposes a change only after applying the previous one (raft enforces this,
//     and a new leader first applies its whole log). A replica that has change k+1 in its
//     log thus learned from the same message that change k is committed, and persist writes
//     both atomically. It restarts with change k applied.
//   - A candidate with configuration j therefore does not have change j+2 in its log. If j+2
//     is committed, a quorum of configuration j+1 has it. Every quorum of j intersects that
//     quorum: of two consecutive configurations, either one is joint and needs both
//     majorities, or they differ in one voter or only in learners. The common voter has the
//     more up-to-date log and denies its vote.
//   - The winner has thus applied the latest committed change or the one before. By the same
//     intersection, it has all committed entries and is the only leader of its term.
//
// An older configuration may, however, need the vote of a removed replica. So a removed replica participates until it
// is deleted, and the coordinator, which deletes it, learns of a change only once its commit is on stable storage,
// regardless of Sync (persistConfigCommit). For the same reason, a removed replica must not deny a vote because of
// entries that only it has; see favorSoleVoter.

// hardState tracks raft's HardState. A new term or vote is written immediately. The commit index can be relearned after
// a crash, so it is piggybacked on the next entries or written on the next tick; writing it separately would double the
// number of log writes.
type hardState struct {
	newest wal.HardState
	dirty  bool // newest has not been written yet
}

// update records the HardState in a storage append message and reports whether it must be written immediately.
func (h *hardState) update(m *raftpb.Message) (mustSync bool) {
	if m.Term == nil {
		return false
	}
	next := wal.HardState{Term: m.GetTerm(), Vote: m.GetVote(), Commit: m.GetCommit()}
	mustSync = next.Term != h.newest.Term || next.Vote != h.newest.Vote
	h.newest, h.dirty = next, true
	return mustSync
}

// take returns the state to write and marks it clean.
func (h *hardState) take() *wal.HardState {
	h.dirty = false
	hard := h.newest
	return &hard
}

// persistConfigCommit syncs the commit index that covers the current configuration, and then reports the configuration
// in Status.
func (r *Replica) persistConfigCommit() {
	config := r.config
	r.host.Write(&wal.Write{Partition: r.partition, Replica: r.id, HardState: r.hard.take(), ForceSync: true, Done: func() {
		r.host.Post(r, func() {
			if config.Index > r.reported.Index {
				r.reported, r.statusStale = config, true
			}
		})
	}})
}

// flushCommitIndex writes a commit index that was not piggybacked on an entry.
func (r *Replica) flushCommitIndex() {
	if r.hard.dirty {
		r.host.Write(&wal.Write{Partition: r.partition, Replica: r.id, HardState: r.hard.take(), NoSync: true})
	}
}
