package replica

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// turnTicks is the length of each voter's turn to campaign. It spans several ticks because the other voters may have
// heard from the leader slightly later, and refuse to vote until their leases expire too.
const turnTicks = 3

// fastFailover replaces a leader whose connection broke as soon as its lease expires, so that a crashed leader is
// replaced sooner than a slow one. Voters campaign in turns to avoid split votes. A voter that sees a candidate with a
// less up-to-date log campaigns out of turn, since that candidate cannot get its vote. Once a new term starts or all
// turns have passed, the regular election timeout applies.
type fastFailover struct {
	lastContact uint64 // tick of the last message from the leader
	leaseTicks  uint64 // no votes for this long after lastContact
	lostLeader  uint64 // leader whose connection has since broken, or 0
	term        uint64 // term in which it broke
	ahead       bool   // the local log is ahead of a candidate's
}

// onLeaderMessage records a message from the leader of the current or a later term.
func (r *Replica) onLeaderMessage(term uint64) {
	if term >= r.raftTerm {
		r.failover = fastFailover{lastContact: r.ticks, leaseTicks: r.grantedLeaseTicks(term)}
	}
}

// leaderUnreachable starts fast failover if the leader is on node.
func (r *Replica) leaderUnreachable(node cluster.NodeID) {
	if r.raftLeader != 0 && nodeOf(&r.config, r.raftLeader) == node {
		r.failover.lostLeader, r.failover.term = r.raftLeader, r.raftTerm
	}
}

// onVoteRequest campaigns out of turn if a pre-vote request shows that the candidate's log is behind.
func (r *Replica) onVoteRequest(m *raftpb.Message) {
	if r.failover.lostLeader == 0 {
		return
	}
	last := r.log.LastIndex()
	term, err := r.log.Term(last)
	if err == nil && !(position{m.GetLogTerm(), m.GetIndex()}).atLeast(position{term, last}) {
		r.failover.ahead = true
		r.maybeCampaignEarly()
	}
}

// maybeCampaignEarly campaigns if the lost leader's lease has expired and it is this voter's turn.
func (r *Replica) maybeCampaignEarly() {
	s := &r.failover
	leaseTicks := s.leaseTicks + 1
	if s.lostLeader == 0 || s.term != r.raftTerm || r.ticks-s.lastContact < leaseTicks ||
		r.recovery.active.Load() || !contains(r.config.Voters, r.id) {
		return
	}
	waited := r.ticks - s.lastContact - leaseTicks
	turn, turns := r.campaignTurn()
	if waited >= 2*turns*turnTicks || !s.ahead && waited/turnTicks%turns != turn {
		return
	}
	_ = r.rn.Campaign() // on failure, the election timeout retries
}

// tickRaft ticks raft, except while voters take turns: its election timeout could start a second campaign and split the
// vote.
func (r *Replica) tickRaft() {
	if s := &r.failover; s.lostLeader != 0 && s.term == r.raftTerm && !r.leading {
		_, turns := r.campaignTurn()
		if since := r.ticks - s.lastContact; since > s.leaseTicks && since <= s.leaseTicks+turns*turnTicks {
			return
		}
	}
	if r.raftRole == raft.StateLeader && !r.heartbeatsAligned {
		r.heartbeatsAligned = r.ticks%uint64(r.timing.HeartbeatTicks) == 0
		return
	}
	r.rn.Tick()
}

// campaignTurn returns this voter's rank among the voters other than the lost leader, and their number.
func (r *Replica) campaignTurn() (turn, turns uint64) {
	for _, v := range r.config.Voters {
		if v.ID == r.failover.lostLeader {
			continue
		}
		turns++
		if v.ID < r.id {
			turn++
		}
	}
	return turn, turns
}
