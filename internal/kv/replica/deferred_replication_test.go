package replica

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// deferredAfter submits writes and returns the voters for which the last entry was deferrable.
func (s *harness) deferredAfter(writes int) []uint64 {
	for i := range writes {
		s.deferred = nil
		s.submit("SET", strconv.Itoa(i), "v")
		s.sync()
	}
	return s.deferred
}

func TestSlowerVoterIsDeferredUnderLoad(t *testing.T) {
	s := newHarness(t)
	s.lead()
	require.Empty(t, s.deferredAfter(busyWrites), "it is not known yet where the log of voter 3 ends")
	s.ack(2)
	s.ack(3)
	require.Empty(t, s.deferredAfter(busyWrites-1), "with little to do the faster one counts each time")
	require.Equal(t, []uint64{3}, s.deferredAfter(1))

	s.ack(3)
	require.Equal(t, []uint64{2}, s.deferredAfter(busyWrites), "voter 2 has not answered")
	s.ack(3)
	s.ack(2)
	require.Equal(t, []uint64{2}, s.deferredAfter(busyWrites), "it has answered later")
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
