package backup

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// usersWith returns a list with a revision, in which the user app has one password.
func usersWith(t *testing.T, revision int, password string) *access.Users {
	users := access.Open()
	for i := revision - 1; i >= 0; i-- {
		var err error
		rules := []string{"on", "resetpass", ">" + password + strings.Repeat("-", i)}
		users, err = users.Apply(cluster.ChangeUsers{Set: []cluster.SetUser{{Name: "app", Rules: rules}}})
		require.NoError(t, err)
	}
	return users
}

func saveUsers(t *testing.T, b bucket.Bucket, of backupSpec, revision int, password string) userRecordKey {
	key := userRecordKey{clusterID: of.id, revision: uint64(revision)}
	record := userRecord{
		Format: userRecordFormat, At: at(day.Add(time.Duration(of.hour) * time.Hour)), Identity: identityOf(of.name), RestoredFrom: of.from,
		Users: usersWith(t, revision, password).Encode(),
	}
	require.NoError(t, record.save(t.Context(), b, key))
	return key
}

// requirePassword restores a cluster, and checks which password its user app has. "" stands for no such user.
func requirePassword(t *testing.T, b bucket.Bucket, req cluster.RestoreRequest, want string) {
	t.Helper()
	found, _, err := Find(t.Context(), b, req)
	require.NoError(t, err)
	r, err := BeginRestore(t.Context(), b, &cluster.Map{ClusterID: "new", Partitions: 1, Restore: &found.Restore}, t.TempDir())
	require.NoError(t, err)
	defer r.Close()
	require.NoError(t, r.ReadLog(t.Context(), allOf(1), ignoreProgress))
	stores, err := r.Load(t.Context(), allOf(1), ignoreProgress)
	require.NoError(t, err)
	revision, encoded := stores[0].Users()
	if want == "" {
		require.Zero(t, revision)
		return
	}
	users, err := access.Decode(encoded)
	require.NoError(t, err)
	require.Equal(t, revision, users.Revision())
	_, ok := users.Login("app", want)
	require.True(t, ok, "the password is not %q at revision %d", want, revision)
}

// changeUsers sets the password of app in the next second.
func (c *counters) changeUsers(password string) {
	c.count(1)
	r := c.live[operations.UsersPartition]
	before, _ := r.store.Users()
	_, args := operations.SetUsers(before, before+1, usersWith(c.t, int(before)+1, password).Encode())
	_, lost := operations.SetUsers(before, before+1, usersWith(c.t, int(before)+1, "lost").Encode())
	r.batch = command.AppendBatchHeader(nil, formats.Latest, 0, c.now.UnixMilli())
	r.batch = command.AppendCommand(command.AppendCommand(r.batch, args), lost)
	c.batches[0], c.batches[1] = append(c.batches[0], r.batch), append(c.batches[1], nil)
	require.NoError(c.t, r.apply())
}

func TestARestoreWithoutRecordsTakesTheNewestUsersThatCanBeRead(t *testing.T) {
	b := newMemBucket()
	c := &counters{testCluster: newTestCluster(t, b)}
	c.count(1)
	c.complete("open")
	c.changeUsers("first")
	c.archiveAll()
	first := at(c.now)
	c.changeUsers("second")
	c.archiveAll()
	c.count(1)
	c.complete("newest")
	requirePassword(t, b, cluster.RestoreRequest{Backup: "open"}, "second")
	c.changeUsers("third")
	c.archiveAll()
	c.changeUsers("fourth")
	c.archiveAll()

	requirePassword(t, b, cluster.RestoreRequest{}, "fourth")
	requirePassword(t, b, cluster.RestoreRequest{Backup: "open"}, "fourth")
	requirePassword(t, b, cluster.RestoreRequest{At: first}, "fourth")
	requirePassword(t, b, cluster.RestoreRequest{At: first, OldUsers: true}, "first")
	requirePassword(t, b, cluster.RestoreRequest{Backup: "open", OldUsers: true}, "")

	for object, want := range map[string]string{
		SnapshotObjectName(clusterA, "newest", "1", 0): "fourth", logName(clusterA, "n0", c.now): "third",
	} {
		broken := b.clone()
		broken.objects[object] = damages["flipped late"](b.objects[object])
		requirePassword(t, broken, cluster.RestoreRequest{Backup: "open"}, want)
	}

	saveUsers(t, b, backupSpec{id: clusterA}, 1, "first") // before a downgrade
	requirePassword(t, b, cluster.RestoreRequest{Backup: "open"}, "fourth")
}

func TestARestoreKeepsAChangeOfUsersThatHasNoRecordYet(t *testing.T) {
	b := newMemBucket()
	c := &counters{testCluster: newTestCluster(t, b)}
	c.changeUsers("first")
	m := c.backUp("only")
	m.BatchFormat = formats.UserRecords
	resave(t, b, m)
	saveUsers(t, b, backupSpec{id: clusterA}, 1, "first")
	c.archived = len(c.batches[0])
	c.changeUsers("second")
	c.archiveAll()
	requirePassword(t, b, cluster.RestoreRequest{}, "second")
}

// Each cluster has a record whose password is its ID. The restore is of the first backup of cluster a.
func TestTheLatestUsersAreThoseOfTheLastSuccessor(t *testing.T) {
	a := backupSpec{"a", "shop", "", 1}
	for name, test := range map[string]struct {
		backups, withoutBackup []backupSpec
		promotion              string // of b, from a
		want                   string
	}{
		"alone":                      {backups: []backupSpec{a}, want: "a"},
		"recovered twice":            {backups: []backupSpec{a, {"b", "shop", "a", 2}, {"c", "shop", "b", 3}}, want: "c"},
		"recovered from an ancestor": {backups: []backupSpec{{"x", "shop", "", 0}, {"a", "shop", "x", 1}, {"b", "shop", "x", 2}}, want: "b"},
		"lost before its backup":     {backups: []backupSpec{a}, withoutBackup: []backupSpec{{"b", "shop", "a", 2}}, want: "b"},
		"recovered on another host":  {backups: []backupSpec{{"a", "h:/data", "", 1}, {"b", "i:/data", "a", 2}}, want: "b"},
		"copied to another place":    {backups: []backupSpec{{"a", "h:/a/data", "", 1}, {"b", "h:/b/data", "a", 2}}, want: "a"},
		"a trial":                    {backups: []backupSpec{a, {"b", "trial", "a", 2}}, want: "a"},
		"a trial with the same name": {backups: []backupSpec{a, {"b", "shop", "a", 2}, {"a", "shop", "", 3}, {"b", "shop", "a", 4}}, want: "a"},
		"started empty":              {backups: []backupSpec{a, {"b", "shop", "", 2}}, want: "a"},
		"restored from a stranger":   {backups: []backupSpec{a, {"b", "shop", "x", 2}}, want: "a"},
		"a failover":                 {backups: []backupSpec{a, {"b", "west", "a", 2}, {"a", "shop", "", 3}}, promotion: "true", want: "b"},
		"a switchover":               {backups: []backupSpec{a, {"b", "west", "a", 2}}, promotion: "false", want: "b"},
		"switched back":              {backups: []backupSpec{a, {"b", "west", "a", 2}, {"a", "shop", "", 3}}, promotion: "false", want: "a"},
		"promoted elsewhere":         {backups: []backupSpec{a}, promotion: "true", want: "a"},
		"promoted and recovered":     {backups: []backupSpec{a, {"b", "west", "a", 2}, {"c", "west", "b", 3}}, promotion: "true", want: "c"},
	} {
		t.Run(name, func(t *testing.T) {
			b := saveAll(t, test.backups...)
			for i, one := range slices.Concat(test.backups, test.withoutBackup) {
				saveUsers(t, b, one, 1+i, one.id)
			}
			if test.promotion != "" {
				timeline := fmt.Appendf(nil, `{"number":2,"primary":"b","failover":%s}`, test.promotion)
				require.NoError(t, b.Create(t.Context(), "a"+TimelineObject, timeline))
			}
			requirePassword(t, b, cluster.RestoreRequest{Backup: "a/" + day.Add(time.Hour).Format(nameLayout)}, test.want)
		})
	}
}

func TestARestoreDoesNotFallBackFromACorruptRecordOfUsers(t *testing.T) {
	b := newMemBucket()
	save(t, b, "a", "only", day, 1)
	saveUsers(t, b, backupSpec{id: "a"}, 1, "revoked")
	name := saveUsers(t, b, backupSpec{id: "a"}, 2, "current").name()
	intact := b.objects[name]
	for i := range len(intact) - 1 {
		b.objects[name] = intact[:i]
		_, _, err := Find(t.Context(), b, cluster.RestoreRequest{})
		require.ErrorContains(t, err, "add --restore-old-users")
	}
	b.objects[name] = []byte(strings.Replace(string(intact), `"on"`, `"no"`, 1))
	_, _, err := Find(t.Context(), b, cluster.RestoreRequest{})
	require.Equal(t, cluster.BackupDamaged, reasonOf(t, err))
	requirePassword(t, b, cluster.RestoreRequest{OldUsers: true}, "")

	save(t, b, "other", "own", day, 1)
	requirePassword(t, b, cluster.RestoreRequest{Cluster: "other"}, "")
}

func TestRecordsOfUsersOfAllGenerationsAreRestored(t *testing.T) {
	golden.Read(t, "users", func(t *testing.T) []byte {
		dir := t.TempDir()
		b := openDirBucket(t, dir)
		save(t, b, "a", "only", day, 1)
		saveUsers(t, b, backupSpec{"a", "shop", "", 1}, 9, "revoked")
		saveUsers(t, b, backupSpec{"b", "shop", "a", 2}, 9, "replaced")
		saveUsers(t, b, backupSpec{"b", "shop", "a", 3}, 10, "current")
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		b := openDirBucket(t, golden.Unpack(t, content))
		m, err := Load(t.Context(), b, "a", "only")
		require.NoError(t, err)
		m.Identity = identityOf("shop")
		resave(t, b, m)
		requirePassword(t, b, cluster.RestoreRequest{}, "current")
	})
}

// fakeUsers is the user list of a node.
type fakeUsers struct {
	applied, committed atomic.Pointer[access.Users]
	listener           func(*access.Users)
}

func (f *fakeUsers) Users() *access.Users               { return f.applied.Load() }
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
	*memBucket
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
	return b.memBucket.Create(ctx, name, body)
}

// startRecording activates a manager of cluster a on a node that has applied one list, while the cluster has committed another.
func startRecording(b bucket.Bucket, keepDays int, applied, committed *access.Users) (_ *fakeUsers, _ *activeManager, stop func()) {
	users, m := &fakeUsers{}, &cluster.Map{ClusterID: "a"}
	users.applied.Store(applied)
	users.committed.Store(committed)
	m.Settings.Backups = cluster.Backups{Location: cluster.BackupLocation{URL: "s3://b"}, KeepDays: keepDays}
	open := func(cluster.BackupLocation) (bucket.Bucket, error) { return b, nil }
	mgr := NewManager(Options{Host: fakeHost{m: m}, OpenBackups: open, Logger: slog.New(slog.DiscardHandler), Users: users})
	active := mgr.syncActive()
	synctest.Wait()
	return users, active, func() { mgr.deactivate().tasks.Wait() }
}

func TestEveryChangeOfUsersIsRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &writeOnceBucket{memBucket: newMemBucket()}
		save(t, b.memBucket, "a", "only", time.Now(), 1)
		expect := func(password string) { t.Helper(); requirePassword(t, b, cluster.RestoreRequest{}, password) }
		users, active, stop := startRecording(b, 1, access.Open(), access.Open())
		expect("")
		users.set(usersWith(t, 1, "first"))
		expect("first")

		t.Log("the location fails")
		b.down.Store(true)
		users.set(usersWith(t, 2, "second"))
		require.Contains(t, active.status().Problem.Message, "the latest users are not in the backup location")
		b.down.Store(false)
		time.Sleep(usersRetryDelay)
		synctest.Wait()
		require.Nil(t, active.status().Problem)
		expect("second")

		t.Log("the node stops before it retries")
		b.down.Store(true)
		users.set(usersWith(t, 4, "fourth"))
		b.down.Store(false)
		stop()
		expect("fourth")

		t.Log("the next manager is behind")
		users, _, stop = startRecording(b, 1, usersWith(t, 3, "third"), usersWith(t, 4, "fourth"))
		expect("fourth")
		users.set(usersWith(t, 4, "fourth"))
		stop()
		require.Len(t, b.objects, 3+3)

		t.Log("the volumes are rolled back, and the users are changed again")
		users, _, stop = startRecording(b, 1, usersWith(t, 1, "first"), usersWith(t, 1, "first"))
		defer stop()
		expect("fourth")
		users.set(usersWith(t, 2, "second"))
		expect("second")
		users.set(usersWith(t, 3, "again"))
		expect("again")

		t.Log("the last record is damaged")
		b.objects[userRecordKey{"a", 1, 3}.name()] = nil
		time.Sleep(usersCheckInterval)
		synctest.Wait()
		expect("again")
	})
}

func TestRecordsOfUsersExpireWithTheBackupsExceptTheLast(t *testing.T) {
	for keepDays, want := range map[int]int{0: 3, 1: 1} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(day))
			b := newMemBucket()
			users, _, stop := startRecording(b, keepDays, access.Open(), access.Open())
			for revision := 1; revision <= 3; revision++ {
				users.set(usersWith(t, revision, "secret"))
			}
			time.Sleep(48 * time.Hour)
			stop()
			require.Len(t, b.objects, want)
			require.Equal(t, userRecordKey{"a", 0, 3}.name(), slices.Max(slices.Collect(maps.Keys(b.objects))))
		})
	}
}
