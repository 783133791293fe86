package server_test

import (
	"context"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/server"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestCopyOfANodeThatIsDownReachesNoMember(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: 3})
	m, id, peer := nodes[0].Node.Map(), nodes[0].Node.ID(), nodes[1].Node
	nodes[0].StopAndWaitForPeers(nodes[1:]...)
	drill := nodetest.NewNode(t, "n1")
	drill.Options.FS = nodes[0].Options.FS.(*crashfs.FS).Kill()
	drill.Start()
	fixture.WaitFor(t, "a rejection", func() bool { return drill.Node.Transport().Stats().Peers[peer.ID()].DialError != nil })
	require.ErrorContains(t, drill.Node.Transport().Stats().Peers[peer.ID()].DialError, "its volume was copied")
	require.Zero(t, peer.Transport().Stats().Peers[id].InSince)

	remote := server.PeerDialer(drill.Node, &drill.Options).Dial(m.ClusterID, m.Member(peer.ID()))
	defer remote.Close()
	_, err := remote.PauseAndSnapshot(t.Context(), "drill")
	require.ErrorContains(t, err, "is not connected")

	// It was no copy, but has moved.
	nodetest.UpdateMap(t, func(m *cluster.Map) { *m.Member(id) = drill.Member() }, nodes[1], nodes[2], drill)
	fixture.WaitFor(t, "the node to rejoin", func() bool { return peer.Transport().Linked(id) && drill.Node.Origin().Hold() == nil })
}

func TestDrillDoesNotWaitForTheArchive(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{
		Configure: func(n *nodetest.Node) {
			n.Options.Drill = true
			n.Options.OpenBackups = func(d cluster.BackupLocation) (bucket.Bucket, error) { return backup.OpenLocation(d, "") }
		},
		EditMap: func(m *cluster.Map) {
			m.Settings.Backups = cluster.Backups{Location: cluster.BackupLocation{URL: "file://" + t.TempDir()}, LogSeconds: 1}
		},
	})[0]
	dial(t, n, "SET a 1")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	n.Node.Archiver().AwaitArchived(ctx, 0, true)
	require.NoError(t, ctx.Err())
	require.NoError(t, n.Node.Archiver().AwaitRelease(ctx, 0))
}

func TestDrillIsInTheMetrics(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Configure: func(n *nodetest.Node) { n.Options.Drill = true }})[0]
	registry := prometheus.NewRegistry()
	registry.MustRegister(n.Node.Collector())
	families, err := registry.Gather()
	require.NoError(t, err)
	var reasons []string
	for _, f := range families {
		if f.GetName() == "ringkv_holds_back" {
			reasons = append(reasons, f.GetMetric()[0].GetLabel()[0].GetValue())
		}
	}
	require.Equal(t, []string{"Drill"}, reasons)
}
