package doctor

import (
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// checkStandby reports why the replication to a standby is not in its steady state.
func (ch *checker) checkStandby() {
	switch s := ch.o.Standby(); {
	case s == nil || s.Reason == "":
	case s.Reason.IsTransient():
		ch.note("", "standby replication: %s", s.Message)
	case s.Reason == cluster.StandbySuperseded:
		ch.add(health.Problemf(health.Superseded, "standby replication: %s: %s", s.Reason, s.Message))
	default:
		ch.addFrom(health.Standbys, string(s.Reason), "standby replication: %s: %s", s.Reason, s.Message)
	}
}

// checkConditionalWrites reports a bucket that cannot decide between two promotions.
func (ch *checker) checkConditionalWrites() {
	s := ch.o.Standby()
	if s != nil && s.LacksConditionalWrites {
		ch.note(health.PromotionsMayRace,
			"the primary's backup location ignores conditional writes, so two standbys could be promoted at the same moment")
	}
}

// checkStandbyBalance reports a standby whose nodes cannot share the primary's partitions evenly.
func (ch *checker) checkStandbyBalance() {
	if s := ch.o.Standby(); s == nil || s.Writable || !ch.o.Settled {
		return
	}
	slots, all := map[string]int{"": 0}, 0
	for _, p := range ch.partitions {
		for _, r := range p.Replicas {
			slots[r.Node], all = slots[r.Node]+p.Slots.Len(), all+p.Slots.Len()
		}
	}
	if most, even := slices.Max(slices.Collect(maps.Values(slots))), all/len(ch.o.Nodes); most > even+even/5 {
		ch.note(health.StandbyUneven,
			"a node holds %d%% of the slots where %d%% would be even, because a standby has the partitions of its primary",
			100*most/ring.Slots, 100*even/ring.Slots)
	}
}
