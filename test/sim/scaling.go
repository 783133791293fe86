package sim

import (
	"math/rand/v2"
	"time"
)

// The faults that change the replica sets.
const (
	scaleUp           = "scale up"
	scaleDown         = "scale down"
	replicationFactor = "replication factor"
)

// scalingMergeDelay replaces the default with Config.Scaling. Most runs would otherwise end their faults before the first merge.
const scalingMergeDelay = 2 * time.Second

// addScalingFaults replaces a quarter of a schedule with changes of the replica sets. They are too rare in other schedules to overlap.
func addScalingFaults(seed uint64, faults []Fault) {
	random := rand.New(rand.NewPCG(seed, 0x5ca1e))
	kinds := []string{scaleUp, scaleUp, scaleDown, scaleDown, replicationFactor}
	for i := range faults {
		if random.IntN(4) == 0 {
			faults[i].Kind = kinds[random.IntN(len(kinds))]
			faults[i].Merge = 0
		}
	}
}

// unconvergedReason returns "" once the newest coordinator has completed every change. Healthy replicas alone would not show a
// split, move or removal that is stuck.
func (w *world) unconvergedReason() string {
	if w.config.Beyond || w.operators[len(w.operators)-1].last.Converged {
		return ""
	}
	return "the coordinator has not converged"
}
