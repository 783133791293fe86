package replica

import (
	"cmp"
	"fmt"
	"slices"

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

// TransferToBestVoter starts a leadership transfer to the best active voter. It reports whether such a voter exists or may exist: a
// newly elected leader has not heard from its followers yet.
func (r *Replica) TransferToBestVoter() bool {
	if !r.leading || !r.running() {
		return false
	}
	voters := slices.DeleteFunc(r.progress(), func(p cluster.Progress) bool {
		return p.ID == r.id || !p.Active || !contains(r.config.Voters, p.ID)
	})
	if len(voters) == 0 {
		return len(r.config.Voters) > 1 && r.ticks-r.electedAt < uint64(r.timing.ElectionTicks)
	}
	best := slices.MinFunc(voters, func(a, b cluster.Progress) int {
		return cmp.Or(cmp.Compare(r.handicap(a.ID), r.handicap(b.ID)), cmp.Compare(b.Match, a.Match), cmp.Compare(b.ID, a.ID))
	})
	r.lastTransferee = best.ID
	r.rn.TransferLeader(best.ID)
	return true
}

// handicap ranks a voter as the next leader, lowest first. After a failed transfer it prefers another voter unless that one's disk is
// sick, because one that has the whole log may still be unable to campaign.
func (r *Replica) handicap(id uint64) int {
	disk := r.disk(id)
	rank := 2 * int(disk)
	if id == r.lastTransferee && !disk.IsSick() {
		rank = 2*int(cluster.DiskSlow) - 1
	}
	return rank
}
