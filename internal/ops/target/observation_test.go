package target_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestSummaryCounts(t *testing.T) {
	s := targettest.Observe(4, 16, 3).Summarize()
	require.EqualValues(t, 16*101, s.Keys)
	require.EqualValues(t, 16*101*64, s.Bytes)
	var replicas, leaders int
	var keys uint64
	for _, n := range s.Nodes {
		require.Equal(t, "UP", n.State)
		replicas, leaders, keys = replicas+n.Replicas, leaders+n.Leaders, keys+n.Keys
	}
	require.Equal(t, 3*16, replicas)
	require.Equal(t, 16, leaders)
	require.Equal(t, 3*s.Keys, keys)
	require.Zero(t, s.Leaderless+s.Incomplete)
}

func TestReplicaOnDownNodeIsUnhealthy(t *testing.T) {
	o := targettest.Observe(3, 8, 3)
	led := o.Summarize().Nodes[1].Leaders
	targettest.SetDown(o, "n2")
	s := o.Summarize()
	require.Equal(t, "DOWN", s.Nodes[1].State)
	require.Contains(t, s.Nodes[1].Problem, "connection refused")
	require.Equal(t, led, s.Leaderless)
	require.Equal(t, 8, s.Incomplete)
	for _, p := range o.Partitions() {
		require.True(t, p.HasQuorum())
		require.Equal(t, 2, p.HealthyReplicas())
		require.Len(t, p.Replicas, 3, "an unreachable replica is still listed")
	}
	targettest.ElectLeaders(o)
	require.Zero(t, o.Summarize().Leaderless)
}

func TestLeaderWithHighestTermWins(t *testing.T) {
	o := targettest.Observe(3, 1, 3)
	old := o.Partitions()[0].Leader.Name
	for _, n := range o.Nodes {
		if n.Name != old {
			r := targettest.Replica(o, n.Name, 0)
			r.Role, r.Term = cluster.RoleLeader, 9
			r.Progress = []cluster.Progress{{ID: 1, Match: 100}, {ID: 2, Match: 500, Active: true}, {ID: 3, Match: 500, Active: true}}
			require.Equal(t, n.Name, o.Partitions()[0].Leader.Name)
			break
		}
	}
	require.EqualValues(t, 400, o.Summarize().Lag)
}

func TestChangesReportMovedReplicas(t *testing.T) {
	before, after := targettest.Observe(4, 1, 3), targettest.Observe(4, 1, 3)
	require.Empty(t, target.Changes(before, after))

	targettest.SetDown(after, "n4")
	for _, n := range after.Nodes { // move the second replica to n4
		if r := targettest.Replica(after, n.Name, 0); r != nil {
			r.Config.Index = 9
			r.Config.Voters = []cluster.Replica{r.Config.Voters[0], r.Config.Voters[2], {ID: 4, Node: targettest.NodeID(3)}}
		}
	}
	var texts []string
	for _, c := range target.Changes(before, after) {
		texts = append(texts, c.Text)
	}
	was := map[string]bool{}
	for _, c := range before.Partitions()[0].Replicas {
		was[c.Node] = true
	}
	require.False(t, was["n4"], "the ring of this test leaves n4 out")
	require.Len(t, texts, 3)
	require.Equal(t, "node n4 is DOWN, was UP", texts[0])
	require.Equal(t, "Copied partition 0 (101 keys) to n4", texts[1])
	require.Regexp(t, `^Removed partition 0 from n[123]$`, texts[2])
}

func TestDegradedReason(t *testing.T) {
	for name, test := range map[string]struct {
		inject func(o *target.Observation)
		except string
		want   string
	}{
		"nothing": {func(*target.Observation) {}, "", ""},
		"a node": {
			func(o *target.Observation) { targettest.SetDown(o, "n3"); targettest.ElectLeaders(o) }, "",
			"8 partitions are degraded: the replica on n3 is missing because that node is down: dial tcp n3:7000: connect: connection refused",
		},
		"the node to remove": {func(o *target.Observation) { targettest.SetDown(o, "n3"); targettest.ElectLeaders(o) }, "n3", ""},
		"a replica is damaged": {
			func(o *target.Observation) { targettest.Replica(o, "n2", 5).State = cluster.ReplicaQuarantined }, "n3",
			"1 partition is degraded: the replica on n2 is damaged",
		},
		"election in progress": {removeLeader, "", "1 partition is degraded: no leader"},
		"a node fell behind": {func(o *target.Observation) {
			for _, n := range o.Nodes {
				if r := targettest.Replica(o, n.Name, 5); r.Role == cluster.RoleLeader {
					r.LastIndex, r.Progress[0].Match, r.Progress[1].Match = 9000, 9000, 9000
				}
			}
		}, "", " is lagging"},
	} {
		t.Run(name, func(t *testing.T) {
			o := targettest.Observe(3, 8, 3)
			test.inject(o)
			if test.want == "" {
				require.Empty(t, o.DegradedReason(test.except))
				return
			}
			require.Contains(t, o.DegradedReason(test.except), test.want)
		})
	}
	require.Equal(t, 2, targettest.Observe(3, 8, 3).MinOtherReplicas("n1"))
	require.Equal(t, 0, targettest.Observe(3, 8, 1).MinOtherReplicas("n1"))
}

// TestObserveStableRetriesTransientStates checks that a brief unsettled state, such as one caused by a late status
// response, is not reported.
func TestObserveStableRetriesTransientStates(t *testing.T) {
	observations := 0
	observe := func(context.Context) (*target.Observation, error) {
		observations++
		o := targettest.Observe(3, 8, 3)
		o.Settled = observations != 1
		if observations == 2 {
			removeLeader(o)
		}
		return o, nil
	}
	o, err := target.ObserveStable(t.Context(), observe, target.IsTransientlyUnready)
	require.NoError(t, err)
	require.Equal(t, 3, observations)
	require.True(t, o.Settled)

	observations = 0
	o, err = target.ObserveStable(t.Context(), func(ctx context.Context) (*target.Observation, error) {
		o, err := observe(ctx)
		o.Progress.MovesTotal = 5
		return o, err
	}, target.IsTransientlyUnready)
	require.NoError(t, err)
	require.False(t, o.Settled, "a state with a known cause is returned immediately")
	require.Equal(t, 1, observations)
}

// removeLeader puts partition 5 in the middle of an election.
func removeLeader(o *target.Observation) {
	for _, n := range o.Nodes {
		if r := targettest.Replica(o, n.Name, 5); r.Role == cluster.RoleLeader {
			r.Role, r.Progress = cluster.RoleCandidate, nil
		}
	}
}
