package vm

// gap remembers a run of empty slots or deleted fields, so that traversals skip it at once. Otherwise a queue, or a table that is emptied
// by its first key, would take quadratic time. The zero value knows of none.
type gap struct{ from, to uint32 }

// fill is called when a position gets a value.
func (g *gap) fill(position int) {
	if uint32(position)-g.from < g.to-g.from {
		g.to = uint32(position)
	}
}

// skip returns the end of the empty run that begins at first, which is at most end, and the number of positions that it has looked at.
func (g *gap) skip(first, end int, isEmpty func(position int) bool) (next, looked int) {
	for next = first; next < end && isEmpty(next); looked++ {
		if uint32(next)-g.from < g.to-g.from {
			next = min(int(g.to), end)
		} else {
			next++
		}
	}
	if next-first > int(g.to-g.from) {
		*g = gap{uint32(first), uint32(next)}
	}
	return next, looked
}
