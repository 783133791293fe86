package ring

import "slices"

// DefaultLoadBound is how far a node may exceed its fair share of the replicas: 15%.
const DefaultLoadBound = 0.15

// AssignInput is the input of Assign.
type AssignInput struct {
	// Previous lists, by partition, the nodes that currently hold a replica, leader first. It may list more than
	// ReplicationFactor, such as a replica that is still being added; Assign keeps those that fit best. It may be nil
	// or shorter than Partitions. Replicas on nodes that are not members must be recreated.
	Previous [][]string
	Members  []Member
	// VirtualNodes is the number of virtual nodes of a member with weight 1.
	VirtualNodes int
	// Partitions is the number of partitions, a power of two from 1 to Slots. Each has an equal range of slots.
	Partitions int
	// Ranges, if set, overrides Partitions with the slot range of each partition. Load is measured in replicas
	// regardless of their size, because a partition that outgrows the others is split.
	Ranges []Range
	// ReplicationFactor is the desired number of replicas per partition. With fewer members, every member holds one.
	ReplicationFactor int
	// LoadBound is the fraction by which a node may exceed its share; 0 means DefaultLoadBound.
	LoadBound float64
}

func (in *AssignInput) ranges() []Range {
	if in.Ranges != nil {
		return in.Ranges
	}
	out := make([]Range, in.Partitions)
	for p := range out {
		out[p] = Range{p * Slots / in.Partitions, (p + 1) * Slots / in.Partitions}
	}
	return out
}

// Assignment lists the nodes of each partition, with the preferred leader first.
type Assignment [][]string

// Assign places ReplicationFactor replicas of every partition. It is deterministic and does not depend on the order of
// Members. With no members, it returns an empty list for each partition.
//
// It keeps the replicas in Previous as far as the zone and load constraints allow, and moves as few as possible to
// satisfy both.
func Assign(in AssignInput) Assignment {
	out := make(Assignment, len(in.ranges()))
	r := New(in.Members, in.VirtualNodes)
	if len(r.members) == 0 || in.ReplicationFactor < 1 {
		return out
	}
	pl := newPlacer(r, in)
	for p := range out {
		pl.shrink(p)
	}
	for p := range out {
		pl.fill(p)
	}
	pl.rebalance()
	for p := range out {
		out[p] = r.names(pl.ordered(p))
	}
	leaders := Leaders(out, firsts(in.Previous, len(out)), nil)
	for p, leader := range leaders {
		toFront(out[p], leader)
	}
	return out
}

// Moves returns the number of replicas that must be created to get from previous to next.
func Moves(previous, next [][]string) int {
	moves := 0
	for p := range next {
		for _, node := range next[p] {
			if p >= len(previous) || !slices.Contains(previous[p], node) {
				moves++
			}
		}
	}
	return moves
}

func firsts(lists [][]string, n int) []string {
	out := make([]string, n)
	for p := range min(n, len(lists)) {
		if len(lists[p]) > 0 {
			out[p] = lists[p][0]
		}
	}
	return out
}

func toFront(list []string, name string) {
	for i, s := range list {
		if s == name {
			copy(list[1:i+1], list[:i])
			list[0] = name
			return
		}
	}
}
