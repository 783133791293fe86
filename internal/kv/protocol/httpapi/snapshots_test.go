package httpapi_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/nodetest"
)

// contentOf returns all keys and values in a snapshot.
func contentOf(t *testing.T, cut *manager.SnapshotSet) map[string]string {
	t.Helper()
	content := map[string]string{}
	for p := range cut.Partitions {
		r, err := cut.Open(context.Background(), p)
		require.NoError(t, err)
		st := store.New(0)
		require.NoError(t, st.Restore(r))
		require.NoError(t, r.Close())
		require.EqualValues(t, st.Len(), cut.Partitions[p].Keys)
		require.Equal(t, st.Revision(), cut.Partitions[p].Revision)
		for cursor := uint64(0); ; {
			cursor = st.Scan(cursor, 1000, func(key []byte, it store.Item) bool { content[string(key)] = string(it.Value); return true })
			if cursor == 0 {
				break
			}
		}
	}
	return content
}

// TestSnapshotIsConsistentAcrossPartitions runs clients that write a counter to keys in different partitions, in order.
// A snapshot that includes one write must include all earlier ones.
func TestSnapshotIsConsistentAcrossPartitions(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 3)
	const clients, keys = 4, 8
	key := func(client, i int) string { return fmt.Sprintf("client%d-%d", client, i) }
	var stop atomic.Bool
	var writing sync.WaitGroup
	defer writing.Wait()
	defer stop.Store(true)
	for c := range clients {
		writing.Go(func() {
			for n := 1; !stop.Load(); n++ {
				for i := range keys {
					if reply := nodes[(c+i)%len(nodes)].Do("SET", key(c, i), strconv.Itoa(n)); reply != "+OK\r\n" {
						t.Errorf("SET: %q", reply)
						return
					}
				}
			}
		})
	}
	require.Eventually(t, func() bool { return nodes[0].Do("GET", key(clients-1, keys-1)) != "$-1\r\n" }, time.Minute, time.Millisecond)
	longest := time.Duration(0)
	for i := range 20 {
		cut, err := nodes[i%len(nodes)].Server.Backups.Snapshot(context.Background())
		require.NoError(t, err)
		longest = max(longest, cut.PauseDuration)
		content := contentOf(t, cut)
		cut.Close()
		for c := range clients {
			numbers := make([]int, keys)
			for i := range keys {
				numbers[i], _ = strconv.Atoi(content[key(c, i)]) // 0 if not written yet
			}
			for i := range keys - 1 {
				require.GreaterOrEqual(t, numbers[i], numbers[i+1], "client %d: %v", c, numbers)
			}
			require.GreaterOrEqual(t, numbers[keys-1], numbers[0]-1, "client %d: %v", c, numbers)
		}
	}
	t.Logf("the longest write pause was %v", longest)
}

// backupCluster is a cluster that stores backups in a local directory.
type backupCluster struct {
	t        *testing.T
	nodes    []*testNode
	id       string
	location bucket.Bucket
	// beforeWrite, if set, is called before each write to the backup location.
	beforeWrite atomic.Pointer[func(name string) error]
}

// faultyBucket is a bucket whose writes can be failed by backupCluster.beforeWrite.
type faultyBucket struct {
	bucket.Bucket
	s *backupCluster
}

func (b faultyBucket) inject(name string) error {
	if before := b.s.beforeWrite.Load(); before != nil {
		return (*before)(name)
	}
	return nil
}

func (b faultyBucket) Put(ctx context.Context, name string, body io.Reader) error {
	if err := b.inject(name); err != nil {
		return err
	}
	return b.Bucket.Put(ctx, name, body)
}

func (b faultyBucket) Create(ctx context.Context, name string, body []byte) error {
	if err := b.inject(name); err != nil {
		return err
	}
	return b.Bucket.Create(ctx, name, body)
}

func newBackupCluster(t *testing.T, settings cluster.Backups) *backupCluster {
	s := &backupCluster{t: t}
	settings.Location.URL = "file://" + filepath.ToSlash(t.TempDir())
	open := func(p cluster.BackupLocation) (bucket.Bucket, error) {
		b, err := backup.OpenLocation(p, "")
		return faultyBucket{b, s}, err
	}
	var err error
	s.location, err = backup.OpenLocation(settings.Location, "")
	require.NoError(t, err)
	s.nodes = startClusterWith(t, nodetest.Options{
		Nodes: 3, Partitions: 4,
		Configure: func(n *nodetest.Node) {
			n.Options.OpenBackups, n.Options.OpenRestore, n.ManualBackups = open, open, true
		},
		EditMap: func(m *cluster.Map) { s.id, m.Settings.Backups = m.ClusterID, settings },
	})
	return s
}

// runManagers runs the backup managers of all nodes until stop is called.
func (c *backupCluster) runManagers() (stop func()) {
	var stops []func()
	for _, member := range c.nodes {
		stops = append(stops, member.Server.RunBackups(context.Background()))
	}
	return func() {
		var stopping sync.WaitGroup
		for _, stop := range stops {
			stopping.Go(stop)
		}
		stopping.Wait()
	}
}

// waitIdle waits until no backup is running and returns the status.
func (c *backupCluster) waitIdle() (status *cluster.BackupsStatus) {
	c.t.Helper()
	require.Eventually(c.t, func() bool {
		var err error
		status, err = c.nodes[1].Server.Backups.BackupsStatus(context.Background())
		require.NoError(c.t, err)
		return status.Running == nil
	}, time.Minute, 5*time.Millisecond)
	return status
}

func TestBackupCreateVerifyDeleteThroughAnyNode(t *testing.T) {
	t.Parallel()
	s := newBackupCluster(t, cluster.Backups{Schedule: "0 3 * * *", KeepDays: 7, KeepAtLeast: 1, Verify: cluster.VerifyWeekly})
	require.Equal(t, "+OK\r\n", s.nodes[0].Do("SET", "apple", "1"))
	defer s.runManagers()()
	ctx := context.Background()

	var status *cluster.BackupsStatus
	require.Eventually(t, func() bool {
		status = s.waitIdle()
		return len(status.Backups) == 1 && status.Backups[0].Verified != 0
	}, time.Minute, 10*time.Millisecond, "the first backup is taken and verified immediately")
	first := status.Backups[0]
	require.Nil(t, status.Problem)
	require.EqualValues(t, 1, first.Keys)
	require.Equal(t, first.Taken, status.ArchivedTo)
	require.Greater(t, status.Next, first.Taken)

	require.Equal(t, "+OK\r\n", s.nodes[0].Do("SET", "pear", "2"))
	for i, member := range s.nodes {
		name := fmt.Sprintf("by-%d", i)
		_, err := member.Server.Backups.StartBackup(ctx, cluster.StartBackup{ClusterID: s.id, Name: name})
		require.NoError(t, err)
		status = s.waitIdle()
		require.Equal(t, name, status.Backups[0].Name)
		require.EqualValues(t, 2, status.Backups[0].Keys)
		_, err = member.Server.Backups.StartBackup(ctx, cluster.StartBackup{ClusterID: s.id, Name: name})
		require.ErrorIs(t, err, cluster.ErrConflict)
	}
	_, err := s.nodes[0].Server.Backups.StartBackup(ctx, cluster.StartBackup{ClusterID: "another"})
	require.ErrorIs(t, err, cluster.ErrWrongCluster)
	_, err = s.nodes[0].Server.Backups.StartBackup(ctx, cluster.StartBackup{ClusterID: s.id, Name: "../x"})
	require.ErrorIs(t, err, cluster.ErrInvalid)

	_, err = s.nodes[2].Server.Backups.VerifyBackup(ctx, cluster.NamedBackup{ClusterID: s.id, Name: "latest"})
	require.NoError(t, err)
	status = s.waitIdle()
	require.NotZero(t, status.Backups[0].Verified)
	require.NoError(t, s.nodes[2].Server.Backups.DeleteBackup(ctx, cluster.NamedBackup{ClusterID: s.id, Name: "by-1"}))
	require.Len(t, s.waitIdle().Backups, 3)
	require.ErrorIs(t, s.nodes[0].Server.Backups.DeleteBackup(ctx, cluster.NamedBackup{ClusterID: s.id, Name: "by-1"}), cluster.ErrNotFound)

	found, err := s.nodes[1].Server.Backups.FindBackup(ctx, cluster.RestoreRequest{Location: status.Settings.Location})
	require.NoError(t, err)
	require.Equal(t, s.id+"/by-2", found.Restore.Backup)
}

// TestBackupIsCompleteOrAbsent fails the write, or stops the backup managers, at each object in turn.
func TestBackupIsCompleteOrAbsent(t *testing.T) {
	t.Parallel()
	s := newBackupCluster(t, cluster.Backups{})
	for i := range 20 {
		require.Equal(t, "+OK\r\n", s.nodes[0].Do("SET", strconv.Itoa(i), "v"))
	}
	isComplete := func(name string) bool {
		backups, err := backup.List(context.Background(), s.location, s.id)
		require.NoError(t, err)
		for _, b := range backups {
			if b.Name != name || b.Incomplete {
				continue
			}
			m, err := backup.Load(context.Background(), s.location, s.id, name)
			require.NoError(t, err)
			require.NoError(t, restore.Verify(context.Background(), s.location, m, func(uint64) {}))
			require.EqualValues(t, 20, b.Keys)
			return true
		}
		return false
	}
	// Simulate node restarts, which discard snapshots in progress.
	var restarted sync.Once
	forget := func(object string) error {
		if strings.HasSuffix(object, ".zst") {
			restarted.Do(func() {
				for _, member := range s.nodes {
					require.NoError(t, member.Node.Backups().ReleaseSnapshots(context.Background(), path.Base(path.Dir(object))))
				}
			})
		}
		return nil
	}
	s.beforeWrite.Store(&forget)
	stop := s.runManagers()
	_, err := s.nodes[0].Server.Backups.StartBackup(context.Background(), cluster.StartBackup{ClusterID: s.id, Name: "restarted"})
	require.NoError(t, err)
	require.Nil(t, s.waitIdle().Problem)
	require.True(t, isComplete("restarted"))
	stop()

	for _, stopManagers := range []bool{false, true} {
		for at := 1; ; at++ {
			name := fmt.Sprintf("at-%d-%v", at, stopManagers)
			var objects atomic.Int64
			var afterManifest atomic.Bool // the write that fails is the one that marks the backup as complete
			stop := s.runManagers()
			before := func(object string) error {
				// The manager also writes objects that belong to no backup, at times of its own.
				if !strings.Contains(object, "/"+name+"/") || objects.Add(1) != int64(at) {
					return nil
				}
				afterManifest.Store(at > 1 && strings.HasSuffix(object, "/begun.json"))
				if stopManagers {
					return nil
				}
				return fmt.Errorf("no room: %w", bucket.ErrFull)
			}
			s.beforeWrite.Store(&before)
			_, err := s.nodes[0].Server.Backups.StartBackup(context.Background(), cluster.StartBackup{ClusterID: s.id, Name: name})
			if stopManagers {
				require.NoError(t, err)
				require.Eventually(t, func() bool {
					status, err := s.nodes[0].Server.Backups.BackupsStatus(context.Background())
					require.NoError(t, err)
					return objects.Load() >= int64(at) || status.Running == nil
				}, time.Minute, time.Millisecond)
				stop() // stop all managers, so that none takes over
				s.beforeWrite.Store(nil)
				stop = s.runManagers()
				require.Eventually(t, func() bool { return s.waitIdle() != nil && isComplete(name) }, time.Minute, 5*time.Millisecond,
					"the next backup manager repeats the backup")
				stop()
				if objects.Load() < int64(at) {
					break
				}
				continue
			}
			status := s.waitIdle()
			stop()
			s.beforeWrite.Store(nil)
			if objects.Load() < int64(at) {
				require.NoError(t, err)
				require.True(t, isComplete(name))
				break
			}
			require.Equal(t, afterManifest.Load(), isComplete(name))
			if afterManifest.Load() {
				require.Nil(t, status.Problem)
				continue
			}
			require.NotNil(t, status.Problem)
			require.Equal(t, cluster.BackupBucketFull, status.Problem.Reason)
			if err != nil {
				require.True(t, errors.As(err, new(*cluster.BackupProblem)), "%v", err)
			}
		}
	}
}

// TestPeerCallsCheckRecipient covers an address that has been reassigned to another node.
func TestPeerCallsCheckRecipient(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 3)
	m, _ := nodes[0].Node.Cluster()
	member := *m.Member(nodes[1].Node.ID())
	peers := admin.PeerDialer{Connect: func(ctx context.Context, _ cluster.NodeID, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}}
	_, err := peers.Dial(m.ClusterID, &member).LedPartitions(context.Background())
	require.NoError(t, err)
	_, err = peers.Dial("another", &member).LedPartitions(context.Background())
	require.ErrorIs(t, err, cluster.ErrWrongCluster)
	member.PeerAddress = nodes[2].Options.PeerAddress
	_, err = peers.Dial(m.ClusterID, &member).LedPartitions(context.Background())
	require.ErrorIs(t, err, cluster.ErrConflict)
}
