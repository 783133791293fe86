package replica

import (
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// A replica replays entries when it restarts or catches up with its leader. Admission control paced these entries when they were
// new: it waited for deleted collections to be freed, and for other partitions to shrink. Replay has to do both by itself.

// replayAge is the age, in milliseconds, from which an entry counts as replayed.
const replayAge = 250

// tailElections is the number of election timeouts for which a replica makes the others wait until the end of its log is committed.
// The wait is limited because its partition may have no quorum.
const tailElections = 4

// replay is a replica's state for replaying entries.
type replay struct {
	order  *ReplayOrder // nil if the node has no memory limit
	cursor replayCursor
	active bool // the order knows that this replica is behind

	recovered    uint64 // the last index in the log at startup
	leaderCommit uint64 // from the last append message
	progressAt   uint64 // tick of the last replayed entry
}

// beginReplay makes the other replicas wait for this one, before any of them runs.
func (r *Replica) beginReplay(order *ReplayOrder) {
	if order != nil {
		r.replay = replay{order: order, active: true, recovered: r.log.LastIndex()}
		r.replay.cursor.wake = func() { r.host.Wake(r) }
		order.hold(&r.replay.cursor, r.time.latest.Load())
	}
}

// applyInTurn applies the entries of an apply message. If an entry must wait for other replicas, it leaves the remaining ones in m
// and sets waits. Otherwise ok is the result of apply.
func (r *Replica) applyInTurn(m *raftpb.Message) (ok, waits bool) {
	p := &r.replay
	for ; p.order != nil && r.unsupported == "" && len(m.GetEntries()) > 0; m.Entries = m.GetEntries()[1:] {
		at, growth, replayed := r.describeReplayed(m.GetEntries()[0])
		if replayed {
			if p.active = true; !p.order.mayApply(&p.cursor, at, growth) {
				return false, true
			}
		}
		before := r.limits.live
		if !r.apply(m.GetEntries()[:1]) {
			return false, false
		}
		if replayed {
			if r.State().FreeDeleted() {
				r.reportUsage()
			}
			p.order.applied(&p.cursor, r.limits.live-before)
			p.progressAt = r.ticks
		}
	}
	return r.apply(m.GetEntries()), false
}

// describeReplayed reports whether applying e is a replay. If so, it returns the entry's time and what its scripts may add.
func (r *Replica) describeReplayed(e *raftpb.Entry) (at, growth int64, replayed bool) {
	if e.GetType() != raftpb.EntryNormal || len(e.GetData()) == 0 || r.leading && e.GetTerm() == r.raftTerm {
		return 0, 0, false
	}
	recent := int64(caughtUp)
	if e.GetIndex() > r.replay.recovered {
		recent = r.time.nodeMillis() - replayAge
	}
	if r.time.latest.Load() > recent { // times never decrease, so there is no need to decode the entry
		return 0, 0, false
	}
	b, err := batch.Decode(e.GetData())
	if err != nil || b.Now > recent {
		return 0, 0, false
	}
	b.RequestIDs()
	limit, _ := command.TakeGrowthLimit(&b)
	return b.Now, limit.Bytes, true
}

// updateReplay tells the order when this replica has nothing more to replay, or cannot continue. It runs after every round.
func (r *Replica) updateReplay() {
	p := &r.replay
	if !p.active {
		return
	}
	if r.running() && r.unsupported == "" && !r.isLoading() {
		// A follower that has just started does not know yet whether it is behind. Its leader may also be unreachable.
		timeout := uint64(r.timing.ElectionTicks)
		expectsEntries := !r.leading && (r.ticks < timeout || p.leaderCommit > r.applied && r.ticks-p.progressAt < timeout)
		hasCommitted := len(r.limits.postponed) > 0 || r.applied < min(r.hard.newest.Commit, r.log.LastIndex())
		if expectsEntries || hasCommitted || r.expectsTailCommit() {
			if len(r.limits.postponed) == 0 {
				p.order.hold(&p.cursor, r.time.latest.Load())
			}
			return
		}
	}
	p.active = false
	p.order.hold(&p.cursor, caughtUp)
}

// expectsTailCommit reports whether the log ended with entries that are not known to be committed, and a leader may soon commit them.
// The stored commit index lags behind the log, so these entries may be the deletes that made room for other partitions.
func (r *Replica) expectsTailCommit() bool {
	if r.applied >= min(r.replay.recovered, r.log.LastIndex()) {
		return false
	}
	needsNoPeers := len(r.config.Voters) == 1 && r.config.Voters[0].ID == r.id && !r.config.Joint() && !r.cannotCampaign()
	return needsNoPeers || r.ticks < tailElections*uint64(r.timing.ElectionTicks)
}
