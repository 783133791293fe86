package manager

import (
	"context"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// fakeUsers is the user list of a node.
type fakeUsers struct {
	applied, committed atomic.Pointer[access.Users]
	listener           func(*access.Users)
}

func (f *fakeUsers) Users() *access.Users { return f.applied.Load() }

func (f *fakeUsers) OnUsers(listen func(*access.Users)) { f.listener = listen }

func (f *fakeUsers) ChangeUsers(context.Context, cluster.ChangeUsers) (*cluster.UsersStatus, error) {
	return f.committed.Load().Status(), nil
}

// set applies a list, and waits for the recorder.
func (f *fakeUsers) set(users *access.Users) {
	f.applied.Store(users)
	f.committed.Store(users)
	f.listener(users)
	synctest.Wait()
}

// writeOnceBucket can only create objects, and not even that while it is down.
type writeOnceBucket struct {
	*MemBucket
	down atomic.Bool
}

func (b *writeOnceBucket) Put(context.Context, string, io.Reader) error {
	return bucket.ErrAccessDenied
}

func (b *writeOnceBucket) Delete(context.Context, string) error { return bucket.ErrAccessDenied }

func (b *writeOnceBucket) Create(ctx context.Context, name string, body []byte) error {
	if b.down.Load() {
		return bucket.ErrFull
	}
	if _, err := b.Get(ctx, name); err == nil {
		return bucket.ErrExists
	}
	return b.MemBucket.Create(ctx, name, body)
}

// startRecording activates a manager of cluster a on a node that has applied one list, while the cluster has committed another.
func startRecording(b bucket.Bucket, keepDays int, applied, committed *access.Users) (_ *fakeUsers, _ *activeManager, stop func()) {
	users, m := &fakeUsers{}, &cluster.Map{ClusterID: "a"}
	users.applied.Store(applied)
	users.committed.Store(committed)
	m.Settings.Backups = cluster.Backups{Location: cluster.BackupLocation{URL: "s3://b"}, KeepDays: keepDays}
	open := func(cluster.BackupLocation) (bucket.Bucket, error) { return b, nil }
	mgr := New(Options{Host: fakeHost{m: m}, OpenBackups: open, Logger: slog.New(slog.DiscardHandler), Users: users})
	active := mgr.syncActive()
	synctest.Wait()
	return users, active, func() { mgr.deactivate().tasks.Wait() }
}

func TestEveryChangeOfUsersIsRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &writeOnceBucket{MemBucket: NewMemBucket()}
		Save(t, b.MemBucket, "a", "only", time.Now(), 1)
		expect := func(password string) { t.Helper(); RequirePassword(t, b, cluster.RestoreRequest{}, password) }
		users, active, stop := startRecording(b, 1, access.Open(), access.Open())
		expect("")
		users.set(UsersWith(t, 1, "first"))
		expect("first")

		t.Log("the location fails")
		b.down.Store(true)
		users.set(UsersWith(t, 2, "second"))
		require.Contains(t, active.status().Problem.Message, "the latest users are not in the backup location")
		b.down.Store(false)
		time.Sleep(usersRetryDelay)
		synctest.Wait()
		require.Nil(t, active.status().Problem)
		expect("second")

		t.Log("the node stops before it retries")
		b.down.Store(true)
		users.set(UsersWith(t, 4, "fourth"))
		b.down.Store(false)
		stop()
		expect("fourth")

		t.Log("the next manager is behind")
		users, _, stop = startRecording(b, 1, UsersWith(t, 3, "third"), UsersWith(t, 4, "fourth"))
		expect("fourth")
		users.set(UsersWith(t, 4, "fourth"))
		stop()
		require.Len(t, b.Objects, 3+3)

		t.Log("the volumes are rolled back, and the users are changed again")
		users, _, stop = startRecording(b, 1, UsersWith(t, 1, "first"), UsersWith(t, 1, "first"))
		defer stop()
		expect("fourth")
		users.set(UsersWith(t, 2, "second"))
		expect("second")
		users.set(UsersWith(t, 3, "again"))
		expect("again")

		t.Log("the last record is damaged")
		b.Objects[backup.UserRecordKey{ClusterID: "a", Generation: 1, Revision: 3}.Name()] = nil
		time.Sleep(usersCheckInterval)
		synctest.Wait()
		expect("again")
	})
}

func TestRecordsOfUsersExpireWithTheBackupsExceptTheLast(t *testing.T) {
	for keepDays, want := range map[int]int{0: 3, 1: 1} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(Day))
			b := NewMemBucket()
			users, _, stop := startRecording(b, keepDays, access.Open(), access.Open())
			for revision := 1; revision <= 3; revision++ {
				users.set(UsersWith(t, revision, "secret"))
			}
			time.Sleep(48 * time.Hour)
			stop()
			require.Len(t, b.Objects, want)
			require.Equal(t, backup.UserRecordKey{ClusterID: "a", Revision: 3}.Name(), slices.Max(slices.Collect(maps.Keys(b.Objects))))
		})
	}
}
