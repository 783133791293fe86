package coordinator_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// TestSurvivorPromotionRequiresProof invalidates each part of the proof in turn.
func TestSurvivorPromotionRequiresProof(t *testing.T) {
	build := func(t *testing.T) coordinator.Input {
		w := newHarness(t, smallSpec())
		w.setSpec(2, makeSlots(3)...)
		w.runUntilConverged(100)
		// Stop n1. The groups with a replica there lose their quorum.
		w.c.Stop("n1")
		w.c.Step()
		in := w.input()
		in.Spec.OnQuorumLoss = coordinator.QuorumLossPromoteSurvivor
		in.Observation["n1"] = coordinator.Probe{Err: errors.New("refused"), At: in.Now, DownSince: in.Now.Add(-time.Hour)}
		return in
	}
	sole := func(in coordinator.Input) (steps []coordinator.Step) {
		for _, s := range coordinator.Plan(in).Steps {
			if s.Sole != nil {
				require.True(t, coordinator.Proven(s.Proof))
				steps = append(steps, s)
			}
		}
		return steps
	}
	forced := sole(build(t))
	require.NotEmpty(t, forced, "precondition: the scenario promotes a survivor")
	survivor := forced[0].MemberSlot
	third := map[string]string{"n0": "n2", "n2": "n0"}[survivor]
	partition := forced[0].Sole.Partition

	replica := func(in *coordinator.Input, slot string) *cluster.ReplicaStatus {
		status := in.Observation[slot].Status
		for i := range status.Replicas {
			if status.Replicas[i].Partition == partition {
				return &status.Replicas[i]
			}
		}
		return nil
	}
	for name, mutate := range map[string]func(in *coordinator.Input){
		"policy is to wait": func(in *coordinator.Input) { in.Spec.OnQuorumLoss = coordinator.QuorumLossWait },
		"no policy":         func(in *coordinator.Input) { in.Spec.OnQuorumLoss = "" },
		"down for too short a time": func(in *coordinator.Input) {
			a := in.Observation["n1"]
			a.DownSince = in.Now.Add(-time.Minute)
			in.Observation["n1"] = a
		},
		"outage start is unknown": func(in *coordinator.Input) {
			in.Observation["n1"] = coordinator.Probe{Err: errors.New("refused"), At: in.Now}
		},
		"never asked": func(in *coordinator.Input) { delete(in.Observation, "n1") },
		"third node is unreachable": func(in *coordinator.Input) {
			in.Observation[third] = coordinator.Probe{Err: errors.New("refused"), At: in.Now, DownSince: in.Now.Add(-time.Hour)}
		},
		"the third node has a later configuration": func(in *coordinator.Input) {
			status := in.Observation[third].Status
			config := replica(in, survivor).Config
			config.Index++
			status.Replicas = append(status.Replicas, cluster.ReplicaStatus{
				Partition: partition, ID: 9, State: cluster.ReplicaRunning, Config: config,
			})
		},
		"survivor's status is stale": func(in *coordinator.Input) {
			a := in.Observation[survivor]
			a.At = in.Now.Add(-time.Hour)
			in.Observation[survivor] = a
		},
		"the survivor is damaged":  func(in *coordinator.Input) { replica(in, survivor).State = cluster.ReplicaQuarantined },
		"the survivor was removed": func(in *coordinator.Input) { replica(in, survivor).State = cluster.ReplicaRemoved },
		"the survivor is a learner": func(in *coordinator.Input) {
			c := &replica(in, survivor).Config
			for i := range c.Voters {
				if c.Voters[i].ID == replica(in, survivor).ID {
					c.Learners = append(c.Learners, c.Voters[i])
					c.Voters[i].ID = 50
				}
			}
		},
		"three voters": func(in *coordinator.Input) {
			c := &replica(in, survivor).Config
			c.Voters = append(c.Voters, cluster.Replica{ID: 50, Node: in.Observation[third].Status.Node})
		},
		"joint configuration": func(in *coordinator.Input) {
			c := &replica(in, survivor).Config
			c.Outgoing = c.Voters
		},
		"an older map": func(in *coordinator.Input) { in.Observation[survivor].Status.Epoch-- },
		"there is a leader": func(in *coordinator.Input) {
			r := replica(in, survivor)
			r.Role, r.Progress = cluster.RoleLeader, []cluster.Progress{{ID: r.ID, Active: true}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			in := build(t)
			mutate(&in)
			for _, s := range sole(in) {
				require.NotEqual(t, partition, s.Sole.Partition, s.Note)
			}
		})
	}
}

func TestSurvivorPromotedImmediatelyAfterVolumeLoss(t *testing.T) {
	spec := smallSpec()
	spec.OnQuorumLoss = coordinator.QuorumLossPromoteSurvivor
	w := newHarness(t, spec)
	w.setSpec(2, makeSlots(2)...)
	w.runUntilConverged(100)
	w.c.Write(100, 1000)
	w.c.Step()
	w.c.LoseVolume("n1")
	w.runUntilConverged(200)
	w.requireConverged()
}

func TestQuorumLossWaitsByDefault(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(2, makeSlots(2)...)
	w.runUntilConverged(100)
	w.c.LoseVolume("n1")
	for range 50 {
		w.pass()
	}
	require.Contains(t, w.last.Blocked, coordinator.Blocked{
		Reason: coordinator.ReasonQuorumLost,
		Message: "a majority of the replicas of partitions 0, 1, 2, 3 are lost or damaged, and cannot be rebuilt: reattach one of the " +
			"volumes, continue from the surviving replicas with 'kvctl recover', restore a backup, or fail over to a standby",
	})
	require.Empty(t, w.c.Lost(), "the surviving replicas are kept")
}

func TestReplayOfAnOldConfigurationIsNoLossOfQuorum(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)
	reason := func(isReplaying bool) coordinator.Reason {
		in := w.input()
		for _, probe := range in.Observation {
			for i := range probe.Status.Replicas {
				r := &probe.Status.Replicas[i]
				r.Role, r.Progress = cluster.RoleFollower, nil
				r.ConfigMayLag = isReplaying
				r.Config.Voters = []cluster.Replica{r.Config.Voters[0], {ID: 8, Node: "removed"}, {ID: 9, Node: "removed too"}}
			}
		}
		blocked := coordinator.Plan(in).Blocked
		require.NotEmpty(t, blocked)
		return blocked[0].Reason
	}
	require.Equal(t, coordinator.ReasonQuorumLost, reason(false))
	require.Equal(t, coordinator.ReasonUnavailable, reason(true))
}
