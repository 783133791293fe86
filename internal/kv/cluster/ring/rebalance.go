package ring

import "slices"

// rebalance moves replicas until no member is above its bound or below the floor of its share, as far as the zone
// constraints allow. Each round takes the most imbalanced member and shifts one replica along the chain of members that
// creates the fewest new replicas. This is the successive shortest path algorithm for minimum-cost flow, using a 0-1
// breadth-first search.
func (pl *placer) rebalance() {
	stuck := make([]bool, len(pl.held))
	for {
		worst, by, over := -1, 0, false
		for m := range pl.held {
			if stuck[m] {
				continue
			}
			if off := pl.load(m) - pl.bound[m]; off > by {
				worst, by, over = m, off, true
			}
			if off := pl.floor[m] - pl.load(m); off > by {
				worst, by, over = m, off, false
			}
		}
		if worst < 0 {
			return
		}
		if chain := pl.findChain(worst, over); chain == nil || !pl.applyChain(chain) {
			stuck[worst] = true
		}
	}
}

// hop moves a replica of a partition from one member to another.
type hop struct{ partition, from, to int }

// applyChain applies all hops of a chain or none, and reports which. A chain that uses a partition twice can invalidate
// its own later hop.
func (pl *placer) applyChain(chain []hop) bool {
	for i, h := range chain {
		if !pl.has[h.partition*len(pl.held)+h.from] || !pl.allowed(h) {
			for _, done := range slices.Backward(chain[:i]) {
				pl.remove(done.partition, done.to)
				pl.add(done.partition, done.from)
			}
			return false
		}
		pl.remove(h.partition, h.from)
		pl.add(h.partition, h.to)
	}
	return true
}

// allowed reports whether a hop's target has no replica of the partition yet, and the hop preserves the zone spread.
func (pl *placer) allowed(h hop) bool {
	if pl.has[h.partition*len(pl.held)+h.to] {
		return false
	}
	from, to := pl.ring.zone[h.from], pl.ring.zone[h.to]
	return from == to || pl.zoneCount(h.partition, from) > pl.low[from] && pl.zoneCount(h.partition, to) < pl.high[to]
}

// cost returns 1 for a hop that moves an existing replica to a member that did not have one. Redirecting a replica that
// must be created anyway costs nothing.
func (pl *placer) cost(h hop) int {
	n := len(pl.held)
	if pl.had[h.partition*n+h.from] && !pl.had[h.partition*n+h.to] {
		return 1
	}
	return 0
}

// findChain finds the cheapest chain of hops that moves a replica away from start if out is set, and otherwise to it.
// The hops are in an order in which they can be applied. The chain ends at a member that can absorb the change.
func (pl *placer) findChain(start int, out bool) []hop {
	if out {
		if h := pl.directHop(start); h != nil {
			return []hop{*h}
		}
	}
	return pl.search(start, out)
}

// directHop is a fast path that finds the same single hop as search, to a member with the least surplus. It matters
// when a cluster grows tenfold and thousands of replicas move this way. It returns nil if there is no such hop, or if a
// zero-cost path might exist.
func (pl *placer) directHop(start int) *hop {
	least := -1
	for m := range pl.held {
		ends := m != start && pl.canEndChain(m, true)
		if pl.added[m] > 0 && (m == start || pl.removed[m] > 0) || pl.removed[m] > 0 && ends {
			return nil
		}
		if ends && (least < 0 || pl.surplus(m) < pl.surplus(least)) {
			least = m
		}
	}
	if least < 0 {
		return nil
	}
	for _, p := range pl.held[start] {
		for m := least; m < len(pl.held); m++ {
			if m != start && pl.canEndChain(m, true) && pl.surplus(m) == pl.surplus(least) && pl.allowed(hop{p, start, m}) {
				return pl.closest(start, m)
			}
		}
	}
	return nil
}

// closest returns the allowed hop between two members whose partition most prefers the target.
func (pl *placer) closest(from, to int) (best *hop) {
	for _, p := range pl.held[from] {
		if h := (hop{p, from, to}); pl.allowed(h) && (best == nil || pl.closer(h, *best)) {
			best = &h
		}
	}
	return best
}

// search implements findChain for the general case.
func (pl *placer) search(start int, out bool) []hop {
	s := newFrontier(len(pl.held), start)
	end := -1
	for m := s.next(); m >= 0; m = s.next() {
		if end >= 0 && s.distance[m] >= s.distance[end] {
			break
		}
		pl.hops(m, out, func(h hop) {
			next := h.to
			if !out {
				next = h.from
			}
			if !s.relax(m, next, h, pl.cost(h), pl.closer) {
				return
			}
			if pl.canEndChain(next, out) && next != start && (end < 0 || s.distance[next] < s.distance[end] ||
				s.distance[next] == s.distance[end] && pl.betterEnd(next, end, out)) {
				end = next
			}
		})
	}
	if end < 0 {
		return nil
	}
	var chain []hop
	for m := end; m != start; m = s.parent[m] {
		chain = append(chain, s.via[m]) // start at the end, so that each receiver frees capacity first
	}
	return chain
}

func (pl *placer) canEndChain(m int, out bool) bool {
	if out {
		return pl.load(m) < pl.ceil[m]
	}
	return pl.load(m) > pl.floor[m]
}

func (pl *placer) betterEnd(a, b int, out bool) bool {
	if out {
		return pl.surplus(a) < pl.surplus(b)
	}
	return pl.surplus(a) > pl.surplus(b)
}

// closer reports whether a's partition prefers a's target more than b's partition prefers b's target.
func (pl *placer) closer(a, b hop) bool {
	return pl.distance(a.partition, a.to) < pl.distance(b.partition, b.to)
}

// hops calls fn for every allowed hop from m if out is set, and otherwise to m.
func (pl *placer) hops(m int, out bool, fn func(hop)) {
	if out {
		for _, p := range pl.held[m] {
			for to := range pl.held {
				if h := (hop{p, m, to}); pl.allowed(h) {
					fn(h)
				}
			}
		}
		return
	}
	n := len(pl.held)
	for p := range pl.partitions {
		if pl.has[p*n+m] {
			continue
		}
		for _, from := range pl.current[p] {
			if h := (hop{p, from, m}); pl.allowed(h) {
				fn(h)
			}
		}
	}
}

// frontier is the state of a breadth-first search over members with edge costs 0 and 1.
type frontier struct {
	distance []int
	parent   []int
	via      []hop
	done     []bool
	near     []int // members reached at the current distance
	far      []int // members reached at the next distance
}

const unreached = int(^uint(0) >> 1)

func newFrontier(n, start int) *frontier {
	s := &frontier{distance: make([]int, n), parent: make([]int, n), via: make([]hop, n), done: make([]bool, n)}
	for i := range s.distance {
		s.distance[i] = unreached
	}
	s.distance[start] = 0
	s.near = []int{start}
	return s
}

// next returns the nearest unvisited member and marks it visited, or returns -1.
func (f *frontier) next() int {
	for {
		if len(f.near) == 0 {
			if len(f.far) == 0 {
				return -1
			}
			f.near, f.far = f.far, nil
		}
		m := f.near[0]
		f.near = f.near[1:]
		if !f.done[m] {
			f.done[m] = true
			return m
		}
	}
}

// relax records that next is reachable from m through h. It returns false if an equally good or better path is already
// known.
func (f *frontier) relax(m, next int, h hop, cost int, closer func(a, b hop) bool) bool {
	if f.done[next] {
		return false
	}
	distance := f.distance[m] + cost
	if distance > f.distance[next] {
		return false
	}
	if distance == f.distance[next] && (f.parent[next] != m || !closer(h, f.via[next])) {
		return false
	}
	if distance < f.distance[next] {
		if cost == 0 {
			f.near = append(f.near, next)
		} else {
			f.far = append(f.far, next)
		}
	}
	f.distance[next], f.parent[next], f.via[next] = distance, m, h
	return true
}
