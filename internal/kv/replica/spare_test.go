package replica

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// deferredAfter submits writes and returns the voters for which the last entry was deferrable.
func (s *stand) spareAfter(writes int) []uint64 {
	for i := range writes {
		s.spare = nil
		s.submit("SET", strconv.Itoa(i), "v")
		s.sync()
	}
	return s.spare
}

func TestUnderLoadTheSlowerVoterIsSpare(t *testing.T) {
	s := newStand(t)
	s.lead()
	require.Empty(t, s.spareAfter(busyWrites), "it is not known yet where the log of voter 3 ends")
	s.confirm(2)
	s.confirm(3)
	require.Empty(t, s.spareAfter(busyWrites-1), "with little to do the faster one counts each time")
	require.Equal(t, []uint64{3}, s.spareAfter(1))

	s.confirm(3)
	require.Equal(t, []uint64{2}, s.spareAfter(busyWrites), "voter 2 has not answered")
	s.confirm(3)
	s.confirm(2)
	require.Equal(t, []uint64{2}, s.spareAfter(busyWrites), "it has answered later")
}

func TestAMajorityIsNeverSpare(t *testing.T) {
	for voters, want := range map[int][]uint64{2: nil, 4: {4}, 5: {4, 5}} {
		var all []cluster.Replica
		for i := range voters {
			all = append(all, cluster.Replica{ID: uint64(i + 1), Node: cluster.NodeID(rune('a' + i))})
		}
		s := newStandOf(t, all)
		s.elect()
		for _, v := range all[1:] {
			s.confirm(v.ID)
		}
		require.Equal(t, want, s.spareAfter(busyWrites), "%d voters", voters)
	}
}
