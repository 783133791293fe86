package ring

import (
	"math"
	"slices"
)

// transport solves the transportation problem: it returns how much each source sends to each sink, so that all supply meets the equal
// demand at the least cost. It uses successive shortest paths.
func transport(supply, demand []int, cost [][]int64) (flow [][]int) {
	t := transportation{supply: slices.Clone(supply), demand: slices.Clone(demand), cost: cost, flow: make([][]int, len(supply))}
	for i := range t.flow {
		t.flow[i] = make([]int, len(demand))
	}
	for slices.Max(t.demand) > 0 {
		t.augment(t.shortestPaths())
	}
	return t.flow
}

type transportation struct {
	supply, demand []int // what is left
	cost           [][]int64
	flow           [][]int
}

// paths is a tree of shortest paths from the sources that have supply. A path alternates between sending to a sink, and taking back what
// another source sends there.
type paths struct {
	toSink       []int64
	sourceBefore []int // by sink
	sinkBefore   []int // by source; -1 at the start of a path
}

// shortestPaths is the Bellman-Ford algorithm.
func (t *transportation) shortestPaths() paths {
	p := paths{slices.Repeat([]int64{math.MaxInt64}, len(t.demand)), make([]int, len(t.demand)), slices.Repeat([]int{-1}, len(t.supply))}
	toSource := slices.Repeat([]int64{math.MaxInt64}, len(t.supply))
	var queue []int
	for i, left := range t.supply {
		if left > 0 {
			toSource[i], queue = 0, append(queue, i)
		}
	}
	for ; len(queue) > 0; queue = queue[1:] {
		i := queue[0]
		for j, cost := range t.cost[i] {
			if toSource[i]+cost >= p.toSink[j] {
				continue
			}
			p.toSink[j], p.sourceBefore[j] = toSource[i]+cost, i
			for other := range t.flow {
				if back := p.toSink[j] - t.cost[other][j]; t.flow[other][j] > 0 && back < toSource[other] {
					toSource[other], p.sinkBefore[other], queue = back, j, append(queue, other)
				}
			}
		}
	}
	return p
}

// augment sends as much as possible to the nearest sink that has demand.
func (t *transportation) augment(p paths) {
	end := -1
	for j, left := range t.demand {
		if left > 0 && (end < 0 || p.toSink[j] < p.toSink[end]) {
			end = j
		}
	}
	amount, start := t.demand[end], p.sourceBefore[end]
	for ; p.sinkBefore[start] >= 0; start = p.sourceBefore[p.sinkBefore[start]] {
		amount = min(amount, t.flow[start][p.sinkBefore[start]])
	}
	amount = min(amount, t.supply[start])
	t.supply[start], t.demand[end] = t.supply[start]-amount, t.demand[end]-amount
	for j := end; j >= 0; {
		i := p.sourceBefore[j]
		t.flow[i][j] += amount
		if j = p.sinkBefore[i]; j >= 0 {
			t.flow[i][j] -= amount
		}
	}
}
