package ring

// LayoutChange describes the latest change of a cluster's layout. The zero value means that the cluster still has the layout with
// which it was created.
type LayoutChange struct {
	// Count is the number of changes so far.
	Count int `json:"count"`
	// Layout is the layout after the change.
	Layout Layout `json:"layout,omitempty"`
	// Revision separates the two layouts in every partition: all revisions before the change are lower, and all later ones higher.
	Revision uint64 `json:"revision"`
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

// Other returns the layout that is not l.
func (l Layout) Other() Layout {
	if l == Whole {
		return Spread
	}
	return Whole
}

// IsForeign reports whether a stored key belongs to database 0 and has the form of the other layout.
func (l Layout) IsForeign(stored []byte) bool {
	return Database(stored) == 0 && IsSinglePartition(stored) != l.IsSinglePartition(0)
}

// Convert returns the name that a stored key of either layout has in this one. The result may alias stored.
func (l Layout) Convert(stored []byte) []byte {
	if !l.IsForeign(stored) {
		return stored
	}
	_, name := ParseStoredKey(stored)
	if l == Spread {
		return name
	}
	return l.AppendStoredKey(nil, 0, name)
}
