package coordinator_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator/coordtest"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// realCluster is a coordinator with real nodes. It runs only while a test waits.
type realCluster struct {
	t     *testing.T
	nodes []*nodetest.Node
	store coordtest.Store
	co    *coordinator.Coordinator
	spec  coordinator.Spec
}

func openLocation(l cluster.BackupLocation) (bucket.Bucket, error) { return backup.OpenLocation(l, "") }

func startRealCluster(t *testing.T, partitions int, backups cluster.Backups) *realCluster {
	c := &realCluster{t: t, spec: coordinator.Spec{ReplicationFactor: 3, Partitions: partitions, VirtualNodes: 16}}
	c.spec.Settings = cluster.DefaultSettings()
	c.spec.Settings.Backups = backups
	clients := map[string]*admin.Client{}
	for i := range 3 {
		n := nodetest.NewNode(t, fmt.Sprint("n", i+1))
		n.Options.OpenBackups, n.Options.OpenRestore = openLocation, openLocation
		n.Start()
		c.nodes, clients[n.Options.Name] = append(c.nodes, n), admin.NewClient(n.Options.PeerAddress)
		slot := coordinator.MemberSlot{Name: n.Options.Name, PeerAddress: n.Options.PeerAddress, Wanted: true}
		c.spec.MemberSlots = append(c.spec.MemberSlots, slot)
	}
	c.co = coordinator.New(coordinator.Config{Store: &c.store, Dial: func(s coordinator.MemberSlot) cluster.Admin { return clients[s.Name] }})
	c.await("a complete cluster", func(r coordinator.Result) bool { return r.Converged })
	return c
}

func (c *realCluster) await(what string, holds func(coordinator.Result) bool) {
	c.t.Helper()
	c.co.SetSpec(c.spec)
	fixture.WaitFor(c.t, what, func() bool {
		r, err := c.co.Tick(c.t.Context())
		return err == nil && holds(r)
	})
}

func statusOf(n *nodetest.Node) *cluster.NodeStatus {
	s, _ := n.Node.Status(context.Background()) // never fails
	return s
}

// recoverAfter has n3 miss what write does, stops the other nodes, and continues from n3.
func (c *realCluster) recoverAfter(write func(n *nodetest.Node)) {
	survivor := c.nodes[2]
	fixture.WaitFor(c.t, "n3 to have all entries", func() bool {
		return slices.EqualFunc(statusOf(survivor).Replicas, statusOf(c.nodes[0]).Replicas, func(a, b cluster.ReplicaStatus) bool {
			return a.Revision >= b.Revision
		})
	})
	survivor.StopAndWaitForPeers(c.nodes[:2]...)
	write(c.nodes[0])
	c.nodes[0].Stop()
	c.nodes[1].Stop()
	survivor.Start()
	c.await("a recovery", func(r coordinator.Result) bool {
		record, err := c.store.Load(c.t.Context())
		require.NoError(c.t, err)
		now := time.Now()
		in := coordinator.Input{Spec: c.spec, Record: record, Now: now}
		in.Observation = coordinator.Observation{"n3": {Status: statusOf(survivor), At: now}}
		if plan, err := coordinator.PlanRecovery(in); err == nil && record.Map.Recovery.ID == "" {
			c.spec.ConfirmedRecovery = plan.ID
			c.co.SetSpec(c.spec)
		}
		return r.Health.AllAvailable()
	})
}

func TestRecoveredClusterIgnoresTheMajorityThatReturns(t *testing.T) {
	t.Parallel()
	c := startRealCluster(t, 2, cluster.Backups{})
	survivor, a, b := c.nodes[2], nodetest.KeyOf(0, 2), nodetest.KeyOf(1, 2)
	require.Equal(t, "+OK\r\n", survivor.Do("MSET", a, "kept", b, "kept"))
	var lostRevision uint64
	c.recoverAfter(func(n *nodetest.Node) {
		for range 5 {
			require.Equal(t, "+OK\r\n", n.Do("SET", a, "lost"))
		}
		lostRevision = max(statusOf(c.nodes[0]).Replicas[0].Revision, statusOf(c.nodes[1]).Replicas[0].Revision)
	})
	require.Equal(t, nodetest.Bulk("kept"), survivor.Do("GET", a))
	require.Equal(t, "+OK\r\n", survivor.Do("SET", a, "new"))
	survivor.Stop()
	survivor.Start()
	require.Equal(t, nodetest.Bulk("new"), survivor.Do("GET", a))
	key, err := survivor.Node.Key(t.Context(), []byte(a))
	require.NoError(t, err)
	require.Greater(t, key.Version, lostRevision, "the version of a lost write is not used again")

	for _, n := range c.nodes[:2] {
		n.Start()
	}
	for _, n := range c.nodes[:2] {
		fixture.WaitFor(t, "an abandoned node to stop its replicas without the coordinator", func() bool {
			return !slices.ContainsFunc(statusOf(n).Replicas, func(r cluster.ReplicaStatus) bool { return r.State != cluster.ReplicaQuarantined })
		})
		ready, why := n.Node.Ready()
		require.False(t, ready)
		require.Equal(t, cluster.AbandonedVolume, why)
		b, err := n.Node.Origin().Guard(openLocation)(cluster.BackupLocation{URL: "file://" + t.TempDir()})
		require.NoError(t, err)
		require.ErrorContains(t, b.Create(t.Context(), "log", nil), cluster.AbandonedVolume, "a former leader would archive lost writes")
	}
	require.Equal(t, nodetest.Bulk("new"), survivor.Do("GET", a))

	for _, n := range c.nodes[:2] {
		n.Stop()
		n.Options.FS = crashfs.New()
		n.Start()
	}
	c.await("the rebuild", func(r coordinator.Result) bool { return r.Converged })
	survivor.StopAndWaitForPeers(c.nodes[:2]...)
	require.Equal(t, "*2\r\n"+nodetest.Bulk("new")+nodetest.Bulk("kept"), c.nodes[0].Do("MGET", a, b))
}

func TestRecoveryBehindTheArchiveBeginsANewHistory(t *testing.T) {
	t.Parallel()
	location := cluster.BackupLocation{URL: "file://" + t.TempDir()}
	c := startRealCluster(t, 1, cluster.Backups{Location: location, LogSeconds: 1})
	survivor := c.nodes[2]
	require.Equal(t, "+OK\r\n", survivor.Do("SET", "k", "kept"))
	b, err := openLocation(location)
	require.NoError(t, err)
	fixture.WaitFor(t, "the cluster to claim the location", func() bool { // a survivor that has missed that waits for a takeover
		owner, err := backup.LoadOwnership(t.Context(), b, statusOf(survivor).ClusterID, backup.Ownership{})
		return err == nil && owner.Claim != ""
	})
	const writes = 20 // far more entries than the survivor has
	c.recoverAfter(func(n *nodetest.Node) {
		for range writes {
			require.Equal(t, "+OK\r\n", n.Do("SET", "k", "lost"))
		}
		fixture.WaitFor(t, "the writes to be archived", func() bool {
			ends, err := n.Server.Backups.ArchiveEnds(t.Context())
			return err == nil && slices.ContainsFunc(ends, func(e cluster.ArchiveEnd) bool { return e.Index >= writes })
		})
	})
	fixture.WaitFor(t, "the rollback to be recorded", func() bool {
		at, err := backup.LastRollback(t.Context(), b, statusOf(survivor).ClusterID)
		return err == nil && at != 0
	})
}
