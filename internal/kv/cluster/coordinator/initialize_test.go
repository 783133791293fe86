package coordinator_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator/coordtest"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

func TestInitialMapWaitsForAllNodes(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.c.Stop("n1")
	for range 5 {
		require.Empty(t, w.pass().Done)
	}
	require.Equal(t, coordinator.ReasonWaitingForNodes, w.last.Blocked[0].Reason)
	require.Contains(t, w.last.Blocked[0].Message, "n1")
	require.Zero(t, w.store.Saves())
	w.c.Start("n1")
	w.runUntilConverged(100)
	w.requireConverged()
}

func TestInitialReplicaIDsAreSequential(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(5)...)
	w.runUntilConverged(100)
	record, err := w.store.Load(t.Context())
	require.NoError(t, err)
	require.Len(t, record.Map.Initial, w.last.Health.Partitions)
	for _, replicas := range record.Map.Initial {
		for i, r := range replicas {
			require.Equal(t, uint64(i+1), r.ID)
		}
	}
}

func TestInitializedRequiresAllConfirmations(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.c.Faults = func(slot, call string) coordtest.Fault {
		if slot == "n1" && call == "PublishMap" {
			return coordtest.FaultLost
		}
		return coordtest.FaultNone
	}
	for range 5 {
		w.pass()
	}
	record, err := w.store.Load(t.Context())
	require.NoError(t, err)
	require.NotNil(t, record.Map)
	require.False(t, record.Initialized)
	require.Equal(t, coordinator.ReasonWaitingForNodes, w.last.Blocked[0].Reason)
	w.c.Faults = nil
	w.runUntilConverged(100)
	w.requireConverged()
}

// TestVolumeLostBeforeBootstrap loses a member of the initial map before any node has applied the map. The cluster
// starts over with a new ID.
func TestVolumeLostBeforeBootstrap(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.crashIn = 1 // after the record is saved, before the first node has the map
	w.crashBefore = true
	w.pass()
	require.Equal(t, 1, w.crashes)
	first, err := w.store.Load(t.Context())
	require.NoError(t, err)
	require.NotEmpty(t, first.ClusterID)
	w.c.LoseVolume("n2")
	w.runUntilConverged(100)
	w.requireConverged()
	require.NotEqual(t, first.ClusterID, w.last.ClusterID)
}

// TestVolumeLostDuringBootstrap loses a volume after some nodes have applied the initial map and may be serving. The
// cluster keeps its ID and repairs itself.
func TestVolumeLostDuringBootstrap(t *testing.T) {
	w := newHarness(t, smallSpec())
	w.setSpec(3, makeSlots(3)...)
	w.crashIn = 3 // after the record and two nodes, before the third
	w.crashBefore = true
	w.pass()
	require.Equal(t, 1, w.crashes)
	first, err := w.store.Load(t.Context())
	require.NoError(t, err)
	require.False(t, first.Initialized)
	w.c.LoseVolume("n2")
	w.runUntilConverged(200)
	w.requireConverged()
	require.Equal(t, first.ClusterID, w.last.ClusterID)
}

// TestClusterIsNeverReinitialized tries every combination of intact, empty and stopped nodes.
func TestClusterIsNeverReinitialized(t *testing.T) {
	for mask := range 27 {
		w := newHarness(t, smallSpec())
		w.setSpec(3, makeSlots(3)...)
		w.runUntilConverged(100)
		record, err := w.store.Load(t.Context())
		require.NoError(t, err)
		m, kept := mask, 0
		for _, slot := range makeSlots(3) {
			switch m % 3 {
			case 0:
				kept++
			case 1:
				w.c.LoseVolume(slot.Name)
			case 2:
				w.c.Stop(slot.Name)
			}
			m /= 3
		}
		for range 30 {
			w.pass()
		}
		again, err := w.store.Load(t.Context())
		require.NoError(t, err)
		require.True(t, again.Initialized)
		require.Equal(t, record.ClusterID, again.ClusterID)
		require.Equal(t, record.Map.Initial, again.Map.Initial)
		if kept == 0 {
			require.Equal(t, record.Map, again.Map, "the map must not change if no node has the data")
			require.Zero(t, w.c.Created())
		}
	}
}

func TestBlockedCreationReportsReason(t *testing.T) {
	empty := func(name string) *cluster.NodeStatus {
		return &cluster.NodeStatus{Node: cluster.NodeID("id-of-" + name), Name: name, BatchFormat: formats.Latest}
	}
	for name, test := range map[string]struct {
		change   func(in *coordinator.Input)
		reason   coordinator.Reason
		wantText string
	}{
		"no member slots": {func(in *coordinator.Input) { in.Spec.MemberSlots = nil },
			coordinator.ReasonTooFewNodes, "0 nodes are requested"},
		"fewer nodes than replicas": {func(in *coordinator.Input) { in.Spec.ReplicationFactor = 4 },
			coordinator.ReasonTooFewNodes, "replication factor 4"},
		"no copies": {func(in *coordinator.Input) { in.Spec.ReplicationFactor = 0 },
			coordinator.ReasonInvalidSpec, "at least 1"},
		"partition count is not a power of two": {func(in *coordinator.Input) { in.Spec.Partitions = 48 },
			coordinator.ReasonInvalidSpec, "power of two"},
		"no virtual nodes": {func(in *coordinator.Input) { in.Spec.VirtualNodes = 0 },
			coordinator.ReasonInvalidSpec, "virtual nodes"},
		"duplicate member slot": {func(in *coordinator.Input) { in.Spec.MemberSlots[1].Name = "n0" },
			coordinator.ReasonInvalidSpec, "n0 is listed twice"},
		"unnamed member slot": {func(in *coordinator.Input) { in.Spec.MemberSlots[1].Name = "" },
			coordinator.ReasonInvalidSpec, "no name"},
		"unreachable node": {func(in *coordinator.Input) {
			in.Observation["n1"] = coordinator.Probe{Err: errors.New("refused"), At: in.Now}
		}, coordinator.ReasonWaitingForNodes, "waiting for n1"},
		"a node of another cluster": {func(in *coordinator.Input) { in.Observation["n1"].Status.ClusterID = "other" },
			coordinator.ReasonRecordUnreadable, "belongs to cluster other"},
		"data before bootstrap": {func(in *coordinator.Input) {
			in.Observation["n1"].Status.Replicas = []cluster.ReplicaStatus{{Partition: 1, ID: 1}}
		}, coordinator.ReasonWaitingForNodes, "waiting for n1"},
		"one node at two addresses": {func(in *coordinator.Input) {
			in.Observation["n1"].Status.Node = in.Observation["n0"].Status.Node
		}, coordinator.ReasonWaitingForNodes, "n0, n1"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newHarness(t, smallSpec())
			in := coordinator.Input{Spec: smallSpec(), Now: w.c.Now(), NewClusterID: "c", Observation: coordinator.Observation{}}
			in.Spec.ReplicationFactor = 3
			for _, slot := range makeSlots(3) {
				slot.Wanted = true
				in.Spec.MemberSlots = append(in.Spec.MemberSlots, slot)
				in.Observation[slot.Name] = coordinator.Probe{Status: empty(slot.Name), At: in.Now}
			}
			require.NotNil(t, coordinator.Plan(in).NextMap, "precondition: cluster creation is not blocked")
			test.change(&in)
			d := coordinator.Plan(in)
			require.Nil(t, d.NextMap)
			require.Empty(t, d.Steps)
			require.NotEmpty(t, d.Blocked)
			require.Equal(t, test.reason, d.Blocked[0].Reason)
			require.Contains(t, d.Blocked[0].Message, test.wantText)
		})
	}
}
