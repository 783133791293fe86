package compat

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/releases"
	"github.com/ringkv/ringkv/test/seeds"
)

func TestClusterOf64PartitionsFormsReplicaSets(t *testing.T) {
	const nodes = 6
	location := cluster.BackupLocation{URL: "file://" + t.TempDir()}
	old, kill := release(releases.MustGet("0.4.0")).runLocal(t, nodes, "--partitions=64", "--backup="+location.URL, "--backup-log=1s")
	fillCluster(t, old)
	writeRandomly(t, old.address, seeds.Rand(t))
	old.kvctl(t, "backup", "now", "--name", "before")
	want := contentsOf(t, old.address)
	kill()

	running, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	var counters []*counter
	for i := range nodes { // the clients are there when the nodes start
		key := func(name string) string { return fmt.Sprint("counter:", name, i) }
		n := &counter{command: []string{"EVAL", incrementAll, "3", key("a"), key("b"), key("c")}, read: []string{"GET", key("c")}}
		if i%2 == 0 {
			n.command = []string{"INCRBY", key("c")}
		}
		n.addresses, counters = []string{fmt.Sprint("127.0.0.1:", old.port+10*i)}, append(counters, n)
		all.Go(func() { n.run(running, func() { time.Sleep(5 * time.Millisecond) }) })
	}
	c := startDedicatedCluster(t, func(o *localcluster.Options) { o.Dir, o.Port, o.Nodes, o.Partitions = old.dir, old.port, nodes, 64 })
	require.Eventually(t, func() bool {
		sets := map[string]bool{}
		for _, node := range c.local.Status(t.Context()).Nodes {
			sets[fmt.Sprint(partitionsOn(t, node))] = true
		}
		return len(sets) == 2
	}, 10*time.Minute, time.Second, "the nodes have not formed two sets by themselves")
	c.kvctl(t, "rebalance", "--goal", "FewestPartitions", "--no-wait")
	merging, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	status, err := c.local.WaitFor(merging, func(s *localcluster.Status) bool {
		for _, node := range s.Nodes {
			if node.Replicas != 1 {
				return false
			}
		}
		return s.Ready()
	})
	require.NoError(t, err, "%+v", status)
	stop()
	all.Wait()
	for i, n := range counters {
		n.check(t)
		require.NoError(t, n.lastUnknown)
		for text := range n.refused {
			require.Contains(t, text, "LOADING")
		}
		require.NoError(t, c.Del(t.Context(), fmt.Sprint("counter:a", i), fmt.Sprint("counter:b", i), fmt.Sprint("counter:c", i)).Err())
	}
	require.Equal(t, want, contentsOf(t, c.address))

	end := time.Now()
	c.awaitArchived(t, end)
	request := cluster.RestoreRequest{Location: location, Backup: "before", At: cluster.MillisOf(end)}
	restored := startDedicatedCluster(t, func(o *localcluster.Options) { o.Restore = &localcluster.Restore{RestoreRequest: request} })
	require.Equal(t, want, contentsOf(t, restored.address), "the log across the merges")
}

// partitionsOn returns the partitions of which a node has replicas.
func partitionsOn(t *testing.T, node localcluster.Node) (partitions []uint32) {
	client := admin.NewClient(node.Peer)
	defer client.Close()
	status, err := client.Status(t.Context())
	require.NoError(t, err)
	for _, r := range status.Replicas {
		partitions = append(partitions, r.Partition)
	}
	slices.Sort(partitions)
	return partitions
}
