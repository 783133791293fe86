package capacity

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func placeOn(partitions ...uint32) func(string, []uint32) ([]uint32, bool) {
	return func(string, []uint32) ([]uint32, bool) { return partitions, true }
}

// withAbsentPeer returns the ledger of a leader whose follower has been silent for longer than reportTTL, and the time.
func withAbsentPeer() (l *Ledger, now int64) {
	l = New("a", 0)
	l.Update(leading(0, 10*mib), Garbage{})
	l.Receive(0, "id", Report{Name: "b", MemoryLimit: 16 * mib, OwnLimit: 64 * mib, Replicas: []Replica{follower(0, 10*mib)}})
	l.Tick(0)
	l.Tick(reportTTL + 1)
	return l, reportTTL + 1
}

func TestTheLimitOfAnAbsentPeerAppliesToItsCurrentPartitions(t *testing.T) {
	l, now := withAbsentPeer()
	l.Update(leading(0, 40*mib), Garbage{})
	l.Update(leading(1, 24*mib), Garbage{})
	require.Equal(t, Admit, outcome(l, now, 0), "clients may have raised maxmemory since")
	require.True(t, l.RequestTurn(now), "an absent peer does not delay commits")

	l.PlaceAbsent(placeOn(0, 1))
	full := Verdict{Outcome: Refuse, Node: "b", Absent: true, Used: 64 * mib, Limit: 64 * mib}
	require.Equal(t, full, l.Check(now, Demand{}, Urgency{}))
	l.Update(follower(1, 24*mib), Garbage{})
	require.Equal(t, full, l.Check(now, Demand{}, Urgency{}), "a partition without a leader still counts")

	l.PlaceAbsent(placeOn(1))
	require.Equal(t, Admit, outcome(l, now, 0))
	l.PlaceAbsent(placeOn(0, 1))
	l.Receive(now, "id", Report{Name: "b", MemoryLimit: 99 * mib, Replicas: []Replica{follower(0, mib), follower(1, mib)}})
	require.Equal(t, Admit, outcome(l, now, 0), "it has returned with more memory")
}

func TestANodeLearnsOfAbsentPeersFromReports(t *testing.T) {
	l, now := withAbsentPeer()
	started := New("c", 0)
	l.Announce(now, func(encoded []byte) {
		report, ok := Decode(encoded)
		require.True(t, ok)
		started.Receive(now, "a", report)
	})
	started.Update(leading(1, 64*mib), Garbage{})
	started.PlaceAbsent(placeOn(1))
	require.Equal(t, Refuse, outcome(started, now, 1))
	started.PlaceAbsent(func(string, []uint32) ([]uint32, bool) { return []uint32{1}, false })
	require.Equal(t, Admit, outcome(started, now, 1), "it has left the cluster")
}
