package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// pairHistory is a history of pairLoad, with the final state that it has led to. That state gives the order of each key's writes, so
// the history is strictly serializable if the dependencies between its operations have no cycle. A stale read may take effect
// before it was called, and so has to show a consistent point.
type pairHistory struct {
	*pairLoad
	final     [pairKeys][]int       // the IDs in each key
	positions [pairKeys]map[int]int // by ID, the number of IDs in the key after that write; 0 for the ID 0
	// includes reports whether the outcome of an operation counts. Any other write may still be in the final state.
	includes func(*pairOp) bool
	before   map[*pairOp][]*pairOp // the operations that must precede each one
}

// readHistory returns the history that ends in the state of a cluster, or nil if the run has failed.
func (l *pairLoad) readHistory(s *site, includes func(*pairOp) bool) *pairHistory {
	var final [pairKeys][]int
	for k := range final {
		final[k] = l.readFinal(s, k)
	}
	return l.newHistory(final, includes)
}

func (l *pairLoad) newHistory(final [pairKeys][]int, includes func(*pairOp) bool) *pairHistory {
	h := &pairHistory{pairLoad: l, final: final, includes: includes, before: map[*pairOp][]*pairOp{}}
	for k, ids := range final {
		h.positions[k] = map[int]int{0: 0}
		for i, id := range ids {
			if _, repeated := h.positions[k][id]; repeated || id >= len(l.ops) || !l.ops[id].write || !slices.Contains(l.ops[id].keys, k) {
				l.fail("key %d has the ID %d twice, or although it was not written there", k, id)
			}
			h.positions[k][id] = i + 1
		}
	}
	if l.failure != nil {
		return nil
	}
	return h
}

// has reports whether a write is in the final state.
func (h *pairHistory) has(o *pairOp) bool { return h.positions[o.keys[0]][o.id] > 0 }

func (h *pairHistory) check() {
	var effective []*pairOp
	for _, o := range h.ops[1:] {
		if o.write {
			h.addWrite(o)
		} else if o.outcome == answered && h.includes(o) {
			h.addRead(o)
		} else {
			continue
		}
		if !o.write || h.has(o) {
			effective = append(effective, o)
		}
	}
	h.checkStandbyNeverWentBack()
	h.addRealTime(effective)
	onPath := map[*pairOp]bool{} // false once an operation is known to be in no cycle
	for _, o := range effective {
		if cycle := h.findCycle(o, nil, onPath); cycle != "" {
			h.fail("the history is not strictly serializable; each operation must follow the next one:%s", cycle)
			return
		}
	}
}

func (h *pairHistory) addWrite(o *pairOp) {
	for i, k := range o.keys {
		switch at := h.positions[k][o.id]; {
		case (at > 0) != h.has(o):
			h.fail("only a part of a transaction took effect: %v", o)
		case at > 0 && o.outcome == rejected:
			h.fail("a write that was refused took effect: %v", o)
		case at == 0 && o.outcome == answered && h.includes(o):
			h.fail("an acknowledged write is lost: %v", o)
		case at > 0 && o.outcome == answered && o.results[i] != at:
			h.fail("a write ended up as number %d in key %d: %v", at, k, o)
		case at > 1:
			h.before[o] = append(h.before[o], h.ops[h.final[k][at-2]])
		}
	}
}

func (h *pairHistory) addRead(o *pairOp) {
	for i, k := range o.keys {
		at, known := h.positions[k][o.results[i]]
		if !known {
			h.fail("a read saw a write that is lost: %v", o)
			return
		}
		if at > 0 {
			h.before[o] = append(h.before[o], h.ops[o.results[i]])
		}
		if at < len(h.final[k]) {
			next := h.ops[h.final[k][at]]
			h.before[next] = append(h.before[next], o)
		}
	}
}

// addRealTime orders each operation after those that had returned when it was called. The operations are sorted by their calls, so
// it suffices to keep the returned ones that precede no other returned one.
func (h *pairHistory) addRealTime(ops []*pairOp) {
	returned := slices.DeleteFunc(slices.Clone(ops), func(o *pairOp) bool { return o.outcome != answered || o.stale })
	slices.SortStableFunc(returned, func(a, b *pairOp) int { return cmp.Compare(a.ret, b.ret) })
	var latest []*pairOp
	for _, o := range ops {
		for ; len(returned) > 0 && returned[0].ret < o.call; returned = returned[1:] {
			latest = append(slices.DeleteFunc(latest, func(x *pairOp) bool { return x.ret < returned[0].call }), returned[0])
		}
		if !o.stale {
			h.before[o] = append(h.before[o], latest...)
		}
	}
}

// findCycle describes a cycle among the predecessors of o, or returns "".
func (h *pairHistory) findCycle(o *pairOp, path []*pairOp, onPath map[*pairOp]bool) string {
	if isOnPath, visited := onPath[o]; isOnPath {
		var cycle strings.Builder
		for _, x := range path[slices.Index(path, o):] {
			fmt.Fprintf(&cycle, "\n  %v", x)
		}
		return cycle.String()
	} else if visited {
		return ""
	}
	onPath[o], path = true, append(path, o)
	for _, earlier := range h.before[o] {
		if cycle := h.findCycle(earlier, path, onPath); cycle != "" {
			return cycle
		}
	}
	onPath[o] = false
	return ""
}

// checkStandbyNeverWentBack verifies that no read of a standby has seen less of a key than one that had returned before it began.
func (h *pairHistory) checkStandbyNeverWentBack() {
	var furthest [pairKeys]*pairOp
	seen := func(o *pairOp, k int) int { return h.positions[k][o.results[slices.Index(o.keys, k)]] }
	reads := slices.DeleteFunc(slices.Clone(h.ops), func(o *pairOp) bool { return !o.stale || o.outcome != answered || !h.includes(o) })
	returned := slices.SortedStableFunc(slices.Values(reads), func(a, b *pairOp) int { return cmp.Compare(a.ret, b.ret) })
	for _, o := range reads {
		for ; len(returned) > 0 && returned[0].ret < o.call; returned = returned[1:] {
			for _, k := range returned[0].keys {
				if r, f := returned[0], furthest[k]; f == nil || r.promotions > f.promotions || seen(r, k) > seen(f, k) {
					furthest[k] = r
				}
			}
		}
		for _, k := range o.keys {
			if f := furthest[k]; f != nil && f.promotions == o.promotions && seen(o, k) < seen(f, k) {
				h.fail("the standby went back in key %d:\n  %v\n  %v", k, f, o)
			}
		}
	}
}
