package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// testBackup is a backup in a directory, with the replies that the source cluster gave when it was taken.
type testBackup struct {
	dir     string
	restore cluster.Restore
	seen    []exchange
}

var openDirectory = func(p cluster.BackupLocation) (bucket.Bucket, error) { return backup.OpenLocation(p, "") }

// createTestBackup backs up a single-node cluster with keys of all types.
func createTestBackup(t *testing.T, partitions int) *testBackup {
	s := startTestNode(t, "old")
	m := testMap([]*testNode{s}, partitions, 1)
	publish(t, m, s)
	waitReady(t, s)
	s.changeUsers(cluster.ChangeUsers{Mode: cluster.AccessRequired, Set: []cluster.SetUser{
		{Name: "default", Owner: "KVCluster shop/old", Rules: []string{"resetpass", ">old"}},
		{Name: "ann", Rules: []string{"on", ">secret", "+@all", "~*"}},
	}})
	reads := slices.Concat(goldenReads, goldenTypedReads)
	for _, w := range slices.Concat(goldenWrites, goldenTyped) {
		require.NotContains(t, s.do(w...), "-ERR", w)
	}
	for i := range 300 {
		key := fmt.Sprintf("many-%d", i)
		s.do("SET", key, strings.Repeat("v", i), "PXAT", fmt.Sprint(4_102_444_800_000+i))
		reads = append(reads, []string{"GET", key}, []string{"PEXPIRETIME", key})
	}
	k := &testBackup{dir: t.TempDir()}
	for _, r := range reads {
		k.seen = append(k.seen, exchange{Command: r, Reply: []byte(s.do(r...))})
	}
	k.restore = cluster.Restore{Location: cluster.BackupLocation{URL: "file://" + k.dir}, Backup: m.ClusterID + "/first"}
	location, err := openDirectory(k.restore.Location)
	require.NoError(t, err)
	backedUp := &backup.Manifest{
		Format: backup.Format, Name: "first", ClusterID: m.ClusterID, Version: "v1", Attempt: "a", Taken: cluster.MillisOf(time.Now()),
		BatchFormat: m.BatchFormat,
	}
	for p, r := range s.node.replicas.All() {
		snapshot := r.State().Snapshot()
		part := backup.Partition{Revision: snapshot.Revision, Keys: uint64(snapshot.Keys), Bytes: uint64(snapshot.Bytes)}
		part.Size, part.CRC, err = backup.PutSnapshot(t.Context(), location, backup.SnapshotObjectName(m.ClusterID, "first", "a", p),
			func(w io.Writer) error {
				_, err := snapshot.WriteTo(w)
				return err
			})
		require.NoError(t, err)
		snapshot.Release()
		backedUp.Partitions = append(backedUp.Partitions, part)
	}
	require.NoError(t, backedUp.Save(t.Context(), location))
	s.stop()
	return k
}

// newRestoreNodes returns new nodes that can restore the backup, and their initial map.
func (b *testBackup) newRestoreNodes(
	t *testing.T, nodeCount, partitions int, open func(cluster.BackupLocation) (bucket.Bucket, error),
) ([]*testNode, *cluster.Map) {
	var nodes []*testNode
	for i := range nodeCount {
		s := newTestNode(t, filepath.Join(t.TempDir(), fmt.Sprintf("n%d", i+1)))
		s.openRestore = open
		s.start()
		nodes = append(nodes, s)
	}
	m := testMap(nodes, partitions, min(nodeCount, 3))
	m.BatchFormat, m.Restore = formats.Latest, &b.restore
	return nodes, m
}

// waitRestored waits until the node has restored its replicas and applied m.
func (s *testNode) waitRestored(m *cluster.Map) *cluster.RestoreProgress {
	var status *cluster.NodeStatus
	require.Eventually(s.t, func() bool {
		var err error
		status, err = s.node.Status(s.t.Context())
		require.NoError(s.t, err)
		return status.Revision == m.Revision
	}, testTimeout, 5*time.Millisecond)
	require.True(s.t, status.Restore.Finished)
	return status.Restore
}

// finishRestore acts as the coordinator: it checks that all nodes restored the same state, and publishes the map that
// enables service.
func finishRestore(t *testing.T, m *cluster.Map, nodes ...*testNode) {
	hashes := map[uint32]string{}
	for _, s := range nodes {
		for _, c := range s.waitRestored(m).Replicas {
			if hashes[c.Partition] == "" {
				hashes[c.Partition] = c.Hash
			}
			require.Equal(t, hashes[c.Partition], c.Hash, "partition %d on %s", c.Partition, s.name)
		}
		ready, _ := s.node.Ready()
		require.False(t, ready)
		require.Equal(t, command.ErrRestoring, s.node.LoadingError())
		require.Contains(t, s.do("GET", "many-1"), "-LOADING ")
	}
	require.Len(t, hashes, m.Partitions)
	next := m.Clone()
	next.Revision, next.Restore.Finished = m.Revision+1, true
	for _, s := range nodes {
		status, err := s.node.Status(t.Context())
		require.NoError(t, err)
		next.HasUsers = next.HasUsers || status.UsersRevision > 0
	}
	publish(t, next, nodes...)
	waitReady(t, nodes...)
}

func (b *testBackup) requireServed(t *testing.T, s *testNode) {
	for _, e := range b.seen {
		want, got := string(e.Reply), s.do(e.Command...)
		if e.Command[0] == "HGETALL" || e.Command[0] == "SMEMBERS" {
			want, got = sortedLines(want), sortedLines(got) // the order is unspecified
		}
		require.Equal(t, want, got, "%q", e.Command)
	}
}

func sortedLines(reply string) string {
	return strings.Join(slices.Sorted(strings.SplitSeq(reply, "\n")), "\n")
}

func TestRestoreIntoClustersOfAnySize(t *testing.T) {
	t.Parallel()
	k := createTestBackup(t, 16)
	for _, size := range []struct{ nodes, partitions int }{{1, 1}, {4, 64}, {3, 16}} {
		t.Run(fmt.Sprintf("%d nodes, %d partitions", size.nodes, size.partitions), func(t *testing.T) {
			nodes, m := k.newRestoreNodes(t, size.nodes, size.partitions, openDirectory)
			own := size.partitions == 1 // this cluster gets a password of its own too
			restore := k.restore
			restore.OwnUsers, m.Restore = own, &restore
			publish(t, m, nodes...)
			finishRestore(t, m, nodes...)
			for _, s := range nodes {
				require.Eventually(t, func() bool { return s.canLogIn("ann", "secret") }, testTimeout, time.Millisecond)
				require.True(t, s.canLogIn("default", "old"))
				require.False(t, s.canLogIn("default", "any"))
			}
			k.requireServed(t, nodes[0])
			require.Equal(t, "+OK\r\n", nodes[0].do("SET", "many-1", "new"))
			for _, s := range nodes {
				s.stop()
			}
			for _, s := range nodes {
				s.start()
			}
			waitReady(t, nodes...)
			require.Equal(t, bulk("new"), nodes[0].do("GET", "many-1"))
			nodes[0].do("SET", "many-1", "v", "PXAT", "4102444800001")
			k.requireServed(t, nodes[0])
		})
	}
}

// brokenBucket fails the Get on which reads counts down to zero.
type brokenBucket struct {
	bucket.Bucket
	reads atomic.Int64
}

// Get implements bucket.Bucket.
func (b *brokenBucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if b.reads.Add(-1) == 0 {
		return nil, errors.New("injected bucket failure")
	}
	return b.Bucket.Get(ctx, name)
}

func TestInterruptedRestoreStartsOver(t *testing.T) {
	t.Parallel()
	k := createTestBackup(t, 4)
	b := &brokenBucket{}
	open := func(p cluster.BackupLocation) (_ bucket.Bucket, err error) {
		b.Bucket, err = openDirectory(p)
		return b, err
	}
	b.reads.Store(4) // fail after the manifest and two snapshots
	nodes, m := k.newRestoreNodes(t, 1, 4, open)
	s := nodes[0]
	publish(t, m, s)
	problem := func() *cluster.BackupProblem {
		status, err := s.node.Status(t.Context())
		require.NoError(t, err)
		require.Empty(t, status.ClusterID)
		if status.Restore == nil {
			return nil
		}
		return status.Restore.Problem
	}
	require.Eventually(t, func() bool { return problem() != nil }, testTimeout, time.Millisecond)
	require.Contains(t, problem().Message, "injected bucket failure")
	require.Contains(t, s.do("GET", "many-1"), "-LOADING ")
	s.stop()
	s.start()
	require.Nil(t, problem())
	require.Contains(t, s.do("GET", "many-1"), "-CLUSTERDOWN ")
	files, err := os.ReadDir(filepath.Join(s.dir, snapshotDir))
	require.NoError(t, err)
	require.Empty(t, files)
	publish(t, m, s)
	finishRestore(t, m, s)
	k.requireServed(t, s)
}

func TestAwaitRestoreRepliesLoadingUntilJoin(t *testing.T) {
	t.Parallel()
	s := newTestNode(t, t.TempDir())
	s.start()
	require.Empty(t, s.node.LoadingError())
	s.node.AwaitRestore()
	require.Equal(t, command.ErrRestoring, s.node.LoadingError())
	require.Contains(t, s.do("GET", "a"), "-LOADING a backup is being restored")
	publish(t, testMap([]*testNode{s}, 1, 1), s) // there was no backup to restore
	require.Empty(t, s.node.LoadingError())
}
