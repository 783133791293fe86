package doctor

import (
	"maps"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// checkQuorumLoss reports the partitions that cannot regain a quorum by themselves, and returns whether there are any. Most other
// findings would only be consequences of that.
func (ch *checker) checkQuorumLoss() bool {
	var lost []string
	gone := map[string]bool{}
	for _, p := range ch.partitions {
		voters := slices.DeleteFunc(slices.Clone(p.Replicas), func(r target.Replica) bool { return r.Learner })
		unusable := slices.DeleteFunc(slices.Clone(voters), func(r target.Replica) bool { return !r.Lost && r.QuarantineReason == "" })
		if p.Leader != nil || len(voters) == 0 || len(voters)-len(unusable) > len(voters)/2 || ch.isRecovering(p.ID) {
			continue
		}
		lost = append(lost, strconv.Itoa(int(p.ID)))
		for _, r := range unusable {
			gone[r.Node] = true
		}
	}
	if len(lost) == 0 {
		return false
	}
	ch.problem(health.MajorityGone, "%s unavailable until you act, because a majority of the replicas is lost or damaged, on %s: %s",
		units.Plural(len(lost), "partition"), joinNames(slices.Sorted(maps.Keys(gone))), namePartitions(lost))
	return true
}

// isRecovering reports whether a partition is about to continue from a survivor.
func (ch *checker) isRecovering(partition uint32) bool {
	m := ch.o.Map()
	return m != nil && slices.ContainsFunc(m.Recovery.Pending, func(s cluster.SoleVoter) bool { return s.Partition == partition }) &&
		!slices.ContainsFunc(ch.o.Nodes, func(n target.Node) bool { return !n.Up() && !n.Abandoned })
}
