package coordinator_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// removalScenario is a state in which the coordinator would remove something.
type removalScenario struct {
	name string
	// build returns the input, and the partition and member slot affected by the removal.
	build func(t *testing.T) (in coordinator.Input, partition uint32, slot string)
	// removes reports whether the decision removes something from the member slot, or from any slot if the name is
	// empty.
	removes func(in coordinator.Input, d coordinator.Decision, slot string) bool
}

var removalScenarios = []removalScenario{
	{
		name: "member slot is removable",
		build: func(t *testing.T) (coordinator.Input, uint32, string) {
			w := scaledIn(t)
			for range 200 {
				in := w.input()
				if d := coordinator.Plan(in); len(d.Removable) == 2 {
					return in, 0, d.Removable[0].MemberSlot
				}
				w.passKeepingSlots()
			}
			require.FailNow(t, "no member slot became removable")
			return coordinator.Input{}, 0, ""
		},
		removes: func(_ coordinator.Input, d coordinator.Decision, slot string) bool {
			return slices.ContainsFunc(d.Removable, func(r coordinator.Removal) bool { return slot == "" || r.MemberSlot == slot })
		},
	},
	{
		name: "member is removed from the map",
		build: func(t *testing.T) (coordinator.Input, uint32, string) {
			w := scaledIn(t)
			for range 200 {
				in := w.input()
				if d := coordinator.Plan(in); d.NextMap != nil && len(d.NextMap.Members) < len(in.Record.Map.Members) {
					for _, m := range in.Record.Map.Members {
						if d.NextMap.Member(m.ID) == nil {
							return in, 0, m.Name
						}
					}
				}
				w.passKeepingSlots()
			}
			require.FailNow(t, "no member was removed")
			return coordinator.Input{}, 0, ""
		},
		removes: func(in coordinator.Input, d coordinator.Decision, slot string) bool {
			return d.NextMap != nil && slices.ContainsFunc(in.Record.Map.Members, func(m cluster.Member) bool {
				return (slot == "" || m.Name == slot) && d.NextMap.Member(m.ID) == nil
			})
		},
	},
	{
		name: "former replica is deleted",
		build: func(t *testing.T) (coordinator.Input, uint32, string) {
			w := scaledIn(t)
			for range 200 {
				in := w.input()
				for _, s := range coordinator.Plan(in).Steps {
					if s.Remove != nil {
						return in, s.Remove.Partition, s.MemberSlot
					}
				}
				w.passKeepingSlots()
			}
			require.FailNow(t, "no former replica was deleted")
			return coordinator.Input{}, 0, ""
		},
		removes: func(_ coordinator.Input, d coordinator.Decision, slot string) bool {
			return slices.ContainsFunc(d.Steps, func(s coordinator.Step) bool { return s.Remove != nil && (slot == "" || s.MemberSlot == slot) })
		},
	},
}

// scaledIn returns a cluster that is scaling from six nodes to four. Four is one more than the replication factor, so
// that no other check masks the effect of an unresponsive node.
func scaledIn(t *testing.T) *harness {
	spec := smallSpec()
	spec.MaxConcurrentMoves = 1
	w := newHarness(t, spec)
	w.setSpec(3, makeSlots(6)...)
	w.runUntilConverged(500)
	w.setSpec(3, makeSlots(4)...)
	return w
}

// input returns the Input that a pass would use now.
func (h *harness) input() coordinator.Input {
	record, err := h.store.Load(h.t.Context())
	require.NoError(h.t, err)
	in := coordinator.Input{Spec: h.spec, Record: record, Now: h.c.Now(), Observation: coordinator.Observation{}}
	for _, slot := range h.spec.MemberSlots {
		a := coordinator.Probe{At: in.Now, UpSince: in.Now.Add(-time.Minute)}
		a.Status, a.Err = h.c.Dial(slot).Status(h.t.Context())
		in.Observation[slot.Name] = a
	}
	return in
}

// passKeepingSlots runs a pass without deleting removable member slots.
func (h *harness) passKeepingSlots() {
	_, err := h.co.Tick(h.t.Context())
	require.NoError(h.t, err)
	h.c.Step()
}

// TestUnreliableEvidenceRemovesNothing makes the evidence in each scenario missing, partial, stale or contradictory,
// and checks that the removal does not happen.
func TestUnreliableEvidenceRemovesNothing(t *testing.T) {
	for _, scenario := range removalScenarios {
		t.Run(scenario.name, func(t *testing.T) {
			in, _, slot := scenario.build(t)
			require.True(t, scenario.removes(in, coordinator.Plan(in), slot), "precondition: the scenario removes something")
			for name, mutate := range probeMutations {
				t.Run("node status: "+name, func(t *testing.T) {
					in, _, slot := scenario.build(t)
					a := in.Observation[slot]
					mutate(&in, &a)
					if a != (coordinator.Probe{}) {
						in.Observation[slot] = a
					} else {
						delete(in.Observation, slot)
					}
					require.False(t, scenario.removes(in, coordinator.Plan(in), slot))
				})
			}
			for name, mutate := range partitionMutations {
				t.Run("partition status: "+name, func(t *testing.T) {
					in, partition, slot := scenario.build(t)
					mutate(t, &in, partition, slot)
					d := coordinator.Plan(in)
					require.False(t, scenario.removes(in, d, ""), "%v", d.Notes)
				})
			}
			for name, mutate := range membershipMutations {
				t.Run("replica status: "+name, func(t *testing.T) {
					in, partition, slot := scenario.build(t)
					mutate(t, &in, partition, slot)
					require.False(t, scenario.removes(in, coordinator.Plan(in), slot))
				})
			}
			for name, mutate := range recordMutations {
				t.Run("record: "+name, func(t *testing.T) {
					in, _, _ := scenario.build(t)
					mutate(&in)
					require.False(t, scenario.removes(in, coordinator.Plan(in), ""))
				})
			}
		})
	}
}

// probeMutations invalidate the probe of the node affected by the removal.
var probeMutations = map[string]func(in *coordinator.Input, a *coordinator.Probe){
	"not asked":                func(_ *coordinator.Input, a *coordinator.Probe) { *a = coordinator.Probe{} },
	"error":                    func(_ *coordinator.Input, a *coordinator.Probe) { a.Err = errors.New("timeout") },
	"no status":                func(_ *coordinator.Input, a *coordinator.Probe) { a.Status = nil },
	"too old":                  func(in *coordinator.Input, a *coordinator.Probe) { a.At = in.Now.Add(-time.Minute) },
	"no probe time":            func(_ *coordinator.Input, a *coordinator.Probe) { a.At = time.Time{} },
	"from the future":          func(in *coordinator.Input, a *coordinator.Probe) { a.At = in.Now.Add(time.Hour) },
	"no node ID":               func(_ *coordinator.Input, a *coordinator.Probe) { a.Status.Node = "" },
	"another name":             func(_ *coordinator.Input, a *coordinator.Probe) { a.Status.Name = "n0" },
	"another cluster":          func(_ *coordinator.Input, a *coordinator.Probe) { a.Status.ClusterID = "other" },
	"map without a cluster ID": func(_ *coordinator.Input, a *coordinator.Probe) { a.Status.ClusterID = "" },
	"an older epoch":           func(_ *coordinator.Input, a *coordinator.Probe) { a.Status.Epoch-- },
	"a newer epoch":            func(_ *coordinator.Input, a *coordinator.Probe) { a.Status.Epoch++ },
	"a newer revision":         func(_ *coordinator.Input, a *coordinator.Probe) { a.Status.Revision++ },
	"a replica without an ID":  func(_ *coordinator.Input, a *coordinator.Probe) { a.Status.Replicas = []cluster.ReplicaStatus{{}} },
	"invalid replica": func(_ *coordinator.Input, a *coordinator.Probe) {
		a.Status.Replicas = []cluster.ReplicaStatus{{Partition: 99, ID: 1}}
	},
	"duplicate partition": func(_ *coordinator.Input, a *coordinator.Probe) {
		list := append(a.Status.Replicas, cluster.ReplicaStatus{Partition: 1, ID: 1})
		a.Status.Replicas = append(list, list[0])
	},
	"another node's identity": func(in *coordinator.Input, a *coordinator.Probe) {
		a.Status.Node = in.Observation["n0"].Status.Node
	},
}

// partitionMutations invalidate the evidence about one partition.
var partitionMutations = map[string]func(t *testing.T, in *coordinator.Input, partition uint32, slot string){
	"leader is unreachable": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		slot, _ := leader(t, in, p)
		in.Observation[slot] = coordinator.Probe{Err: errors.New("timeout"), At: in.Now}
	},
	"leader's status is stale": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		slot, _ := leader(t, in, p)
		a := in.Observation[slot]
		a.At = in.Now.Add(-time.Minute)
		in.Observation[slot] = a
	},
	"voter is unreachable": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		slot, _ := follower(t, in, p)
		in.Observation[slot] = coordinator.Probe{Err: errors.New("timeout"), At: in.Now}
	},
	"follower is unreachable": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		slot, _ := follower(t, in, p)
		moveLeadershipAway(t, in, slot)
		require.True(t, coordinator.Plan(*in).Health.AllAvailable())
		in.Observation[slot] = coordinator.Probe{Err: errors.New("timeout"), At: in.Now}
	},
	"no node reports it": func(_ *testing.T, in *coordinator.Input, p uint32, slot string) {
		for name, a := range in.Observation {
			if name != slot {
				a.Status.Replicas = slices.DeleteFunc(a.Status.Replicas, func(r cluster.ReplicaStatus) bool { return r.Partition == p })
			}
		}
	},
	"an election": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		_, r := leader(t, in, p)
		r.Role, r.Progress = cluster.RoleCandidate, nil
	},
	"leader not confirmed by a quorum": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		_, r := leader(t, in, p)
		r.Progress = nil
	},
	"leader is not a voter": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		_, r := leader(t, in, p)
		r.Config.Voters = slices.DeleteFunc(r.Config.Voters, func(v cluster.Replica) bool { return v.ID == r.ID })
	},
	"newer leader not confirmed by a quorum": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		_, l := leader(t, in, p)
		_, f := follower(t, in, p)
		f.Role, f.Term = cluster.RoleLeader, l.Term+1
	},
	"two leaders of one term": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		_, l := leader(t, in, p)
		_, f := follower(t, in, p)
		f.Role, f.Term, f.Progress = cluster.RoleLeader, l.Term, l.Progress
	},
	"a follower with a later configuration": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		_, l := leader(t, in, p)
		_, f := follower(t, in, p)
		f.Config.Index = l.Config.Index + 1
	},
	"a voter that does not answer the leader": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		_, l := leader(t, in, p)
		_, f := follower(t, in, p)
		progress(l, f.ID).Active = false
	},
	"voter is lagging": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		_, l := leader(t, in, p)
		_, f := follower(t, in, p)
		l.LastIndex += 100_000
		progress(l, l.ID).Match = l.LastIndex
		progress(l, f.ID).Match = 0
	},
	"voter is receiving a snapshot": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		_, l := leader(t, in, p)
		_, f := follower(t, in, p)
		progress(l, f.ID).Snapshot = true
	},
	"leader reports no progress for a voter": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		_, l := leader(t, in, p)
		_, f := follower(t, in, p)
		l.Progress = slices.DeleteFunc(l.Progress, func(x cluster.Progress) bool { return x.ID == f.ID })
	},
	"configuration change in progress": func(t *testing.T, in *coordinator.Input, p uint32, _ string) {
		_, l := leader(t, in, p)
		l.Config.Outgoing = slices.Clone(l.Config.Voters)
	},
}

// membershipMutations make a partition's configuration include the node affected by the removal.
var membershipMutations = map[string]func(t *testing.T, in *coordinator.Input, partition uint32, slot string){
	"node is a learner": func(t *testing.T, in *coordinator.Input, p uint32, slot string) {
		_, l := leader(t, in, p)
		l.Config.Learners = append(l.Config.Learners, replicaInSlot(in, p, slot))
	},
	"node is a voter": func(t *testing.T, in *coordinator.Input, p uint32, slot string) {
		_, l := leader(t, in, p)
		l.Config.Voters = append(l.Config.Voters, replicaInSlot(in, p, slot))
		l.Progress = append(l.Progress, cluster.Progress{ID: replicaInSlot(in, p, slot).ID, Active: true, Match: l.LastIndex})
	},
}

// unsafeOrphans are replicas that are not in their group's configuration but must not be deleted.
var unsafeOrphans = map[string]func(l *cluster.ReplicaStatus, r *cluster.ReplicaStatus){
	"has a newer configuration": func(l, r *cluster.ReplicaStatus) {
		r.Config = l.Config
		r.Config.Index++
	},
	"has a higher commit index": func(l, r *cluster.ReplicaStatus) { r.CommitIndex = l.CommitIndex + 1 },
	"has an unallocated ID":     func(l, r *cluster.ReplicaStatus) { r.ID = l.Config.NextReplicaID },
	"claims leadership in the same term": func(l, r *cluster.ReplicaStatus) {
		r.State, r.Role, r.Term = cluster.ReplicaRunning, cluster.RoleLeader, l.Term
	},
	"claims leadership in a later term": func(l, r *cluster.ReplicaStatus) {
		r.State, r.Role, r.Term = cluster.ReplicaRunning, cluster.RoleLeader, l.Term+1
	},
	"is running in a newer configuration": func(l, r *cluster.ReplicaStatus) {
		r.State, r.Config = cluster.ReplicaRunning, l.Config
		r.Config.Index++
	},
	"is quarantined and the leader reports no progress": func(l, r *cluster.ReplicaStatus) {
		r.State = cluster.ReplicaQuarantined
		l.Progress = nil
	},
}

func TestOrphanReplicaKeptWithoutProof(t *testing.T) {
	build := func(t *testing.T) (in coordinator.Input, slot string, l, r *cluster.ReplicaStatus) {
		in, partition, slot := removalScenarios[2].build(t)
		_, l = leader(t, &in, partition)
		for i := range in.Observation[slot].Status.Replicas {
			if x := &in.Observation[slot].Status.Replicas[i]; x.Partition == partition {
				r = x
			}
		}
		require.NotNil(t, r)
		r.State, r.Role, r.Progress = cluster.ReplicaRemoved, "", nil
		return in, slot, l, r
	}
	in, slot, _, _ := build(t)
	require.True(t, removalScenarios[2].removes(in, coordinator.Plan(in), slot))
	for name, mutate := range unsafeOrphans {
		t.Run(name, func(t *testing.T) {
			in, slot, l, r := build(t)
			mutate(l, r)
			require.False(t, removalScenarios[2].removes(in, coordinator.Plan(in), slot))
		})
	}
}

// recordMutations invalidate the coordinator's own state.
var recordMutations = map[string]func(in *coordinator.Input){
	"older map than the nodes have": func(in *coordinator.Input) { in.Record.Map.Revision-- },
	"an older epoch":                func(in *coordinator.Input) { in.Record.Map.Epoch-- },
	"another cluster":               func(in *coordinator.Input) { in.Record.Map.ClusterID = "other" },
	"empty":                         func(in *coordinator.Input) { in.Record = &coordinator.Record{} },
	"nil":                           func(in *coordinator.Input) { in.Record = nil },
	"not initialized":               func(in *coordinator.Input) { in.Record.Initialized = false },
	"invalid spec":                  func(in *coordinator.Input) { in.Spec.ReplicationFactor = 0 },
	"no observation":                func(in *coordinator.Input) { in.Observation = nil },
	"no member slots":               func(in *coordinator.Input) { in.Spec.MemberSlots = nil },
}

// TestNodeWithReplicasIsNotRemoved covers a replica that no group depends on, such as one that was created but never
// added.
func TestNodeWithReplicasIsNotRemoved(t *testing.T) {
	for _, scenario := range removalScenarios[:2] {
		t.Run(scenario.name, func(t *testing.T) {
			in, p, slot := scenario.build(t)
			require.True(t, scenario.removes(in, coordinator.Plan(in), slot))
			_, l := leader(t, &in, p)
			in.Observation[slot].Status.Replicas = []cluster.ReplicaStatus{{Partition: p, ID: l.Config.NextReplicaID, State: cluster.ReplicaEmpty}}
			require.False(t, scenario.removes(in, coordinator.Plan(in), slot))
		})
	}
}
