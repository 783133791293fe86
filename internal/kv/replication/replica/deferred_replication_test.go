package replica

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// deferredAfter submits writes and returns the voters for which the last entry was deferrable.
func (hs *harness) deferredAfter(writes int) []uint64 {
	for i := range writes {
		hs.deferred = nil
		hs.submit("SET", strconv.Itoa(i), "v")
		hs.sync()
	}
	return hs.deferred
}

func TestSlowerVoterIsDeferredUnderLoad(t *testing.T) {
	s := newHarness(t)
	s.lead()
	require.Empty(t, s.deferredAfter(busyWrites), "the last index of voter 3 is not known yet")
	s.ack(2)
	s.ack(3)
	require.Empty(t, s.deferredAfter(busyWrites-1), "nothing is deferred under light load")
	require.Equal(t, []uint64{3}, s.deferredAfter(1))

	s.ack(3)
	require.Equal(t, []uint64{2}, s.deferredAfter(busyWrites), "voter 2 has not responded")
	s.ack(3)
	s.ack(2)
	require.Equal(t, []uint64{2}, s.deferredAfter(busyWrites), "the slower voter is deferred")
}

func TestMajorityIsNeverDeferred(t *testing.T) {
	for voters, want := range map[int][]uint64{2: nil, 4: {4}, 5: {4, 5}} {
		var all []cluster.Replica
		for i := range voters {
			all = append(all, cluster.Replica{ID: uint64(i + 1), Node: cluster.NodeID(rune('a' + i))})
		}
		s := newHarnessWithVoters(t, all)
		s.elect()
		for _, v := range all[1:] {
			s.ack(v.ID)
		}
		require.Equal(t, want, s.deferredAfter(busyWrites), "%d voters", voters)
	}
}
