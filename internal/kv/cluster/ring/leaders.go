package ring

import "slices"

// Leaders chooses a leader for each partition from the nodes that hold it. It keeps the current leaders (by partition;
// empty for none) except where balance requires a change: no node leads more partitions than the average rounded up,
// and none leads fewer than the average rounded down if it holds enough replicas.
//
// eligible reports whether a node may lead; nil means that all may. A partition without an eligible node gets the empty
// string. The average is taken over the eligible nodes that hold at least one replica.
func Leaders(holders [][]string, current []string, eligible func(node string) bool) []string {
	b := newLeaderBalance(holders, eligible)
	for p := range holders {
		if p < len(current) {
			if n := b.index(current[p]); n >= 0 && slices.Contains(b.holders[p], n) {
				b.lead(p, n)
			}
		}
	}
	for p, nodes := range b.holders {
		if b.leader[p] >= 0 || len(nodes) == 0 {
			continue
		}
		least := nodes[0]
		for _, n := range nodes {
			if len(b.leads[n]) < len(b.leads[least]) {
				least = n
			}
		}
		b.lead(p, least)
	}
	b.rebalance()
	out := make([]string, len(holders))
	for p, n := range b.leader {
		if n >= 0 {
			out[p] = b.nodes[n]
		}
	}
	return out
}

type leaderBalance struct {
	nodes   []string       // sorted
	indexOf map[string]int // index of each node in nodes
	holders [][]int        // by partition: the eligible nodes that hold it
	leader  []int          // by partition; -1 for none
	leads   [][]int        // by node: the partitions it leads
	holds   [][]int        // by node: the partitions it holds

	parent, via, queue []int // scratch space for transferOne
}

func newLeaderBalance(holders [][]string, eligible func(string) bool) *leaderBalance {
	b := &leaderBalance{holders: make([][]int, len(holders)), leader: make([]int, len(holders)), indexOf: map[string]int{}}
	for _, list := range holders {
		for _, node := range list {
			if _, known := b.indexOf[node]; !known && (eligible == nil || eligible(node)) {
				b.indexOf[node] = 0
				b.nodes = append(b.nodes, node)
			}
		}
	}
	slices.Sort(b.nodes)
	for i, node := range b.nodes {
		b.indexOf[node] = i
	}
	b.leads, b.holds = make([][]int, len(b.nodes)), make([][]int, len(b.nodes))
	b.parent, b.via, b.queue = make([]int, len(b.nodes)), make([]int, len(b.nodes)), make([]int, 0, len(b.nodes))
	for p, list := range holders {
		b.leader[p] = -1
		for _, node := range list {
			if n := b.index(node); n >= 0 && !slices.Contains(b.holders[p], n) {
				b.holders[p] = append(b.holders[p], n)
				b.holds[n] = append(b.holds[n], p)
			}
		}
	}
	return b
}

// index returns the index of an eligible node, or -1.
func (b *leaderBalance) index(node string) int {
	if i, ok := b.indexOf[node]; ok {
		return i
	}
	return -1
}

func (b *leaderBalance) lead(p, n int) {
	if old := b.leader[p]; old >= 0 {
		b.leads[old] = without(b.leads[old], p)
	}
	b.leader[p] = n
	b.leads[n] = append(b.leads[n], p)
}

// rebalance transfers leaderships along shortest paths until they are balanced or no path helps.
func (b *leaderBalance) rebalance() {
	if len(b.nodes) == 0 {
		return
	}
	led := 0
	for _, n := range b.leader {
		if n >= 0 {
			led++
		}
	}
	floor, ceil := led/len(b.nodes), (led+len(b.nodes)-1)/len(b.nodes)
	stuck := make([]bool, len(b.nodes))
	for {
		worst, by := -1, 0
		for n := range b.nodes {
			off := max(len(b.leads[n])-ceil, floor-len(b.leads[n]))
			if !stuck[n] && off > by {
				worst, by = n, off
			}
		}
		if worst < 0 {
			return
		}
		over := len(b.leads[worst]) > ceil
		if !b.transferOne(worst, over, floor, ceil) {
			stuck[worst] = true
		}
	}
}

// transferOne moves one leadership away from start if over is set, and otherwise to it. It searches breadth-first for
// the nearest node that can absorb the change, and reports whether it found one.
func (b *leaderBalance) transferOne(start int, over bool, floor, ceil int) bool {
	parent, via := b.parent, b.via
	for n := range parent {
		parent[n] = -1
	}
	parent[start] = start
	queue := append(b.queue[:0], start) // each node is queued at most once
	for i := 0; i < len(queue); i++ {
		n := queue[i]
		if n != start && (over && len(b.leads[n]) < ceil || !over && len(b.leads[n]) > floor) {
			for ; n != start; n = parent[n] {
				if over {
					b.lead(via[n], n)
				} else {
					b.lead(via[n], parent[n])
				}
			}
			return true
		}
		b.neighbors(n, over, func(next, p int) {
			if parent[next] < 0 {
				parent[next], via[next] = n, p
				queue = append(queue, next)
			}
		})
	}
	return false
}

// neighbors calls fn for each node and partition for which the node could take the leadership from n if over is set, or
// otherwise give it to n.
func (b *leaderBalance) neighbors(n int, over bool, fn func(next, partition int)) {
	if over {
		for _, p := range b.leads[n] {
			for _, next := range b.holders[p] {
				fn(next, p)
			}
		}
		return
	}
	for _, p := range b.holds[n] {
		if leader := b.leader[p]; leader >= 0 {
			fn(leader, p)
		}
	}
}

func without(list []int, v int) []int {
	i := slices.Index(list, v)
	return slices.Delete(list, i, i+1)
}
