package rpc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// do runs a command on a node.
func (s *seat) do(args ...string) string {
	raw := make([][]byte, len(args))
	for i, a := range args {
		raw[i] = []byte(a)
	}
	c := command.NewCall(catalog.Commands.Lookup(raw[0]), raw, 2)
	s.node.Submit([]*command.Call{c})
	return string(c.Wait())
}

// contentOf returns all keys and values in a snapshot.
func contentOf(t *testing.T, cut *backup.Cut) map[string]string {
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
func TestACutIsOfOneMoment(t *testing.T) {
	t.Parallel()
	seats := startCluster(t, 3, 8, 3)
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
					if reply := seats[(c+i)%len(seats)].do("SET", key(c, i), strconv.Itoa(n)); reply != "+OK\r\n" {
						t.Errorf("SET: %q", reply)
						return
					}
				}
			}
		})
	}
	require.Eventually(t, func() bool { return seats[0].do("GET", key(clients-1, keys-1)) != "$-1\r\n" }, time.Minute, time.Millisecond)
	longest := time.Duration(0)
	for i := range 20 {
		cut, err := seats[i%len(seats)].keeper.Cut(context.Background())
		require.NoError(t, err)
		longest = max(longest, cut.Stood)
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
	t.Logf("writes stood still for %v at most", longest)
}

// backupCluster is a cluster that stores backups in a local directory.
type backedUp struct {
	t     *testing.T
	seats []*seat
	id    string
	place bucket.Bucket
	// beforeWrite, if set, is called before each write to the backup location.
	before atomic.Pointer[func(name string) error]
}

// faultyBucket is a bucket whose writes can be failed by backupCluster.beforeWrite.
type hindered struct {
	bucket.Bucket
	s *backedUp
}

func (b hindered) ask(name string) error {
	if before := b.s.before.Load(); before != nil {
		return (*before)(name)
	}
	return nil
}

func (b hindered) Put(ctx context.Context, name string, body io.Reader) error {
	if err := b.ask(name); err != nil {
		return err
	}
	return b.Bucket.Put(ctx, name, body)
}

func (b hindered) Create(ctx context.Context, name string, body []byte) error {
	if err := b.ask(name); err != nil {
		return err
	}
	return b.Bucket.Create(ctx, name, body)
}

func newBackedUp(t *testing.T, settings cluster.Backups) *backedUp {
	s := &backedUp{t: t, seats: startCluster(t, 3, 4, 3)}
	settings.Place.URL = "file://" + filepath.ToSlash(t.TempDir())
	open := func(p cluster.BackupPlace) (bucket.Bucket, error) {
		b, err := backup.OpenPlace(p, "")
		return hindered{b, s}, err
	}
	var err error
	s.place, err = backup.OpenPlace(settings.Place, "")
	require.NoError(t, err)
	known, _ := s.seats[0].node.Cluster()
	m := known.Clone()
	m.Revision++
	m.Settings.Backups = settings
	s.id = m.ClusterID
	for _, seat := range s.seats {
		seat.open = open
		require.NoError(t, seat.node.PublishMap(context.Background(), m))
	}
	return s
}

// runManagers runs the backup managers of all nodes until stop is called.
func (s *backedUp) keep() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var keepers sync.WaitGroup
	for _, seat := range s.seats {
		keepers.Go(func() { seat.keeper.Run(ctx) })
	}
	return func() {
		cancel()
		keepers.Wait()
	}
}

// waitIdle waits until no backup is running and returns the status.
func (s *backedUp) settled() (status *cluster.BackupsStatus) {
	s.t.Helper()
	require.Eventually(s.t, func() bool {
		var err error
		status, err = s.seats[1].keeper.BackupsStatus(context.Background())
		require.NoError(s.t, err)
		return status.Running == nil
	}, time.Minute, 5*time.Millisecond)
	return status
}

func TestBackupsAreMadeReadBackAndDeletedThroughAnyNode(t *testing.T) {
	s := newBackedUp(t, cluster.Backups{Schedule: "0 3 * * *", KeepDays: 7, KeepAtLeast: 1, Verify: cluster.VerifyWeekly})
	require.Equal(t, "+OK\r\n", s.seats[0].do("SET", "apple", "1"))
	defer s.keep()()
	ctx := context.Background()

	var status *cluster.BackupsStatus
	require.Eventually(t, func() bool {
		status = s.settled()
		return len(status.Backups) == 1 && status.Backups[0].Verified != 0
	}, time.Minute, 10*time.Millisecond, "the first one is made at once, and read back")
	first := status.Backups[0]
	require.Nil(t, status.Problem)
	require.EqualValues(t, 1, first.Keys)
	require.Equal(t, first.Taken, status.ArchivedTo)
	require.Greater(t, status.Next, first.Taken)

	require.Equal(t, "+OK\r\n", s.seats[0].do("SET", "pear", "2"))
	for i, seat := range s.seats {
		name := fmt.Sprintf("by-%d", i)
		_, err := seat.keeper.StartBackup(ctx, cluster.StartBackup{ClusterID: s.id, Name: name})
		require.NoError(t, err)
		status = s.settled()
		require.Equal(t, name, status.Backups[0].Name)
		require.EqualValues(t, 2, status.Backups[0].Keys)
		_, err = seat.keeper.StartBackup(ctx, cluster.StartBackup{ClusterID: s.id, Name: name})
		require.ErrorIs(t, err, cluster.ErrConflict)
	}
	_, err := s.seats[0].keeper.StartBackup(ctx, cluster.StartBackup{ClusterID: "another"})
	require.ErrorIs(t, err, cluster.ErrWrongCluster)
	_, err = s.seats[0].keeper.StartBackup(ctx, cluster.StartBackup{ClusterID: s.id, Name: "../x"})
	require.ErrorIs(t, err, cluster.ErrInvalid)

	_, err = s.seats[2].keeper.VerifyBackup(ctx, cluster.NamedBackup{ClusterID: s.id, Name: "latest"})
	require.NoError(t, err)
	status = s.settled()
	require.NotZero(t, status.Backups[0].Verified)
	require.NoError(t, s.seats[2].keeper.DeleteBackup(ctx, cluster.NamedBackup{ClusterID: s.id, Name: "by-1"}))
	require.Len(t, s.settled().Backups, 3)
	require.ErrorIs(t, s.seats[0].keeper.DeleteBackup(ctx, cluster.NamedBackup{ClusterID: s.id, Name: "by-1"}), cluster.ErrNotFound)

	found, err := s.seats[1].keeper.FindBackup(ctx, cluster.RestoreWish{Place: status.Settings.Place})
	require.NoError(t, err)
	require.Equal(t, s.id+"/by-2", found.Restore.Backup)
}

// TestBackupIsCompleteOrAbsent fails the write, or stops the backup managers, at each object in turn.
func TestABackupIsWholeOrNone(t *testing.T) {
	s := newBackedUp(t, cluster.Backups{})
	for i := range 20 {
		require.Equal(t, "+OK\r\n", s.seats[0].do("SET", strconv.Itoa(i), "v"))
	}
	whole := func(name string) bool {
		backups, err := backup.List(context.Background(), s.place, s.id)
		require.NoError(t, err)
		for _, b := range backups {
			if b.Name != name || b.Incomplete {
				continue
			}
			m, err := backup.Load(context.Background(), s.place, s.id, name)
			require.NoError(t, err)
			require.NoError(t, backup.Verify(context.Background(), s.place, m, func(uint64) {}))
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
				for _, seat := range s.seats {
					require.NoError(t, seat.node.ReleaseCut(context.Background(), path.Base(path.Dir(object))))
				}
			})
		}
		return nil
	}
	s.before.Store(&forget)
	stop := s.keep()
	_, err := s.seats[0].keeper.StartBackup(context.Background(), cluster.StartBackup{ClusterID: s.id, Name: "restarted"})
	require.NoError(t, err)
	require.Nil(t, s.settled().Problem)
	require.True(t, whole("restarted"))
	stop()

	for _, ends := range []bool{false, true} {
		for at := 1; ; at++ {
			name := fmt.Sprintf("at-%d-%v", at, ends)
			var objects atomic.Int64
			stop := s.keep()
			before := func(string) error {
				if objects.Add(1) != int64(at) {
					return nil
				}
				if ends {
					return nil
				}
				return fmt.Errorf("no room: %w", bucket.ErrFull)
			}
			s.before.Store(&before)
			_, err := s.seats[0].keeper.StartBackup(context.Background(), cluster.StartBackup{ClusterID: s.id, Name: name})
			if ends {
				require.NoError(t, err)
				require.Eventually(t, func() bool {
					status, err := s.seats[0].keeper.BackupsStatus(context.Background())
					require.NoError(t, err)
					return objects.Load() >= int64(at) || status.Running == nil
				}, time.Minute, time.Millisecond)
				stop() // stop all managers, so that none takes over
				s.before.Store(nil)
				stop = s.keep()
				require.Eventually(t, func() bool { return s.settled() != nil && whole(name) }, time.Minute, 5*time.Millisecond, "made again by the next keeper")
				stop()
				if objects.Load() < int64(at) {
					break
				}
				continue
			}
			status := s.settled()
			stop()
			s.before.Store(nil)
			if objects.Load() < int64(at) {
				require.NoError(t, err)
				require.True(t, whole(name))
				break
			}
			require.False(t, whole(name))
			require.NotNil(t, status.Problem)
			require.Equal(t, cluster.BackupBucketFull, status.Problem.Reason)
			if err != nil {
				require.True(t, errors.As(err, new(*cluster.BackupProblem)), "%v", err)
			}
		}
	}
}

// TestPeerCallsCheckRecipient covers an address that has been reassigned to another node.
func TestPeersAskTheNodeThatTheyMean(t *testing.T) {
	t.Parallel()
	seats := startCluster(t, 3, 1, 3)
	m, _ := seats[0].node.Cluster()
	member := *m.Member(seats[1].node.ID())
	_, err := NewPeer(m.ClusterID, &member, nil, nil).Led(context.Background())
	require.NoError(t, err)
	_, err = NewPeer("another", &member, nil, nil).Led(context.Background())
	require.ErrorIs(t, err, cluster.ErrWrongCluster)
	member.PeerAddress = seats[2].peer
	_, err = NewPeer(m.ClusterID, &member, nil, nil).Led(context.Background())
	require.ErrorIs(t, err, cluster.ErrConflict)
}
