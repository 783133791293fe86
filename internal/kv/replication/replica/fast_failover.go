package replica

import (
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
	*member
	voter    *voter
	recovery *tailRecovery

	lostLeader uint64 // leader whose connection has since broken, or 0
	term       uint64 // term in which it broke
	ahead      bool   // the local log is ahead of a candidate's
}

// cancel ends the failover, because a leader has been heard from.
func (f *fastFailover) cancel() { f.lostLeader, f.term, f.ahead = 0, 0, false }

func (f *fastFailover) isActive() bool { return f.lostLeader != 0 && f.term == f.raftTerm }

// onUnreachable starts fast failover if the leader is on node.
func (f *fastFailover) onUnreachable(node cluster.NodeID) {
	if f.raftLeader != 0 && nodeOf(&f.config, f.raftLeader) == node {
		f.lostLeader, f.term = f.raftLeader, f.raftTerm
	}
}

// onVoteRequest campaigns out of turn if a pre-vote request shows that the candidate's log is behind.
func (f *fastFailover) onVoteRequest(m *raftpb.Message) {
	if f.lostLeader == 0 {
		return
	}
	if _, isAhead := f.logAheadOf(m); isAhead {
		f.ahead = true
		f.maybeCampaign()
	}
}

// maybeCampaign campaigns if the lost leader's lease has expired and it is this voter's turn.
func (f *fastFailover) maybeCampaign() {
	waited, expired := f.voter.ticksAfterLease()
	if !f.isActive() || !expired || f.recovery.active.Load() || !contains(f.config.Voters, f.id) {
		return
	}
	turn, turns := f.campaignTurn()
	if waited >= 2*turns*turnTicks || !f.ahead && waited/turnTicks%turns != turn {
		return
	}
	_ = f.rn.Campaign() // on failure, the election timeout retries
}

// isTakingTurns reports whether the voters are in their first round of turns.
func (f *fastFailover) isTakingTurns() bool {
	if !f.isActive() || f.leading {
		return false
	}
	waited, expired := f.voter.ticksAfterLease()
	_, turns := f.campaignTurn()
	return expired && waited < turns*turnTicks
}

// campaignTurn returns this voter's rank among the voters other than the lost leader, and their number.
func (f *fastFailover) campaignTurn() (turn, turns uint64) {
	for _, v := range f.config.Voters {
		if v.ID == f.lostLeader {
			continue
		}
		turns++
		if v.ID < f.id {
			turn++
		}
	}
	return turn, turns
}
