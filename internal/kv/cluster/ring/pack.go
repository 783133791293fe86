package ring

import (
	"cmp"
	"slices"
)

// maxPackingSteps bounds one search for an assignment that fits the weights of the sets.
const maxPackingSteps = 20_000

// pack assigns whole partitions to sets. The partitions of a cluster with the same size fit the weights of the sets, so it first searches
// for such an assignment. Otherwise it settles for a local optimum of the nodes' loads.
func (a *arranger) pack(sets []*replicaSet) (p Placement) {
	k := packing{arranger: a, loads: make([]float64, len(a.share)), room: map[*replicaSet]float64{}}
	for _, partition := range a.in.Partitions {
		byAffinity := slices.SortedStableFunc(slices.Values(sets), func(a, b *replicaSet) int {
			return cmp.Compare(common(b.nodes, partition.Nodes), common(a.nodes, partition.Nodes))
		})
		k.pieces = append(k.pieces, &piece{Arc: partition, size: float64(partition.Slots.Len()) / Slots, choices: byAffinity})
	}
	inOrder := slices.Clone(k.pieces)
	slices.SortStableFunc(k.pieces, func(a, b *piece) int { return cmp.Compare(b.size, a.size) })
	fits := slices.ContainsFunc([]float64{wholeTolerance / 4, wholeTolerance, tolerance}, func(slack float64) bool {
		for _, s := range sets {
			k.room[s] = s.weight * (1 + slack)
		}
		k.steps = maxPackingSteps
		return k.search(k.pieces)
	})
	if !fits {
		k.balance()
	}
	for _, piece := range inOrder {
		p = p.add(piece.Slots, piece.set.nodes)
	}
	return p
}

// piece is a partition that is being packed.
type piece struct {
	Arc
	size    float64       // its part of the slots
	choices []*replicaSet // those with most of its replicas first
	set     *replicaSet
}

// packing is the state of pack.
type packing struct {
	*arranger
	pieces []*piece                // largest first
	room   map[*replicaSet]float64 // for search
	steps  int                     // that search has left
	loads  []float64               // by member, for balance
}

// search assigns pieces to sets that have room for them, by backtracking.
func (k *packing) search(pieces []*piece) bool {
	if len(pieces) == 0 {
		return true
	}
	var tried []float64 // sets with the same room are equivalent
	for _, s := range pieces[0].choices {
		room := k.room[s]
		if room < pieces[0].size || k.steps == 0 || slices.Contains(tried, room) {
			continue
		}
		k.steps, k.room[s], pieces[0].set, tried = k.steps-1, room-pieces[0].size, s, append(tried, room)
		if k.search(pieces[1:]) {
			return true
		}
		k.room[s] = room
	}
	return false
}

// balance starts each piece on the set that has most of its replicas, or else on the emptiest. It then moves single pieces for as long as
// that improves the balance noticeably.
func (k *packing) balance() {
	nowhere := &replicaSet{}
	for _, p := range k.pieces {
		p.set = slices.MaxFunc(p.choices, func(a, b *replicaSet) int {
			return cmp.Or(cmp.Compare(common(a.nodes, p.Nodes), common(b.nodes, p.Nodes)),
				cmp.Compare(k.gain(nowhere, a, p.size), k.gain(nowhere, b, p.size)))
		})
		k.shift(nowhere, p.set, p.size)
	}
	for isImproving := true; isImproving; {
		isImproving = false
		for _, p := range k.pieces {
			to := slices.MaxFunc(p.choices, func(a, b *replicaSet) int { return cmp.Compare(k.gain(p.set, a, p.size), k.gain(p.set, b, p.size)) })
			if k.gain(p.set, to, p.size) > p.size*float64(8*k.rf)/Slots { // more than rounding the shares to slots can give
				k.shift(p.set, to, p.size)
				p.set, isImproving = to, true
			}
		}
	}
}

// gain returns by how much the imbalance falls if a part of the slots moves from one set to another.
func (k *packing) gain(from, to *replicaSet, part float64) (gain float64) {
	for _, m := range from.members {
		if !slices.Contains(to.members, m) {
			gain += part * (2*(k.loads[m]-k.share[m]) - part)
		}
	}
	for _, m := range to.members {
		if !slices.Contains(from.members, m) {
			gain += part * (2*(k.share[m]-k.loads[m]) - part)
		}
	}
	return gain
}

func (k *packing) shift(from, to *replicaSet, part float64) {
	for _, m := range from.members {
		k.loads[m] -= part
	}
	for _, m := range to.members {
		k.loads[m] += part
	}
}
