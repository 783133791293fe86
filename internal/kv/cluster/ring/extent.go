package ring

import "math/bits"

// Extent tells how many slots a partition has. A partition's first slot never changes, so a router and a leader agree on its slots
// exactly if they agree on its extent.
//
// Each partition has a nominal size: its share of the slots if it is an initial partition, and otherwise the largest power of two that
// divides its first slot. The extents up to MaxHalvings mean that size, halved so many times. They are all that exists before
// formats.Ranges. Any other extent holds the end of the slots, and in its lowest bits the logarithm of the nominal size.
type Extent int

const (
	// MaxHalvings is the number of times that the range of all slots can be halved.
	MaxHalvings = 14

	nominalBits = 4
)

// IsHalving reports whether the extent is the nominal size, or the result of halving it.
func (e Extent) IsHalving() bool { return e <= MaxHalvings }

// ChildExtent returns the extent of a partition that was created by a split.
func ChildExtent(slots Range) Extent { return extentOf(slots, nominalChildSize(slots.First)) }

// Resized returns the extent of a partition whose slots change. e is its extent before.
func (e Extent) Resized(before, after Range) Extent {
	if e.IsHalving() {
		return extentOf(after, before.Len()<<max(e, 0))
	}
	return extentOf(after, 1<<(e&(1<<nominalBits-1)))
}

func nominalChildSize(first int) int { return first & -first }

func extentOf(slots Range, nominal int) Extent {
	for halvings := range Extent(MaxHalvings + 1) {
		if nominal>>halvings == slots.Len() {
			return halvings
		}
	}
	return Extent(slots.End<<nominalBits | min(bits.TrailingZeros(uint(nominal)), MaxHalvings))
}

// rangeOf undoes extentOf.
func (e Extent) rangeOf(first, nominal int) Range {
	if e.IsHalving() {
		return Range{first, first + nominal>>max(e, 0)}
	}
	return Range{first, int(e) >> nominalBits}
}
