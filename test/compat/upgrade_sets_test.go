package compat

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/releases"
	"github.com/ringkv/ringkv/test/seeds"
)

func TestClusterOf64PartitionsFormsReplicaSetsOnRequest(t *testing.T) {
	const nodes = 6
	location := cluster.BackupLocation{URL: "file://" + t.TempDir()}
	old, kill := release(releases.MustGet("0.4.0")).runLocal(t, nodes, "--partitions=64", "--backup="+location.URL, "--backup-log=1s")
	fillCluster(t, old)
	writeRandomly(t, old.address, seeds.Rand(t))
	old.kvctl(t, "backup", "now", "--name", "before")
	want := contentsOf(t, old.address)
	kill()

	c := startDedicatedCluster(t, func(o *localcluster.Options) { o.Dir, o.Port, o.Nodes, o.Partitions = old.dir, old.port, nodes, 64 })
	require.Equal(t, want, contentsOf(t, c.address))
	status := c.local.Status(t.Context())
	require.Zero(t, status.MovesTotal, "an upgrade moves no data")
	require.Contains(t, status.Merges, "FewestPartitions")
	require.Contains(t, c.kvctl(t, "plan", "--goal", "FewestPartitions", "-o", "json"), `"partitionsAfter": 2,`)

	running, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	var counters []*counter
	for i, node := range status.Nodes {
		key := func(name string) string { return fmt.Sprint("counter:", name, i) }
		n := &counter{command: []string{"EVAL", incrementAll, "3", key("a"), key("b"), key("c")}, read: []string{"GET", key("c")}}
		if i%2 == 0 {
			n.command = []string{"INCRBY", key("c")}
		}
		n.addresses, counters = []string{node.RESP}, append(counters, n)
		all.Go(func() { n.run(running, func() { time.Sleep(5 * time.Millisecond) }) })
	}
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
		require.Zero(t, n.unknown)
		require.Empty(t, n.refused)
		require.NoError(t, c.Del(t.Context(), fmt.Sprint("counter:a", i), fmt.Sprint("counter:b", i), fmt.Sprint("counter:c", i)).Err())
	}
	require.Equal(t, want, contentsOf(t, c.address))

	end := time.Now()
	c.awaitArchived(t, end)
	request := cluster.RestoreRequest{Location: location, Backup: "before", At: cluster.MillisOf(end)}
	restored := startDedicatedCluster(t, func(o *localcluster.Options) { o.Restore = &localcluster.Restore{RestoreRequest: request} })
	require.Equal(t, want, contentsOf(t, restored.address), "the log across the merges")
}
