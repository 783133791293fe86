package forecast

import (
	"fmt"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Throughput predicts the highest throughput after a change, as a multiple of the present one, if the keys are used evenly and CPU time is
// the limit.
type Throughput struct {
	// OneSlot is for commands whose keys share a slot. ManySlots is for multi-key commands and pipelines with unrelated keys.
	OneSlot   float64 `json:"oneSlot"`
	ManySlots float64 `json:"manySlots"`
	// BetterNodes, unless it is 0, is the next number of nodes that forms separate replica sets.
	BetterNodes int `json:"betterNodes,omitempty"`
	// Summary describes the other fields.
	Summary string `json:"summary"`
}

// measuredNodes is the largest cluster of the scaling benchmark.
const measuredNodes = 9

// shape is what the throughput of a cluster depends on.
type shape struct {
	// sets is the inverse of the largest share of the slots that a node holds: 2 for six nodes with three replicas.
	sets float64
	// surplus is the number of partitions as a multiple of what a new cluster would have.
	surplus     float64
	partitioned bool
}

// capacity returns the throughput as a multiple of one replica set's. The curves are fitted to the scaling benchmark, with which a test
// compares them.
func (s shape) capacity() (oneSlot, manySlots float64) {
	if !s.partitioned {
		return 1, 1
	}
	const sequencerLimit = 10 // see docs/inside/scaling.md
	batching := math.Pow(s.surplus, -0.18)
	return batching * max(math.Pow(s.sets, 0.65), 0.53*s.sets), batching * 0.53 * math.Pow(min(s.sets, sequencerLimit), 0.6)
}

// shapeOf describes a cluster in which holders returns the nodes of a partition.
func (f *Forecast) shapeOf(nodes, partitions int, holders func(Placement) []int) shape {
	slots := make([]int, len(f.Nodes)+1)
	for _, p := range f.Placements {
		for _, i := range holders(p) {
			if i >= 0 {
				slots[i] += p.Slots.Len()
			}
		}
	}
	return shape{
		sets: ring.Slots / float64(max(slices.Max(slots), 1)), partitioned: partitions > 1,
		surplus: max(1, float64(partitions)/float64(coordinator.PartitionsFor(nodes, f.ReplicasAfter))),
	}
}

// addThroughput predicts the effect of other nodes or partitions. The benchmark does not cover changes of the replication factor.
func (f *Forecast) addThroughput() {
	if len(f.Refused) > 0 || f.ReplicasBefore != f.ReplicasAfter || f.NodesBefore == f.NodesAfter && f.PartitionsBefore == f.PartitionsAfter {
		return
	}
	oneBefore, manyBefore := f.shapeOf(f.NodesBefore, f.PartitionsBefore, func(p Placement) []int { return p.Before }).capacity()
	one, many := f.shapeOf(f.NodesAfter, f.PartitionsAfter, func(p Placement) []int { return p.After }).capacity()
	t := &Throughput{OneSlot: math.Round(10*one/oneBefore) / 10, ManySlots: math.Round(10*many/manyBefore) / 10}
	t.Summary = fmt.Sprintf("about %.1f times as much for commands on one key or key group, and %.1f times for pipelines and other "+
		"multi-key commands", t.OneSlot, t.ManySlots)
	if max(f.NodesBefore, f.NodesAfter) > measuredNodes {
		t.Summary += fmt.Sprintf(", extrapolated from %d nodes", measuredNodes)
	}
	if rest := f.NodesAfter % f.ReplicasAfter; rest > 0 && f.NodesAfter != f.NodesBefore {
		t.BetterNodes = f.NodesAfter - rest + f.ReplicasAfter
		t.Summary += fmt.Sprintf("; multiples of %d nodes need the fewest partitions, so consider %d", f.ReplicasAfter, t.BetterNodes)
	}
	f.Throughput = t
}
