package replica

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// voter is a follower's side of the lease: it withholds votes for as long as the leader relies on that. See lease.go.
type voter struct {
	*member
	lastContact  uint64 // tick of the last message from the leader
	leaseTicks   uint64 // no votes for this long after lastContact
	noVotesUntil int64  // no votes before this monotonic time

	heartbeatSentAt int64  // SentAt of the last heartbeat from the leader
	heartbeatTerm   uint64 // and its term
	leaderLease     int64  // lease advertised by that leader, in nanoseconds; 0 if none
}

// recordHeartbeat keeps the timestamps of a heartbeat, unless it comes from a deposed leader.
func (v *voter) recordHeartbeat(m *Message) {
	if term := m.Raft.GetTerm(); term >= v.heartbeatTerm {
		v.heartbeatTerm, v.heartbeatSentAt, v.leaderLease = term, m.SentAt, m.Echo
	}
}

// echo returns the Message.Echo of a heartbeat response in term.
func (v *voter) echo(term uint64) int64 {
	if term != v.heartbeatTerm {
		return 0
	}
	return v.heartbeatSentAt
}

// grantLease records a message from the leader of term.
func (v *voter) grantLease(term uint64) {
	v.lastContact, v.leaseTicks = v.ticks, v.grantedLeaseTicks(term)
}

// ticksAfterLease returns how many ticks ago the granted lease expired. It returns false if the lease may still be valid.
func (v *voter) ticksAfterLease() (ticks uint64, expired bool) {
	since := v.ticks - v.lastContact
	if since <= v.leaseTicks {
		return 0, false
	}
	return since - v.leaseTicks - 1, true
}

// campaignTransfer is the context with which raft marks a vote request made for a leadership transfer. Granting it
// cannot violate a lease.
const campaignTransfer = "CampaignTransfer"

// mayVote reports whether the replica can handle a vote request without violating its leader's lease.
//
// Raft makes a similar check, but for a full election timeout, so that a slow leader is not replaced needlessly. A
// crashed leader should be replaced sooner, and a candidate campaigns early only after a broken connection. So mayVote
// enforces the shorter lease and marks m to bypass raft's check.
func (v *voter) mayVote(m *raftpb.Message) bool {
	if string(m.GetContext()) == campaignTransfer {
		return true
	}
	if v.raftRole == raft.StateLeader || v.ticks-v.lastContact < v.leaseTicks || v.clock.Monotonic() < v.noVotesUntil {
		return false
	}
	m.Context = []byte(campaignTransfer)
	return true
}

// grantedLeaseTicks returns for how many ticks the leader of term, which was just heard from, relies on this voter not
// voting. If the leader has not advertised a duration, because it is new or runs an older version, this is an election
// timeout.
func (v *voter) grantedLeaseTicks(term uint64) uint64 {
	if v.leaderLease == 0 || v.heartbeatTerm != term {
		return uint64(v.timing.ElectionTicks)
	}
	// Add one because the first tick may follow the message immediately.
	tick := v.timing.Tick
	return uint64((time.Duration(v.leaderLease)+tick-1)/tick) + 1
}

// favorSoleVoter makes a removed replica vote for the group's only voter even if its own log is longer. That voter is
// part of every majority of the current and the previous configuration, so it has all committed entries and the extra
// ones here are uncommitted. The voter may not know that the change is committed, and would then wait for this vote
// forever.
func (v *voter) favorSoleVoter(m *raftpb.Message) {
	if v.state != cluster.ReplicaRemoved || len(v.config.Voters) != 1 || len(v.config.Outgoing) > 0 ||
		v.config.Voters[0].ID != m.GetFrom() || m.GetIndex() < v.config.Index {
		return
	}
	if end, isAhead := v.logAheadOf(m); isAhead {
		m.LogTerm, m.Index = new(end.term), new(end.index)
	}
}
