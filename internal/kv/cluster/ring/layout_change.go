package ring

// LayoutChange describes the latest change of a cluster's layout. The zero value means that the cluster still has the layout with
// which it was created.
type LayoutChange struct {
	// Count is the number of changes so far.
	Count int `json:"count"`
	// Layout is the layout after the change.
	Layout Layout `json:"layout,omitempty"`
	// Previous is the layout before the change. It is set only if one of the two has key groups; see From.
	Previous Layout `json:"previous,omitempty"`
	// Revision separates the two layouts in every partition: all revisions before the change are lower, and all later ones higher.
	Revision uint64 `json:"revision"`
}

// NewLayoutChange returns the change with the given number, without its revision.
func NewLayoutChange(count int, from, to Layout) LayoutChange {
	c := LayoutChange{Count: count, Layout: to}
	if from.HasKeyGroups() || to.HasKeyGroups() {
		c.Previous = from
	}
	return c
}

// HasKeyGroups reports whether the layout before or after the change has key groups.
func (c LayoutChange) HasKeyGroups() bool {
	return c.Layout.HasKeyGroups() || c.Previous.HasKeyGroups()
}

// From returns the layout before the change.
func (c LayoutChange) From() Layout {
	switch {
	case c.HasKeyGroups():
		return c.Previous
	case c.Layout == Whole:
		return Spread
	}
	return Whole
}

// Or returns the layout after the change, or initial if there was none.
func (c LayoutChange) Or(initial Layout) Layout {
	if c.Count == 0 {
		return initial
	}
	return c.Layout
}

// Latest returns the later of two changes.
func (c LayoutChange) Latest(other LayoutChange) LayoutChange {
	if other.Count > c.Count {
		return other
	}
	return c
}

// Regrouping is a change of only the key group rules, which leaves most keys of database 0 where they are. The zero value moves none.
type Regrouping struct{ From, To Layout }

// RegroupingOf returns the regrouping from one layout to another, or none if either is Whole.
func RegroupingOf(from, to Layout) Regrouping {
	if from == Whole || to == Whole || from == to {
		return Regrouping{}
	}
	return Regrouping{from, to}
}

// IsZero reports whether there is no regrouping.
func (r Regrouping) IsZero() bool { return r.From == r.To }

// Moves reports whether the regrouping gives a key another stored name. The key may have either one.
func (r Regrouping) Moves(stored []byte) bool {
	return r.From.IsForeign(stored) || r.To.IsForeign(stored)
}

// IsForeign reports whether a stored key belongs to database 0, and has another name in this layout.
func (l Layout) IsForeign(stored []byte) bool {
	database, name := ParseStoredKey(stored)
	if database != 0 {
		return false
	}
	if group := l.Group(name); group != nil {
		return !IsGrouped(stored) || Slot(stored) != slotOfTag(group)
	}
	return IsGrouped(stored) || IsSinglePartition(stored) != l.IsSinglePartition(0)
}

// Convert returns the name that a stored key of any layout has in this one. The result may alias stored.
func (l Layout) Convert(stored []byte) []byte {
	if !l.IsForeign(stored) {
		return stored
	}
	_, name := ParseStoredKey(stored)
	if prefix := l.AppendPrefix(nil, 0, name); prefix != nil {
		return append(prefix, name...)
	}
	return name
}
