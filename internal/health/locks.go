package health

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// checkLocks counts the keys that stay locked, for each partition that has to decide their transactions.
func (o Observation) checkLocks() (found []Finding) {
	byDecider := map[uint32][]cluster.StrandedLocks{}
	for _, n := range o.Nodes {
		if n.Status == nil {
			continue
		}
		for _, locks := range n.Status.Stranded {
			byDecider[locks.WaitsFor] = append(byDecider[locks.WaitsFor], locks)
		}
	}
	for _, decider := range slices.Sorted(maps.Keys(byDecider)) {
		var places []string
		for _, locks := range slices.SortedFunc(slices.Values(byDecider[decider]), cluster.StrandedLocks.Compare) {
			keys := units.Plural(locks.Keys, "key")
			if locks.IsWhole {
				keys = "entire databases"
			}
			places = append(places, fmt.Sprintf("%s in partition %d", keys, locks.Partition))
		}
		found = append(found, Problemf(KeysLocked, "transactions that wait for partition %d have locked %s", decider, units.List(places, ", ")))
	}
	return found
}
