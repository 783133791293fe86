package replica

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// TransferLeader starts a leadership transfer to a voter.
func (r *Replica) TransferLeader(to uint64) error {
	switch {
	case !r.leading || !r.running():
		return fmt.Errorf("partition %d: %w", r.partition, cluster.ErrNotLeader)
	case !contains(r.config.Voters, to):
		return fmt.Errorf("partition %d: replica %d is not a voter: %w", r.partition, to, cluster.ErrInvalid)
	case to == r.id:
		return nil
	}
	r.rn.TransferLeader(to)
	return nil
}

// IsTransferringLeadership reports whether a leadership transfer is in progress. A transfer is aborted after an
// election timeout.
func (r *Replica) IsTransferringLeadership() bool {
	return r.leading && r.running() && r.rn.BasicStatus().LeadTransferee != 0
}

// TransferToBestVoter starts a leadership transfer to the most up-to-date active voter. It reports whether such a voter
// exists or may exist: a newly elected leader has not heard from its followers yet. After a failed transfer it prefers another voter,
// because one that has the whole log may still be unable to campaign.
func (r *Replica) TransferToBestVoter() bool {
	if !r.leading || !r.running() {
		return false
	}
	best, match := uint64(0), uint64(0)
	for _, p := range r.progress() {
		if p.ID == r.id || !p.Active || !contains(r.config.Voters, p.ID) {
			continue
		}
		if best == 0 || best == r.lastTransferee || p.ID != r.lastTransferee && p.Match >= match {
			best, match = p.ID, p.Match
		}
	}
	if best == 0 {
		return len(r.config.Voters) > 1 && r.ticks-r.electedAt < uint64(r.timing.ElectionTicks)
	}
	r.lastTransferee = best
	r.rn.TransferLeader(best)
	return true
}
