package router

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func newLeadership(term, confIndex uint64, node cluster.NodeID) cluster.Leadership {
	return cluster.Leadership{Partition: 0, Term: term, ConfIndex: confIndex, Leader: cluster.Replica{ID: 1, Node: node}}
}

// withVoters returns news with a voter on each of the nodes.
func withVoters(updates cluster.Leadership, nodes ...cluster.NodeID) cluster.Leadership {
	for i, node := range nodes {
		updates.Voters = append(updates.Voters, cluster.Replica{ID: uint64(i + 1), Node: node})
	}
	return updates
}

func zeroClock() int64 { return 0 }

func leaderlessCount(r *Leaders) int {
	n, _ := r.Leaderless()
	return n
}

func TestRoutingAppliesOnlyNewerUpdates(t *testing.T) {
	for name, c := range map[string]struct {
		have, updates cluster.Leadership
		local         bool
		noContact     bool // the local replica has not heard from the known leader
		taken         bool
	}{
		"a later term":           {have: newLeadership(3, 1, "a"), updates: newLeadership(4, 1, "b"), taken: true},
		"an earlier term":        {have: newLeadership(3, 1, "a"), updates: newLeadership(2, 9, "b")},
		"a later configuration":  {have: newLeadership(3, 1, "a"), updates: newLeadership(3, 2, "a"), taken: true},
		"unchanged":              {have: newLeadership(3, 1, "a"), updates: newLeadership(3, 1, "a")},
		"first leader of a term": {have: newLeadership(3, 1, ""), updates: newLeadership(3, 1, "a"), taken: true},
		"the leader resigns":     {have: newLeadership(3, 1, "a"), updates: newLeadership(3, 1, ""), taken: true},
		"an earlier one resigns": {have: newLeadership(3, 1, "a"), updates: newLeadership(2, 1, "")},
		"local replica lost its leader": {
			have: newLeadership(3, 1, "a"), updates: newLeadership(3, 1, ""), local: true, taken: true,
		},
		"local voter lost its leader": {
			have: withVoters(newLeadership(3, 1, "a"), "a", "self"), updates: newLeadership(3, 1, ""), local: true, taken: true,
		},
		"local replica was removed without knowing it": {
			have: withVoters(newLeadership(3, 2, "a"), "a", "b"), updates: newLeadership(3, 1, ""), local: true,
		},
		"local replica of a new partition has no leader yet": {
			have: withVoters(newLeadership(2, 1, "a"), "a", "self"), updates: newLeadership(2, 1, ""), local: true, noContact: true,
		},
		"local replica is in an earlier term": {have: newLeadership(3, 1, "a"), updates: newLeadership(2, 1, ""), local: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newLeaders("self", 1, zeroClock)
			require.Equal(t, 1, leaderlessCount(r))
			require.True(t, r.update(c.have, c.local && !c.noContact))
			require.Equal(t, c.taken, r.update(c.updates, c.local))
			want := c.have.Leader.Node
			if c.taken {
				want = c.updates.Leader.Node
			}
			require.Equal(t, want, r.Leader(0))
			require.Equal(t, want == "", leaderlessCount(r) == 1)
		})
	}
}

func TestOnChangeFiresOnce(t *testing.T) {
	r := newLeaders("self", 2, zeroClock)
	woken := 0
	r.onChange(0, func() { woken++ })
	require.True(t, r.update(newLeadership(1, 1, "a"), false))
	require.True(t, r.update(newLeadership(2, 1, "b"), false))
	require.Equal(t, 1, woken)
}

func TestLeaderAnnouncementWakesEarlyCallers(t *testing.T) {
	r := newLeaders("self", 1, zeroClock)
	require.True(t, r.update(newLeadership(2, 1, "a"), true), "the local replica learns of the leader before it can serve")
	woken := 0
	wait := func() { r.onChange(0, func() { woken++ }) }
	wait()
	require.False(t, r.update(newLeadership(2, 1, "a"), true))
	require.False(t, r.update(newLeadership(1, 1, "b"), false))
	require.Zero(t, woken)
	require.False(t, r.update(newLeadership(2, 1, "a"), false))
	require.Equal(t, 1, woken)
}

func TestUpdateForUnknownPartitionIsIgnored(t *testing.T) {
	require.False(t, newLeaders("self", 1, zeroClock).update(cluster.Leadership{Partition: 7, Term: 1}, false))
}

func TestLeaderlessDuration(t *testing.T) {
	now := time.Duration(0)
	r := newLeaders("self", 2, func() int64 { return int64(now) })
	partition := func(p uint32, term uint64, node cluster.NodeID) cluster.Leadership {
		return cluster.Leadership{Partition: p, Term: term, Leader: cluster.Replica{ID: 1, Node: node}}
	}
	step := func(updates cluster.Leadership, wantMissing int, wantSince time.Duration) {
		t.Helper()
		require.True(t, r.update(updates, true))
		n, since := r.Leaderless()
		require.Equal(t, wantMissing, n)
		require.Equal(t, wantSince, since)
		now += time.Second
	}
	step(partition(0, 1, "a"), 1, math.MaxInt64) // not all leaders have been known yet
	step(partition(0, 1, ""), 2, math.MaxInt64)
	step(partition(0, 2, "a"), 1, math.MaxInt64)
	step(partition(1, 1, "a"), 0, 0)
	step(partition(0, 2, ""), 1, 0)
	step(partition(1, 1, ""), 2, time.Second)
	step(partition(0, 3, "b"), 1, 2*time.Second)
	step(partition(1, 2, "b"), 0, 0)
	step(partition(1, 2, ""), 1, 0)
}

func TestSmallestMajority(t *testing.T) {
	r := newLeaders("self", 2, zeroClock)
	with := func(partition uint32, voters int) {
		updates := newLeadership(uint64(voters), 1, "a")
		updates.Partition, updates.Voters = partition, make([]cluster.Replica, voters)
		require.True(t, r.update(updates, false))
	}
	with(0, 3)
	require.Equal(t, 1, r.SmallestMajority(), "the other partition's voters are unknown")
	with(1, 5)
	require.Equal(t, 2, r.SmallestMajority())
	with(0, 6)
	require.Equal(t, 3, r.SmallestMajority(), "the partition with five voters is now the smallest")
}
