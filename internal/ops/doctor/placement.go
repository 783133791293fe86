package doctor

import (
	"maps"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// checkZones reports zones of different sizes, and partitions that would not survive the loss of one zone.
func (ch *checker) checkZones() {
	var zones []string
	for i := range ch.o.Nodes {
		if n := &ch.o.Nodes[i]; !n.Leaving && (n.Up() || n.Zone != "") {
			zones = append(zones, n.EffectiveZone())
		}
	}
	if uneven := coordinator.UnevenZones(zones, ch.o.ReplicationFactor()); uneven != "" {
		ch.add(health.Notef(health.UnevenNodeCounts, "%s", uneven))
	}
	all, majority := ch.concentrated((*target.Node).EffectiveZone)
	if !slices.ContainsFunc(zones, func(zone string) bool { return zone != zones[0] }) {
		if len(zones) > 0 && len(all[zones[0]]) > 0 {
			ch.note(health.QuorumInOneZone, "all nodes are in zone %s, so the cluster would be unavailable if that zone failed", zones[0])
		}
		return
	}
	if ids := slices.Concat(slices.Collect(maps.Values(all))...); len(ids) > 0 {
		ch.note(health.ReplicasInOneZone, "all replicas are in one zone for %s", joinPartitions(ids))
	}
	for _, zone := range slices.Sorted(maps.Keys(majority)) {
		if n := len(majority[zone]); n > len(all[zone]) {
			ch.note(health.QuorumInOneZone, "%s would be unavailable if zone %s failed", units.Plural(n, "partition"), zone)
		}
	}
}

// checkMachines reports partitions that would not survive the loss of one machine. This is only a note, because a small
// Kubernetes cluster leaves no choice. If there is a choice, the operator reports it as a problem.
func (ch *checker) checkMachines() {
	_, majority := ch.concentrated(func(n *target.Node) string { return n.Machine })
	for _, machine := range slices.Sorted(maps.Keys(majority)) {
		ch.add(health.Notef(health.ReplicasColocated, "%s would be unavailable if machine %s failed",
			units.Plural(len(majority[machine]), "partition"), machine).In(health.SharedMachine))
	}
}

// concentrated returns, by failure domain, the partitions with several replicas that have all of them there, and those that have
// no quorum without it.
func (ch *checker) concentrated(domainOf func(*target.Node) string) (all, majority map[string][]uint32) {
	all, majority = map[string][]uint32{}, map[string][]uint32{}
	for _, p := range ch.partitions {
		voters, in := 0, map[string]int{}
		for _, r := range p.Replicas {
			if r.Learner {
				continue
			}
			voters++
			if n := ch.o.Node(r.Node); n != nil && domainOf(n) != "" {
				in[domainOf(n)]++
			}
		}
		for domain, n := range in {
			if n > 1 && n == voters {
				all[domain] = append(all[domain], p.ID)
			}
			if n > 1 && 2*n >= voters {
				majority[domain] = append(majority[domain], p.ID)
			}
		}
	}
	return all, majority
}

func joinPartitions(ids []uint32) string {
	var names []string
	for _, id := range slices.Sorted(slices.Values(ids)) {
		names = append(names, strconv.Itoa(int(id)))
	}
	return namePartitions(names)
}
