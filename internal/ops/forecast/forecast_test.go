package forecast

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

// partitionBytes is the size of one replica in these tests.
const partitionBytes = 101 * 64

func forecastFourNodes(t *testing.T, copies int, w Change) *Forecast {
	t.Helper()
	o := targettest.Observe(4, 64, copies)
	f, err := Compute(&targettest.Target{Observation: o}, o, w)
	require.NoError(t, err)
	return f
}

// requireConsistent checks the invariants of a forecast that is not rejected.
func requireConsistent(t *testing.T, f *Forecast) {
	t.Helper()
	require.Empty(t, f.Refused)
	require.Len(t, f.Moved, f.Moves)
	require.EqualValues(t, f.Moves*partitionBytes, f.Bytes)
	var after, incoming int
	var keys uint64
	for _, n := range f.Nodes {
		after += n.ReplicasAfter
		incoming += int(n.Incoming)
		keys += n.KeysAfter
		require.EqualValues(t, n.ReplicasAfter*partitionBytes, n.BytesAfter)
		if n.Leaves {
			require.Zero(t, n.ReplicasAfter, n.Name)
		}
	}
	require.Equal(t, 64*f.ReplicasAfter, after)
	moved := 0
	for _, p := range f.Placements {
		require.Len(t, p.Before, f.ReplicasBefore)
		require.Len(t, p.After, f.ReplicasAfter)
		for i, node := range p.After {
			if i >= len(p.Before) || p.Before[i] != node {
				moved++
			}
		}
	}
	if f.ReplicasAfter >= f.ReplicasBefore {
		require.Equal(t, f.Moves, moved, "all other replicas stay on their nodes")
	}
	require.EqualValues(t, 64*f.ReplicasAfter*101, keys)
	require.EqualValues(t, f.Bytes, incoming)
}

func TestScaleOutByAReplicaSetMovesOnlyItsShare(t *testing.T) {
	f := forecastFourNodes(t, 2, Change{Nodes: 6})
	requireConsistent(t, f)
	require.Equal(t, []int{4, 6}, []int{f.NodesBefore, f.NodesAfter})
	require.True(t, f.Example)
	require.Equal(t, "n5", f.Nodes[4].Name)
	require.Equal(t, "n6", f.Nodes[5].Name)
	for _, n := range f.Nodes {
		require.InDelta(t, 64*2/6, n.ReplicasAfter, 1, n.Name)
	}
	require.Equal(t, f.Nodes[4].ReplicasAfter+f.Nodes[5].ReplicasAfter, f.Moves, "replicas move only to the new nodes")
	require.Equal(t, map[string]int{"Balance": f.Moves}, f.ByCause)
}

func TestScaleInCountsTheLeavingNodesReplicas(t *testing.T) {
	for _, w := range []Change{{Nodes: 3}, {Remove: []string{"n2"}}} {
		f := forecastFourNodes(t, 2, w)
		requireConsistent(t, f)
		require.Equal(t, 3, f.NodesAfter)
		for _, n := range f.Nodes {
			if n.Leaves {
				require.Equal(t, n.ReplicasBefore, f.ByCause["ScaleIn"])
			}
		}
		require.False(t, f.Example)
	}
}

func TestReplicationFactorChange(t *testing.T) {
	f := forecastFourNodes(t, 2, Change{ReplicationFactor: 3})
	requireConsistent(t, f)
	require.Equal(t, 64, f.Moves)
	f = forecastFourNodes(t, 3, Change{ReplicationFactor: 2})
	requireConsistent(t, f)
	require.Zero(t, f.Moves)
	require.Equal(t, 64, f.Dropped)
}

func TestEmptyChangeMovesNothing(t *testing.T) {
	f := forecastFourNodes(t, 3, Change{})
	requireConsistent(t, f)
	require.Zero(t, f.Moves+f.Dropped)
}

func TestForecastReportsRejections(t *testing.T) {
	f := forecastFourNodes(t, 3, Change{Nodes: 2})
	require.Len(t, f.Refused, 1)
	require.Contains(t, f.Refused[0], "TooFewNodes")
	require.Zero(t, f.Moves)

	o := targettest.Observe(4, 64, 3)
	for i := range o.Nodes {
		o.Nodes[i].Status.DiskFree = 1000
	}
	f, err := Compute(&targettest.Target{Observation: o}, o, Change{Nodes: 3})
	require.NoError(t, err)
	require.Contains(t, f.Refused[0], "NotEnoughRoom")

	for _, w := range []Change{{Add: []string{"n2"}}, {Remove: []string{"n9"}}, {Nodes: 100_000}} {
		_, err = Compute(&targettest.Target{Observation: o}, o, w)
		require.Error(t, err)
	}
}

func TestNewPodsAreExpectedInTheSmallestZone(t *testing.T) {
	o := targettest.Observe(3, 64, 3)
	o.Object = "kvcluster/demo"
	for i, zone := range []string{"a", "b", "c"} {
		o.Nodes[i].Zone = zone
	}
	replicas := func(w Change) (counts []int, warnings []string) {
		f, err := Compute(&targettest.Target{Observation: o}, o, w)
		require.NoError(t, err)
		requireConsistent(t, f)
		for _, n := range f.Nodes {
			counts = append(counts, n.ReplicasAfter)
		}
		return counts, f.Warnings
	}
	counts, warnings := replicas(Change{Nodes: 5})
	require.Equal(t, []int{32, 32, 64, 32, 32}, counts, "the only node in its zone keeps every partition")
	require.Len(t, warnings, 1)
	require.Contains(t, warnings[0], "such as 6")
	counts, warnings = replicas(Change{Nodes: 6})
	require.Equal(t, []int{32, 32, 32, 32, 32, 32}, counts)
	require.Empty(t, warnings)
	o.Desired.NodesMultipleOf = 3
	counts, _ = replicas(Change{Nodes: 5})
	require.Len(t, counts, 6)
	o.Desired.NodesMultipleOf = 0
	counts, _ = replicas(Change{Nodes: 4, Zones: []string{"c"}})
	require.Equal(t, []int{64, 64, 32, 32}, counts)
}

func TestScaleOutWarnsOfCommandsThatWouldSpanPartitions(t *testing.T) {
	o := targettest.Observe(3, 1, 3)
	o.Nodes[0].Status.MultiSlot = &cluster.MultiSlotTraffic{
		Commands: 1000, Spanning: []uint64{250}, Prefixes: []cluster.PrefixCount{{Prefix: []byte("queues:"), Commands: 250}},
	}
	warnings := func(w Change) string {
		f, err := Compute(&targettest.Target{Observation: o}, o, w)
		require.NoError(t, err)
		return strings.Join(f.Warnings, "\n")
	}
	require.Empty(t, warnings(Change{}))
	require.Regexp(t, `^with 4 partitions, 25% of .*"queues:".*hash tag`, warnings(Change{Nodes: 4}))
	hidden := warnings(Change{Nodes: 4, HideKeys: true})
	require.Contains(t, hidden, "25%")
	require.NotContains(t, hidden, "queues:")
}

func TestForecastOfAFullCacheFitsItsMemory(t *testing.T) {
	o := targettest.Observe(4, 64, 3)
	for i := range o.Nodes {
		s := o.Nodes[i].Status
		s.MemoryUsed = uint64(len(s.Replicas)) * partitionBytes
		s.MemoryEvictable, s.MemoryLimit = s.MemoryUsed, 49*partitionBytes
		for r := range s.Replicas {
			s.Replicas[r].Evictable = partitionBytes
		}
	}
	f, err := Compute(&targettest.Target{Observation: o}, o, Change{Nodes: 3})
	require.NoError(t, err)
	require.InEpsilon(t, 48*partitionBytes, f.Nodes[0].BytesAfter, 0.01)
	require.Equal(t, []string{"the cache would evict about 24% of its keys to make room"}, f.Warnings)
}

func TestSinglePartitionDatabasesAreNotDivided(t *testing.T) {
	for name, fill := range map[string]func(*cluster.Map, *cluster.ReplicaStatus){
		"database 0":  func(m *cluster.Map, _ *cluster.ReplicaStatus) { m.Databases = ring.Whole },
		"database 15": func(_ *cluster.Map, r *cluster.ReplicaStatus) { r.DatabaseKeys[15] = r.Keys },
	} {
		o := targettest.Observe(3, 1, 3)
		for i := range o.Nodes {
			fill(o.Record.Map, &o.Nodes[i].Status.Replicas[0])
		}
		f, err := Compute(&targettest.Target{Observation: o}, o, Change{Nodes: 9})
		require.NoError(t, err)
		var keys []uint64
		for _, n := range f.Nodes {
			keys = append(keys, n.KeysAfter)
		}
		require.ElementsMatch(t, []uint64{101, 101, 101, 0, 0, 0, 0, 0, 0}, keys, name)
		require.Nil(t, f.Throughput, name)
		require.Contains(t, strings.Join(f.Warnings, "\n"), "100% of the keys are in single-partition databases", name)
	}
}
