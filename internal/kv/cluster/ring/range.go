package ring

// Range is the half-open range of slots [First, End).
type Range struct{ First, End int }

// AllSlots is the range of all slots.
var AllSlots = Range{0, Slots}

// Has reports whether a slot is in the range.
func (r Range) Has(slot uint16) bool { return int(slot) >= r.First && int(slot) < r.End }

// Len returns the number of slots.
func (r Range) Len() int { return r.End - r.First }

// Overlap returns the number of slots that are in both ranges.
func (r Range) Overlap(other Range) int {
	return max(min(r.End, other.End)-max(r.First, other.First), 0)
}

// Middle returns the first slot of the upper half.
func (r Range) Middle() int { return r.First + (r.Len()+1)/2 }

// CanCut reports whether Cut returns two ranges with slots.
func (r Range) CanCut(at int) bool { return r.First < at && at < r.End }

// Cut divides the range into the slots below a slot, and the others.
func (r Range) Cut(at int) (lower, upper Range) { return Range{r.First, at}, Range{at, r.End} }

// Halves cuts the range in the middle. For a single slot the upper half is empty.
func (r Range) Halves() (lower, upper Range) { return r.Cut(r.Middle()) }

// Owners returns the partition of each slot.
func Owners(ranges []Range) *[Slots]uint16 {
	var owners [Slots]uint16
	for p, r := range ranges {
		for slot := r.First; slot < r.End; slot++ {
			owners[slot] = uint16(p)
		}
	}
	return &owners
}
