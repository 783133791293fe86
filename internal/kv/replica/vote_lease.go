package replica

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// campaignTransfer is the context with which raft marks a vote request made for a leadership transfer. Granting it
// cannot violate a lease.
const campaignTransfer = "CampaignTransfer"

// mayVote reports whether the replica can handle a vote request without violating its leader's lease.
//
// Raft makes a similar check, but for a full election timeout, so that a slow leader is not replaced needlessly. A
// crashed leader should be replaced sooner, and a candidate campaigns early only after a broken connection. So mayVote
// enforces the shorter lease and marks m to bypass raft's check.
func (r *Replica) mayVote(m *raftpb.Message) bool {
	if string(m.GetContext()) == campaignTransfer {
		return true
	}
	if r.raftRole == raft.StateLeader || r.ticks-r.failover.lastContact < r.failover.leaseTicks || r.clock.Monotonic() < r.noVotesUntil {
		return false
	}
	m.Context = []byte(campaignTransfer)
	return true
}

// grantedLeaseTicks returns for how many ticks the leader of term, which was just heard from, relies on this voter not
// voting. If the leader has not advertised a duration, because it is new or runs an older version, this is an election
// timeout.
func (r *Replica) grantedLeaseTicks(term uint64) uint64 {
	if r.leaderLease == 0 || r.heartbeatTerm != term {
		return uint64(r.timing.ElectionTicks)
	}
	// Add one because the first tick may follow the message immediately.
	tick := r.timing.Tick
	return uint64((time.Duration(r.leaderLease)+tick-1)/tick) + 1
}
