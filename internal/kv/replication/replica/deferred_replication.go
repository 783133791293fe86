package replica

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// A write needs only a majority. Under load, the host may delay entries to the remaining voters by a few milliseconds,
// so that they receive, sync and acknowledge several at once. The majority consists of the voters that acknowledged the
// latest entries first, so a slow or failed one is replaced as soon as the others receive the delayed entries.

// busyWrites is the number of in-flight writes at which a leader counts as under load.
const busyWrites = 4

// followerAck is the highest index that a follower has acknowledged.
type followerAck struct{ from, index uint64 }

// followerAcks has one element per follower for the current term, ordered by descending index and then by arrival.
type followerAcks []followerAck

func (a *followerAcks) record(from, index uint64) {
	all := *a
	if i := slices.IndexFunc(all, func(x followerAck) bool { return x.from == from }); i >= 0 {
		if all[i].index >= index {
			return
		}
		all = slices.Delete(all, i, i+1)
	}
	pos := 0
	for pos < len(all) && all[pos].index >= index {
		pos++
	}
	*a = slices.Insert(all, pos, followerAck{from, index})
}

// isDeferrable reports whether m carries entries to a voter that is not needed to commit them.
func (r *Replica) isDeferrable(m *raftpb.Message) bool {
	if len(m.GetEntries()) == 0 || !r.leading || !r.hasStableConfig() || !r.proposals.isBusy() || r.IsTransferringLeadership() {
		return false
	}
	ahead := 0
	for _, c := range r.commits.acks {
		if c.from == m.GetTo() {
			return ahead >= len(r.config.Voters)/2
		}
		if contains(r.config.Voters, c.from) {
			ahead++
		}
	}
	return false // the follower is still being probed
}

func (ps *proposals) isBusy() bool {
	writes := 0
	for _, p := range ps.pending {
		writes += len(p.calls)
	}
	return writes >= busyWrites
}
