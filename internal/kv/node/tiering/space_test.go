package tiering_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// laggingValues take four times the memory limit.
const laggingValues = 4 * memoryLimit / valueBytes

// withLaggingReplica returns a leader, and a stopped node whose replica has cold values and needs a snapshot.
func withLaggingReplica(t *testing.T) (leader, lagging *nodetest.Node) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: 2, Replicas: 1, Configure: tiered, EditMap: func(m *cluster.Map) {
		m.Settings.CompactionOperations = 100
	}})
	setStrings(t, nodes[0], laggingValues, 0)
	addLearner(t, nodes[0], nodes[1], 2)
	requireEqualReplicas(t, 0, nodes...)
	nodes[1].StopAndWaitForPeers(nodes[0])
	crash(t, nodes[0]) // so that it keeps no log for the other
	setStrings(t, nodes[0], laggingValues, 1)
	return nodes[0], nodes[1]
}

func TestReplicaWithoutSpaceForASnapshotAsksToBeRebuilt(t *testing.T) {
	_, lagging := withLaggingReplica(t)
	lagging.Options.TieringLimit = laggingValues * valueBytes * 3 / 2
	lagging.Start()
	awaitQuarantine(t, lagging, "no space for a snapshot beside its old values")
	require.Less(t, lagging.Node.MemoryPeak(), uint64(2*memoryLimit))
}

func TestSnapshotFitsAfterTieringIsSwitchedOff(t *testing.T) {
	leader, lagging := withLaggingReplica(t)
	lagging.Options.Tiering = false
	lagging.Start()
	requireEqualReplicas(t, 0, leader, lagging)
	require.Greater(t, status(t, lagging).Tier.ColdBytes, uint64(2*memoryLimit))
}

// awaitCensus waits until a snapshot has found that much cold data.
func awaitCensus(t *testing.T, n *nodetest.Node, atLeast int64) {
	fixture.WaitFor(t, "a snapshot to count the copies", func() bool {
		counted := int64(0)
		n.Node.ViewStore(func(st *store.Store) {
			for _, bytes := range st.Tiering.FileUse() {
				counted += bytes
			}
		})
		return counted >= atLeast
	})
}

func TestCopiesThatShareFilesDoNotHideDeadValues(t *testing.T) {
	n := start(t, 1, 1)[0]
	const elements, count = 500, 2000
	each(t, n, elements, collections[0].add, nil)
	spill(t, n)
	setStrings(t, n, count, 0)
	spill(t, n)
	for _, name := range []string{"a", "b", "c", "d"} {
		require.Equal(t, ":1\r\n", n.Do("COPY", "hash", name))
	}
	awaitCensus(t, n, (count+5*elements)*valueBytes)
	each(t, n, count/4, func(i int) []string { return []string{"DEL", key(4 * i), key(4*i + 1), key(4*i + 2)} }, nil)
	fixture.WaitFor(t, "the cleaner", func() bool { return status(t, n).Tier.FileBytes < count*valueBytes })
	each(t, n, elements, func(i int) []string { return []string{"HGET", "d", key(i)} }, collections[0].want)
}

func TestCopiesCountAsTheSpaceThatANewReplicaNeeds(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) {
		tiered(n)
		n.Options.TieringLimit = 16 << 20
	}})[0]
	limit := status(t, n).Tier.FileLimit
	each(t, n, int(limit)*3/10/valueBytes, collections[1].add, nil)
	spill(t, n)
	require.Equal(t, ":1\r\n", n.Do("COPY", "list", "a"))
	require.Equal(t, ":1\r\n", n.Do("COPY", "list", "b"))
	require.Contains(t, n.Do("COPY", "list", "c"), "-DISKFULL")
	require.Equal(t, ":1\r\n", n.Do("COPY", "list", "b", "REPLACE"))

	awaitCensus(t, n, int64(limit)*8/10)
	for i := 0; n.Do("SET", key(i), value(i, 0)) == ok; i++ {
	}
	require.Less(t, status(t, n).Tier.ColdBytes, limit+limit/4)
	require.Equal(t, ":2\r\n", n.Do("DEL", "a", "b"))
	fixture.WaitFor(t, "space", func() bool { return n.Do("SET", "new", value(0, 0)) == ok })
}
