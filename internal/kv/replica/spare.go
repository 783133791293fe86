package replica

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// A write needs a majority. Under load the other voters are spare: the host may collect their entries for some
// milliseconds, so that they receive, sync and answer once for several. Those that are needed are the ones that were
// first to confirm the newest entries. So one that is slow or gone is replaced when the others get what was collected.

// busyWrites is from how many writes under way a leader is under load.
const busyWrites = 4

// confirmation says up to which entry a follower has the log.
type confirmation struct{ from, index uint64 }

// confirmations are those of this term, one for each follower: the furthest first, and of equal ones the earliest.
type confirmations []confirmation

func (c *confirmations) note(from, index uint64) {
	all := *c
	if i := slices.IndexFunc(all, func(x confirmation) bool { return x.from == from }); i >= 0 {
		if all[i].index >= index {
			return
		}
		all = slices.Delete(all, i, i+1)
	}
	place := 0
	for place < len(all) && all[place].index >= index {
		place++
	}
	*c = slices.Insert(all, place, confirmation{from, index})
}

// isSpare tells whether a message has entries for a voter that they can be committed without.
func (r *Replica) isSpare(m *raftpb.Message) bool {
	if len(m.GetEntries()) == 0 || !r.leading || !r.isSettled() || !r.isBusy() || r.HandingOver() {
		return false
	}
	ahead := 0
	for _, c := range r.commits.confirmed {
		if c.from == m.GetTo() {
			return ahead >= len(r.config.Voters)/2
		}
		if contains(r.config.Voters, c.from) {
			ahead++
		}
	}
	return false // it is still being looked for where its log ends
}

func (r *Replica) isBusy() bool {
	writes := 0
	for _, p := range r.proposals.pending {
		writes += len(p.calls)
	}
	return writes >= busyWrites
}
