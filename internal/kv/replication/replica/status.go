package replica

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Status returns what the replica reported at the end of its last round.
func (r *Replica) Status() cluster.ReplicaStatus {
	r.published.Lock()
	s := r.published.status
	r.published.Unlock()
	if s.State == cluster.ReplicaEmpty || r.receiver.streams.Load() > 0 {
		s.Received = r.receiver.received.Load()
	}
	if s.Loading = r.isLoading() || r.files.loads.Load() > 0; s.Loading {
		s.Loaded = r.files.loaded.Load()
	}
	r.State().View(func(st *store.Store) {
		s.Keys, s.Bytes, s.Revision = uint64(st.Len()), uint64(st.Bytes()+st.Tiering.ColdBytes()), st.Revision()
		s.Cold = uint64(st.Tiering.ColdBytes())
		s.Evictable = min(uint64(st.Evictor.EvictableBytes()), s.Bytes)
		for number := 1; number < len(s.DatabaseKeys); number++ {
			s.DatabaseKeys[number] = uint64(st.Database(number).Keys)
		}
	})
	return s
}

// Leader returns the replica ID of the leader that this replica knows, or 0.
func (r *Replica) Leader() uint64 { return r.leader.Load() }

// Leadership returns what this replica knows of its group's leader, whose node is
// "" if there is none, and whether it is itself the leader and can serve.
func (r *Replica) Leadership() (cluster.Leadership, bool) {
	r.published.Lock()
	defer r.published.Unlock()
	return r.published.leadership, r.published.leading
}

// publish makes the state visible to other goroutines.
func (r *Replica) publish() {
	r.statusStale = false
	s := cluster.ReplicaStatus{
		Partition:      r.partition,
		ID:             r.id,
		State:          r.state,
		Reason:         r.reason,
		AppliedIndex:   r.applied,
		Config:         r.reported,
		UnverifiedTail: r.TailUnverified(),
		Unsupported:    r.unsupported,
		Extent:         r.shape.Extent,
		Merge:          r.shape.Merge,
		Declined:       r.shape.Declined,
	}
	if r.running() {
		b := r.rn.BasicStatus()
		s.Role = r.role(b.RaftState)
		s.Term, s.CommitIndex, s.Leader = b.GetTerm(), max(b.GetCommit(), r.applied), r.raftLeader
		s.FirstIndex, s.LastIndex = r.log.FirstIndex(), r.log.LastIndex()
		s.LastTerm, _ = r.log.Term(s.LastIndex) // 0 for an empty log
		s.Unapplied = r.unappliedEntries()
		s.ConfigMayLag = r.config.Index > r.reported.Index || (r.applied < s.CommitIndex && r.unsupported == "")
		s.Newest = cluster.Millis(r.time.latest.Load())
		if r.isServing() {
			s.Progress = r.progress()
		}
	}
	p := &r.published
	p.Lock()
	defer p.Unlock()
	p.status, p.shape = s, r.shape
	p.readable = r.running() && r.config.Index != 0 && r.unsupported == ""
	p.leading = r.isServing()
	p.leadership = cluster.Leadership{
		Partition: r.partition,
		Term:      r.raftTerm,
		ConfIndex: r.config.Index,
		Leader:    cluster.Replica{ID: r.raftLeader, Node: nodeOf(&r.config, r.raftLeader)},
		Voters:    r.config.Voters,
		Merged:    r.shape.Merged,
	}
}

func (r *Replica) role(s raft.StateType) cluster.Role {
	switch {
	case s == raft.StateLeader && r.unsupported == "":
		return cluster.RoleLeader
	case contains(r.config.Learners, r.id):
		return cluster.RoleLearner
	case s == raft.StateCandidate || s == raft.StatePreCandidate:
		return cluster.RoleCandidate
	default:
		return cluster.RoleFollower
	}
}

// progress returns the leader's view of its group, sorted by replica ID. CheckQuorum makes a leader without a quorum
// step down, so the view is never older than an election timeout.
func (r *Replica) progress() []cluster.Progress {
	var out []cluster.Progress
	since := r.clock.Monotonic() - int64(r.timing.ElectionTicks)*r.timing.Tick.Nanoseconds()
	r.rn.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		answered, ok := r.lease.acked[id]
		if id == r.id {
			p.Match = max(p.Match, r.applied) // raft's value is stale on the fast path
		}
		out = append(out, cluster.Progress{
			ID:       id,
			Match:    p.Match,
			Active:   id == r.id || ok && answered > since,
			Snapshot: p.State == tracker.StateSnapshot,
		})
	})
	slices.SortFunc(out, func(a, b cluster.Progress) int { return int(a.ID) - int(b.ID) })
	return out
}
