package mixed_test

import (
	"context"
	"flag"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/binaries"
	"github.com/ringkv/ringkv/test/clients"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/mixed"
	"github.com/ringkv/ringkv/test/redistest"
	"github.com/ringkv/ringkv/test/seeds"
)

var (
	budget = flag.Duration("budget", 0, "keep the clusters under load for at least this long in all")
	kvnode = flag.String("kvnode", "", "test this kvnode binary instead of building one")
	port   = flag.Int("port", 0, "the first port to use; 0 finds free ones")
)

// TestRedisFitsTheModel guards against false alarms by checking that the model accepts the behavior of a real Redis.
func TestRedisFitsTheModel(t *testing.T) {
	at := localcluster.Addresses{RESP: redistest.Start(t)}
	run(t, 0, []localcluster.Addresses{at}, mixed.Rules{ExpiryIsFinal: true, Redis7: true})
}

// TestClustersFitTheModel runs the workload at full speed and without faults, which the chaos test adds at a slower pace.
func TestClustersFitTheModel(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	binaries.UseSmallSegments()
	binary := *kvnode
	if binary == "" {
		dir, err := binaries.Dir()
		require.NoError(t, err)
		binary = filepath.Join(dir, "kvnode")
	}
	shapes := []struct {
		name              string
		nodes, partitions int
	}{{"one node", 1, 4}, {"three nodes with one partition", 3, 1}, {"three nodes with four partitions", 3, 4}}
	for _, c := range shapes {
		t.Run(c.name, func(t *testing.T) {
			nodes := startCluster(t, localcluster.Options{Nodes: c.nodes, Partitions: c.partitions, Binary: binary})
			run(t, *budget/time.Duration(len(shapes)), nodes, mixed.Rules{ExpiryIsFinal: c.partitions == 1})
		})
	}
}

func basePort(t *testing.T, nodes int) int {
	if *port != 0 {
		return *port
	}
	base, err := localcluster.FreePort(nodes)
	require.NoError(t, err)
	return base
}

func startCluster(t *testing.T, o localcluster.Options) (nodes []localcluster.Addresses) {
	o.Dir, o.Port = t.TempDir(), basePort(t, o.Nodes)
	cluster, err := localcluster.Open(o)
	require.NoError(t, err)
	stopped := make(chan error)
	go func() { stopped <- cluster.Run(t.Context()) }()
	t.Cleanup(func() {
		require.NoError(t, <-stopped)
		require.NoError(t, cluster.Close())
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	status, err := cluster.WaitFor(ctx, (*localcluster.Status).Ready)
	require.NoError(t, err)
	for _, n := range status.Nodes {
		nodes = append(nodes, n.Addresses)
	}
	return nodes
}

// run keeps the servers under load until enough operations of every kind have been checked and the minimum duration has
// elapsed.
func run(t *testing.T, least time.Duration, nodes []localcluster.Addresses, rules mixed.Rules) {
	enough := long.Pick(1000, 3000)
	startedAt := time.Now()
	cluster := clients.Cluster{
		Addresses: func() []localcluster.Addresses { return nodes }, Now: func() time.Duration { return time.Since(startedAt) },
		Problem: t.Fatalf,
	}
	load := clients.NewMixed(cluster, seeds.Pick(t))
	load.Rules = rules
	missing := func() []string {
		return slices.DeleteFunc(load.Summary.Missing(), func(name string) bool { return rules.Redis7 && name == mixed.DocumentFeature })
	}
	for load.Summary.Answered < enough || len(missing()) > 0 || time.Since(startedAt) < least {
		require.Less(t, time.Since(startedAt), least+3*time.Minute, "%v; never succeeded: %q", load.Summary, missing())
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		load.Run(ctx)
		cancel()
		require.NoError(t, load.Check(t.Context()))
	}
	t.Log(load.Summary)
	require.LessOrEqual(t, load.Summary.Undecided, load.Summary.Histories/10)
}
