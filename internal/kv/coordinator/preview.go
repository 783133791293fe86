package coordinator

import (
	"errors"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// Forecast is what a wish would bring, worked out from what nodes report now.
type Forecast struct {
	// Decision is the plan once the map is as it would be. Its Blocked says what
	// would be refused; nothing moves for a wish that is.
	Decision Decision
	// Partitions are those that there would be, by number.
	Partitions []Placed
	// SplitFor says why some would be split.
	SplitFor []string
}

// Placed is where the copies of a partition are, and where they would be.
type Placed struct {
	Partition uint32
	Slots     ring.Range
	// New: a split would make it. Before is where its parent is.
	New           bool
	Before, After []string // IDs of nodes
	Keys, Bytes   uint64   // of one copy
}

// Preview works out what Plan would do for the input, step after step of the map,
// if every node took each map at once, and partitions were split at once. Like Plan it is pure and changes
// nothing. How much moves and what each node would hold is right to a copy; which partitions it
// is can change with the leaders on the way.
func Preview(in Input) (Forecast, error) {
	if in.Record == nil || in.Record.Map == nil || !in.Record.Initialized {
		return Forecast{}, errors.New("the cluster is not initialized yet: there is nothing to move")
	}
	exist := len(newView(in).groups)
	in.Record = in.Record.Clone()
	in.Spec.MaxConcurrentMoves = ring.Slots // each pass splits all that there are
	var splitFor []string
	for range 20 {
		in.Observation = taken(in.Observation, in.Record.Map)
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
	before, after := v.placement(), v.assignment()
	for i, g := range v.groups {
		p := Placed{Partition: g.partition, Slots: g.slots, New: i >= exist, Before: before[i], After: after[i], Bytes: g.bytes()}
		for _, r := range g.reports {
			p.Keys = max(p.Keys, r.Keys)
		}
		f.Partitions = append(f.Partitions, p)
	}
	return f
}

// taken returns the observation as it would be once all members that answer have
// taken the map and done its splits, which it marks as done.
func taken(o Observation, m *cluster.Map) Observation {
	out := make(Observation, len(o))
	for seat, answer := range o {
		if answer.Status != nil && m.Member(answer.Status.Node) != nil {
			status := *answer.Status
			status.ClusterID, status.Epoch, status.Revision = m.ClusterID, m.Epoch, m.Revision
			status.Replicas = slices.Clone(status.Replicas)
			answer.Status = &status
		}
		out[seat] = answer
	}
	for i := range m.Splits {
		if s := &m.Splits[i]; !s.Done {
			s.Done = true
			for _, answer := range out {
				if answer.Status != nil {
					halve(answer.Status, s.Parent, uint32(m.Partitions+i))
				}
			}
		}
	}
	return out
}

// halve makes a node's replica of a new partition from that of its parent.
func halve(s *cluster.NodeStatus, parent, into uint32) {
	of := func(partition uint32) int {
		return slices.IndexFunc(s.Replicas, func(r cluster.ReplicaStatus) bool { return r.Partition == partition })
	}
	i := of(parent)
	if i < 0 || of(into) >= 0 {
		return
	}
	upper, lower := s.Replicas[i], &s.Replicas[i]
	upper.Partition, upper.Splits = into, 0
	upper.Keys, upper.Bytes = upper.Keys/2, upper.Bytes/2
	lower.Keys, lower.Bytes, lower.Splits = lower.Keys-upper.Keys, lower.Bytes-upper.Bytes, lower.Splits+1
	s.Replicas = append(s.Replicas, upper)
}
