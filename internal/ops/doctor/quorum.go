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
	ch.problem("reattach an old volume if you still have one, which loses nothing. Otherwise: "+ch.waysOut(),
		"%s unavailable until you act, because a majority of the replicas is lost or damaged, on %s: %s",
		units.Plural(len(lost), "partition"), joinNames(slices.Sorted(maps.Keys(gone))), namePartitions(lost))
	return true
}

// isRecovering reports whether a partition is about to continue from a survivor.
func (ch *checker) isRecovering(partition uint32) bool {
	m := ch.o.Map()
	return m != nil && slices.ContainsFunc(m.Recovery.Pending, func(s cluster.SoleVoter) bool { return s.Partition == partition }) &&
		!slices.ContainsFunc(ch.o.Nodes, func(n target.Node) bool { return !n.Up() && !n.Abandoned })
}

// waysOut lists the ways in which this cluster can continue after it has lost a majority for good.
func (ch *checker) waysOut() string {
	ways := "continue from the surviving replicas: PROGRAM recover"
	if m := ch.o.Map(); m != nil && m.Settings.Backups.Location.URL != "" {
		ways += "; or restore a backup"
	}
	if s := ch.o.Standby(); !s.IsConfirmed() || s.Role == cluster.Primary { // a node that has restarted without a quorum does not know
		ways += "; or fail over, if the cluster has a standby"
	}
	return ways + "; see ringkv's docs/operate/recover.md#a-majority-is-lost-for-good"
}

// abandonedAdvice returns the advice for a node whose volume a recovery has continued without.
func (ch *checker) abandonedAdvice(node string) string {
	if ch.o.Object == "" {
		return ch.commands.Advice(health.VolumeAbandoned)
	}
	return "PROGRAM replacevolume " + node
}
