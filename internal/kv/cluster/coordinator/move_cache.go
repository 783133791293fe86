package coordinator

import (
	"cmp"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// A full cache makes room for a new replica by evicting keys. The node may be about to give other replicas away, so a move that
// would evict keys waits for all moves that would not. The others then run one at a time, starting with the one that evicts least.

// pressure returns 0 if the replica fits into a node, and infinity if the node lacks the capacity for it. Otherwise the node would evict
// keys, and the result is its data as a multiple of its memory limit. n may be nil.
func (mv *move) pressure(n *node) float64 {
	if n == nil || capacityProblem(n.status, mv.bytes(), mv.retained(n)) != "" {
		return math.Inf(1)
	}
	s := n.status
	needed := s.MemoryUsed + mv.p.incoming[s.Node] + mv.bytes() + mv.indexBytes()
	if s.MemoryLimit == 0 || s.HasTiering() || s.MemoryEvictable+mv.evictable(n) == 0 || needed <= s.MemoryLimit/10*9 {
		return 0
	}
	return float64(needed) / float64(s.MemoryLimit)
}

func (mv *move) targetPressure() float64 { return mv.pressure(mv.p.nodes[mv.target()]) }

// evicts reports whether the next replica of the move fits only after eviction.
func (mv *move) evicts() bool {
	pressure := mv.targetPressure()
	return pressure > 0 && !math.IsInf(pressure, 1)
}

// incomingBytes returns what each node has yet to receive for the moves that have started.
func (p *planner) incomingBytes() map[cluster.NodeID]uint64 {
	incoming := map[cluster.NodeID]uint64{}
	for _, mv := range p.moves {
		if mv == nil {
			continue
		}
		for _, r := range mv.reports {
			if id := r.node.status.Node; mv.started && slices.Contains(mv.missing, id) {
				incoming[id] += mv.bytes() - min(r.Bytes, mv.bytes())
			}
		}
	}
	return incoming
}

// nextEvictingMove returns the waiting move that may evict keys once no other is active, or nil.
func (p *planner) nextEvictingMove(waiting []*move) *move {
	possible := slices.DeleteFunc(slices.Clone(waiting), func(mv *move) bool {
		return mv.delayReason() != "" || math.IsInf(mv.targetPressure(), 1)
	})
	if len(possible) == 0 || slices.ContainsFunc(possible, func(mv *move) bool { return !mv.evicts() || p.isShrinking(mv.target()) }) {
		return nil
	}
	return slices.MinFunc(possible, func(a, b *move) int { return cmp.Compare(a.targetPressure(), b.targetPressure()) })
}

// isShrinking reports whether a node has a replica that it is about to delete.
func (p *planner) isShrinking(id cluster.NodeID) bool {
	return slices.ContainsFunc(p.moves, func(mv *move) bool {
		if mv == nil || mv.replicaOn(p.nodes[id]) == nil || slices.Contains(mv.want, id) {
			return false
		}
		isReplaced := len(mv.missing) == 0 && !mv.awaitsSplit() || onNode(mv.config.Voters, id) == nil
		return isReplaced && !slices.ContainsFunc(mv.config.Voters, func(r cluster.Replica) bool { return mv.p.nodes[r.Node] == nil })
	})
}
