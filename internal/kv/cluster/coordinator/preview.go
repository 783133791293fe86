package coordinator

import (
	"errors"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Forecast is the predicted outcome of a spec, based on the nodes' current status.
type Forecast struct {
	// Decision is the plan under the final map. Its Blocked field lists what would be rejected; a rejected change moves
	// nothing.
	Decision Decision
	// Partitions lists the resulting partitions in order.
	Partitions []PartitionPlacement
	// SplitFor lists the reasons for any splits.
	SplitFor []string
}

// PartitionPlacement is the current and predicted placement of a partition's replicas.
type PartitionPlacement struct {
	Partition uint32
	Slots     ring.Range
	// New is true if a split would create the partition. Before is then its parent's placement.
	New bool
	// IsMerged is true if the partition would then be merged into the one before it.
	IsMerged      bool
	Before, After []string // node IDs
	Keys, Bytes   uint64   // per replica
	// UndividedKeys is the part of Keys in single-partition databases.
	UndividedKeys uint64
	// EvictedKeys and EvictedBytes estimate the part of those that a cache evicts to make room.
	EvictedKeys, EvictedBytes uint64
}

// Preview predicts the outcome of the input by running Plan repeatedly, assuming that maps and splits take effect
// immediately. Like Plan, it is pure. The amount of data moved and each node's final share are accurate to within one
// replica, but which partitions move can change as leadership changes.
func Preview(in Input) (Forecast, error) {
	if in.Record == nil || in.Record.Map == nil || !in.Record.Initialized {
		return Forecast{}, errors.New("the cluster is not initialized yet: there is nothing to move")
	}
	exist := len(newView(in).groups)
	in.Record = in.Record.Clone()
	in.Spec.MaxConcurrentMoves = ring.Slots // do not limit the splits per pass
	var splitFor []string
	for range 40 {
		in.Observation = simulateMapApplied(in.Observation, in.Record.Map)
		d := Plan(in)
		if d.NextMap == nil {
			f := forecast(in, d, exist)
			f.SplitFor = splitFor
			return f, nil
		}
		for _, why := range d.SplitFor {
			if !slices.Contains(splitFor, why) {
				splitFor = append(splitFor, why)
			}
		}
		in.Record.Map = d.NextMap
	}
	return Forecast{}, errors.New("the plan keeps changing the cluster map: this is a bug")
}

func forecast(in Input, d Decision, exist int) Forecast {
	f := Forecast{Decision: d}
	v := newView(in)
	before, after := v.holders(), v.assignment()
	memory := newMemoryForecast(v, after)
	merged := (&planner{view: v}).predictMerges(memory, after)
	for i, g := range v.groups {
		p := PartitionPlacement{Partition: g.partition, Slots: g.slots, New: i >= exist, Before: before[i], After: after[i], Bytes: g.bytes()}
		p.IsMerged = merged[g]
		for _, r := range g.reports {
			p.Keys, p.UndividedKeys = max(p.Keys, r.Keys), max(p.UndividedKeys, undividedKeys(r.ReplicaStatus, v.m.Databases, g.slots))
		}
		if p.EvictedBytes = memory.evictedBytes(g); p.EvictedBytes > 0 {
			p.EvictedKeys = uint64(float64(p.Keys) * float64(p.EvictedBytes) / float64(p.Bytes))
		}
		f.Partitions = append(f.Partitions, p)
	}
	return f
}

// predictMerges returns the groups that would be merged: each surplus one joins the one before it, until that is full.
func (p *planner) predictMerges(memory *memoryForecast, assignment [][]string) map[*group]bool {
	merged, size := map[*group]bool{}, uint64(0)
	for _, g := range p.inOrder {
		size += g.weight()
		isSurplus := !p.isStandby() && p.keptReason(g) == "" && size <= p.limits.LargePartition/2
		if merged[g] = isSurplus && memory.merge(g, assignment[slices.Index(p.groups, g)], p.mergesMayEvict()); !merged[g] {
			size = g.weight()
		}
	}
	return merged
}

// simulateMapApplied returns the observation as it would be after all responding members applied m and its splits. It
// marks the splits in m as done.
func simulateMapApplied(o Observation, m *cluster.Map) Observation {
	out := make(Observation, len(o))
	for slot, answer := range o {
		if answer.Status != nil && m.Member(answer.Status.Node) != nil {
			status := *answer.Status
			status.ClusterID, status.Epoch, status.Revision = m.ClusterID, m.Epoch, m.Revision
			status.Replicas = slices.Clone(status.Replicas)
			answer.Status = &status
		}
		out[slot] = answer
	}
	for i := range m.Splits {
		if s := &m.Splits[i]; !s.Done {
			before, child := m.SlotMap(), uint32(m.Partitions+i)
			s.Done = true
			for _, answer := range out {
				if answer.Status != nil {
					simulateSplit(answer.Status, m.Databases, s.Parent, child, before.Ranges[s.Parent], before.First(child))
				}
			}
		}
	}
	return out
}

// simulateSplit splits the node's replica of parent, which has the given slots, creating a replica of into.
func simulateSplit(s *cluster.NodeStatus, layout ring.Layout, parent, into uint32, slots ring.Range, at int) {
	of := func(partition uint32) int {
		return slices.IndexFunc(s.Replicas, func(r cluster.ReplicaStatus) bool { return r.Partition == partition })
	}
	i := of(parent)
	if i < 0 || of(into) >= 0 || !slots.CanCut(at) {
		return
	}
	upper, lower := s.Replicas[i], &s.Replicas[i]
	kept, moved := slots.Cut(at)
	share := float64(moved.Len()) / float64(slots.Len())
	if undivided := undividedKeys(lower, layout, slots); undivided > 0 {
		share = (share*float64(lower.Keys-undivided) + float64(undividedKeys(lower, layout, moved))) / float64(lower.Keys)
	}
	part := func(all uint64) uint64 { return uint64(share * float64(all)) }
	for number := range lower.DatabaseKeys {
		if moved.Has(ring.Slot(ring.Anchor(number))) {
			lower.DatabaseKeys[number] = 0
		} else {
			upper.DatabaseKeys[number] = 0
		}
	}
	upper.Partition, upper.Extent, upper.Merge, upper.ShardPercent = into, ring.ChildExtent(moved), 0, 0
	upper.Keys, upper.Bytes, upper.Cold, upper.Evictable = part(upper.Keys), part(upper.Bytes), part(upper.Cold), part(upper.Evictable)
	upper.IndexBytes = part(upper.IndexBytes)
	lower.Evictable, lower.IndexBytes = lower.Evictable-upper.Evictable, lower.IndexBytes-upper.IndexBytes
	lower.Keys, lower.Bytes, lower.Cold = lower.Keys-upper.Keys, lower.Bytes-upper.Bytes, lower.Cold-upper.Cold
	lower.Extent, lower.ShardPercent = lower.Extent.Resized(slots, kept), 0
	s.Replicas = append(s.Replicas, upper)
}

// undividedKeys returns how many keys of a replica are in single-partition databases whose slots are in a range.
func undividedKeys(r *cluster.ReplicaStatus, layout ring.Layout, slots ring.Range) (undivided uint64) {
	keys := r.DatabaseKeys
	keys[0] = r.Keys
	for _, n := range keys[1:] {
		keys[0] -= min(n, keys[0])
	}
	for number, n := range keys {
		if layout.IsSinglePartition(number) && slots.Has(ring.Slot(ring.Anchor(number))) {
			undivided += n
		}
	}
	return min(undivided, r.Keys)
}
