package ring

import "slices"

// Points returns the sorted positions of a member's virtual nodes, or nil if id is not a member. Each virtual node owns
// the arc from the previous virtual node to itself. The caller must not modify the slice.
func (r *Ring) Points(id string) []uint64 {
	i := slices.IndexFunc(r.members, func(m Member) bool { return m.ID == id })
	if i < 0 {
		return nil
	}
	return r.positions[i]
}
