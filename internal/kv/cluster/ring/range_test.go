package ring

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSplitsDivideSlotRanges(t *testing.T) {
	splits := []Split{{Parent: 1, Done: true}, {Parent: 4, Done: true}, {Parent: 1, Done: true}, {Parent: 0}}
	d := NewSlotMap(4, History{Splits: splits})
	ranges := d.Ranges
	require.Equal(t, []Range{{0, 4096}, {4096, 5120}, {8192, 12288}, {12288, 16384}, {6144, 7168}, {7168, 8192}, {5120, 6144}, {}}, ranges)
	require.Equal(t, []Extent{0, 2, 0, 0, 1, 0, 0, 0}, d.Extents)
	require.EqualValues(t, 0, d.CurrentOwner(7))
	require.EqualValues(t, 6, d.CurrentOwner(6))
	owners := Owners(ranges)
	for slot := range uint16(Slots) {
		require.True(t, ranges[owners[slot]].Has(slot), "slot %d", slot)
	}
}

func TestWithoutSplitsPartitionsAreEven(t *testing.T) {
	for partitions := 1; partitions <= Slots; partitions *= 2 {
		owners := Owners(NewSlotMap(partitions, History{}).Ranges)
		for slot := range uint16(Slots) {
			require.EqualValues(t, Partition(slot, partitions), owners[slot])
		}
	}
}

func TestLaterSplitImpliesEarlierIsDone(t *testing.T) {
	known := []Split{{Parent: 0}, {Parent: 1}, {Parent: 0, Done: true}, {Parent: 3, Done: true}}
	all := []Split{{Parent: 0, Done: true}, {Parent: 1, Done: true}, {Parent: 0, Done: true}, {Parent: 3, Done: true}}
	require.Equal(t, NewSlotMap(2, History{Splits: all}).Ranges, NewSlotMap(2, History{Splits: known}).Ranges)
}

func TestSingleSlotIsNotDivided(t *testing.T) {
	lower, upper := Range{7, 8}.Halves()
	require.Equal(t, Range{7, 8}, lower)
	require.Zero(t, upper.Len())
}
