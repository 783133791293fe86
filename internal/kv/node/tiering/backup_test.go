package tiering_test

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// backedUp is a cluster with a backup location.
type backedUp struct {
	t         *testing.T
	nodes     []*nodetest.Node
	clusterID string
	location  cluster.BackupLocation
	bucket    bucket.Bucket
}

func withBackups(t *testing.T, isTiered bool) func(*nodetest.Node) {
	open := func(d cluster.BackupLocation) (bucket.Bucket, error) { return backup.OpenLocation(d, "") }
	return func(n *nodetest.Node) {
		if isTiered {
			tiered(n)
		}
		n.Options.OpenBackups, n.Options.OpenRestore, n.Options.FS, n.Options.Dir = open, open, vfs.OS{}, t.TempDir()
	}
}

func enableBackups(t *testing.T, logSeconds int, nodes ...*nodetest.Node) *backedUp {
	c := &backedUp{t: t, nodes: nodes, clusterID: status(t, nodes[0]).ClusterID}
	c.location.URL = "file://" + filepath.ToSlash(t.TempDir())
	var err error
	c.bucket, err = backup.OpenLocation(c.location, "")
	require.NoError(t, err)
	t.Cleanup(func() { // before the location is removed
		for _, n := range nodes {
			n.Stop()
		}
	})
	nodetest.UpdateMap(t, func(m *cluster.Map) {
		m.Settings.Backups = cluster.Backups{Location: c.location, LogSeconds: logSeconds}
	}, nodes...)
	return c
}

func (c *backedUp) await(what, name string, isReady func(cluster.Backup) bool) (found cluster.Backup) {
	fixture.WaitFor(c.t, what, func() bool {
		all, _ := backup.List(c.t.Context(), c.bucket, c.clusterID)
		return slices.ContainsFunc(all, func(b cluster.Backup) bool { found = b; return b.Name == name && isReady(b) })
	})
	return found
}

func (c *backedUp) backUp(name string) cluster.Backup {
	fixture.WaitFor(c.t, "the backup to start", func() bool { // the manager may be taking one of its own
		_, err := c.nodes[0].Server.Backups.StartBackup(c.t.Context(), cluster.StartBackup{ClusterID: c.clusterID, Name: name})
		return err == nil
	})
	return c.await("the backup", name, func(b cluster.Backup) bool { return !b.Incomplete })
}

func (c *backedUp) delete(name string) {
	fixture.WaitFor(c.t, "the deletion", func() bool {
		return c.nodes[0].Server.Backups.DeleteBackup(c.t.Context(), cluster.NamedBackup{ClusterID: c.clusterID, Name: name}) == nil
	})
}

func (c *backedUp) restore(name string, until cluster.Millis, isTiered bool, partitions int) *nodetest.Node {
	n := nodetest.NewNode(c.t, fmt.Sprint("restored", until))
	withBackups(c.t, isTiered)(n)
	n.Start()
	m := nodetest.NewMap([]*nodetest.Node{n}, partitions, 1)
	m.Restore = &cluster.Restore{Location: c.location, Backup: c.clusterID + "/" + name, Until: until}
	nodetest.Publish(c.t, m, n)
	fixture.WaitFor(c.t, "the restore", func() bool { _, joined := n.Node.Placement(); return joined })
	nodetest.UpdateMap(c.t, func(m *cluster.Map) { m.Restore.Finished = true }, n)
	nodetest.WaitReady(c.t, n)
	return n
}

func (c *backedUp) hasLayers() bool {
	dirs, err := c.bucket.ListDirs(c.t.Context(), c.clusterID+"/layers/")
	require.NoError(c.t, err)
	return len(dirs) > 0
}

func TestBackupLargerThanMemoryIsVerifiedAndRestored(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Configure: withBackups(t, true)})[0]
	const count, name = 400, "cold"
	fill(t, n, count)
	c := enableBackups(t, 1, n)
	c.backUp(name)
	fixture.WaitFor(t, "the verification to start", func() bool {
		_, err := n.Server.Backups.VerifyBackup(t.Context(), cluster.NamedBackup{ClusterID: c.clusterID, Name: name})
		return err == nil
	})
	c.await("the verification", name, func(b cluster.Backup) bool { return b.Verified != 0 && b.Damage == "" })

	each(t, n, count, func(i int) []string { return []string{"SETRANGE", key(i), "0", value(i, 1)} }, nil)
	later := cluster.MillisOf(time.Now()) + 1
	c.await("the archived log", name, func(b cluster.Backup) bool { return b.RestorableTo >= later })

	for version, until := range []cluster.Millis{0, later} {
		restored := c.restore(name, until, true, 2)
		require.Less(t, restored.Node.MemoryPeak(), uint64(memoryLimit))
		restored.Stop()
		restored.Start()
		nodetest.WaitReady(t, restored)
		requireStrings(t, restored, count, version)
		for _, c := range collections {
			each(t, restored, count, c.read, c.want)
		}
	}
}

func TestDetachedSnapshotOutlastsAFullMemory(t *testing.T) {
	n := start(t, 1, 2)[0] // the second partition has nothing to detach
	const count, name, tag = 20, "detached", "{b}"
	each(t, n, count, func(i int) []string { return []string{"SET", tag + key(i), value(i, 0)} }, nil)
	spill(t, n)
	snapshots := n.Node.Backups()
	fixture.WaitFor(t, "the snapshot", func() bool { // the pause of writes can time out
		_ = snapshots.ReleaseSnapshots(t.Context(), name)
		taken, err := snapshots.PauseAndSnapshot(t.Context(), name)
		if err == nil {
			_, err = snapshots.ResumeWrites(t.Context(), name)
		}
		return err == nil && len(taken) == 2
	})
	opened, err := snapshots.OpenSnapshot(t.Context(), name, 0)
	require.NoError(t, err)
	defer opened.Close()
	r := bufio.NewReader(opened)
	_, err = r.Peek(1) // waits until the snapshot is detached
	require.NoError(t, err)

	for i := 0; n.Do("SET", fmt.Sprintf("%s%060000d", tag, i), "keys cannot be spilled") == ok; i++ {
		progress, err := snapshots.UploadStatus(t.Context(), name)
		require.NoError(t, err)
		require.Nil(t, progress.Problem)
	}
	restored := store.New(0)
	require.NoError(t, restored.Restore(r))
	require.Equal(t, count, restored.Len())
}

// noise returns a value that cannot be compressed.
func noise(i int) string {
	b := make([]byte, 300)
	_, _ = rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}).Read(b)
	return string(b)
}

func TestSecondBackupFromAnotherReplicaUploadsOnlyTheChanges(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: 2, Replicas: 1, Configure: withBackups(t, true)})
	const count = 500
	write := func(count, step, version int) {
		for _, args := range []func(i int, v string) []string{
			func(i int, v string) []string { return []string{"SET", key(i), v} },
			func(i int, v string) []string { return []string{"HSET", "hash", key(i), v} },
			func(_ int, v string) []string { return []string{"RPUSH", "list", v} },
			func(_ int, v string) []string { return []string{"SADD", "set", v} },
			func(i int, v string) []string { return []string{"ZADD", "sorted", fmt.Sprint(i), v} },
			func(_ int, v string) []string { return []string{"XADD", "stream", "*", "f", v} },
		} {
			each(t, nodes[0], count, func(i int) []string { return args(i*step, noise(i*step+version<<10)) }, nil)
		}
	}
	write(count, 1, 0)
	spill(t, nodes[0])
	c := enableBackups(t, 0, nodes...)
	first := c.backUp("first")

	// A replica that was made from a snapshot has other leaves, and other values in memory.
	addLearner(t, nodes[0], nodes[1], 2)
	requireEqualReplicas(t, 0, nodes...)
	fixture.WaitFor(t, "the promotion", func() bool {
		return nodes[0].Node.ChangeConfig(t.Context(), cluster.ChangeConfig{
			ClusterID: c.clusterID, ExpectedIndex: status(t, nodes[0]).Replicas[0].Config.Index, Promote: []uint64{2},
		}) == nil
	})
	fixture.WaitFor(t, "the new leader", func() bool {
		_ = nodes[0].Node.TransferLeader(t.Context(), cluster.TransferLeader{ClusterID: c.clusterID, To: 2})
		return nodes[1].Leads(0)
	})
	write(count/100, 100, 1)
	require.Equal(t, nodetest.Bulk(noise(0)), nodes[0].Do("LPOP", "list"))
	require.Less(t, c.backUp("second").Stored, first.Stored/10)

	c.delete("first")
	restored := c.restore("second", 0, false, 4)
	for _, read := range [][]string{
		{"LRANGE", "list", "0", "-1"}, {"ZRANGE", "sorted", "0", "-1"}, {"XRANGE", "stream", "-", "+"}, {"SORT_RO", "set", "ALPHA"}, {"DBSIZE"},
	} {
		require.True(t, nodes[1].Do(read...) == restored.Do(read...), read)
	}
	for _, read := range [][]string{{"GET"}, {"HGET", "hash"}} {
		args := func(i int) []string { return append(read[:len(read):len(read)], key(i)) }
		each(t, restored, count, args, func(i int) string { return nodes[1].Do(args(i)...) })
	}
	c.delete("second")
	fixture.WaitFor(t, "the layers to be deleted", func() bool { return !c.hasLayers() })
}

func TestBackupFormatIsUnchangedWithoutTiering(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Configure: withBackups(t, false)})[0]
	setStrings(t, n, 10, 0)
	c := enableBackups(t, 0, n)
	c.backUp("full")
	m, err := backup.Load(t.Context(), c.bucket, c.clusterID, "full")
	require.NoError(t, err)
	require.Equal(t, 1, m.Format)
	require.False(t, c.hasLayers())
}

func TestArchivedLogIsBuiltInSmallObjects(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Configure: withBackups(t, true)})[0]
	c := enableBackups(t, 3600, n)
	const count, length = 60, 100_000
	random, b := rand.NewChaCha8([32]byte{}), make([]byte, length)
	each(t, n, count, func(i int) []string {
		_, _ = random.Read(b)
		return []string{"SET", key(i), string(b)}
	}, nil)
	fixture.WaitFor(t, "the archived log", func() bool {
		require.NoError(t, n.Node.ArchiveNow(t.Context()))
		total := int64(0)
		require.NoError(t, c.bucket.List(t.Context(), c.clusterID+"/log/", func(o bucket.Object) error {
			require.Less(t, o.Size, int64(4<<20))
			total += o.Size
			return nil
		}))
		return total >= count*length
	})
}
