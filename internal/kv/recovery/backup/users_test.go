package backup_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

func saveUsers(t *testing.T, b bucket.Bucket, of BackupSpec, revision int, password string) backup.UserRecordKey {
	key := backup.UserRecordKey{ClusterID: of.ID, Revision: uint64(revision)}
	record := backup.UserRecord{
		Format: backup.UserRecordFormat, At: At(Day.Add(time.Duration(of.Hour) * time.Hour)),
		Identity: IdentityOf(of.Name), RestoredFrom: of.From,
		Users: UsersWith(t, revision, password).Encode(),
	}
	require.NoError(t, record.Save(t.Context(), b, key))
	return key
}

func TestARestoreWithoutRecordsTakesTheNewestUsersThatCanBeRead(t *testing.T) {
	b := NewMemBucket()
	c := &Counters{Cluster: NewCluster(t, b)}
	c.Count(1)
	c.Complete("open")
	c.ChangeUsers("first")
	c.ArchiveAll()
	first := At(c.Now)
	c.ChangeUsers("second")
	c.ArchiveAll()
	c.Count(1)
	c.Complete("newest")
	RequirePassword(t, b, cluster.RestoreRequest{Backup: "open"}, "second")
	c.ChangeUsers("third")
	c.ArchiveAll()
	c.ChangeUsers("fourth")
	c.ArchiveAll()

	RequirePassword(t, b, cluster.RestoreRequest{}, "fourth")
	RequirePassword(t, b, cluster.RestoreRequest{Backup: "open"}, "fourth")
	RequirePassword(t, b, cluster.RestoreRequest{At: first}, "fourth")
	RequirePassword(t, b, cluster.RestoreRequest{At: first, OldUsers: true}, "first")
	RequirePassword(t, b, cluster.RestoreRequest{Backup: "open", OldUsers: true}, "")

	for object, want := range map[string]string{
		backup.SnapshotObjectName(ClusterA, "newest", "1", 0): "fourth", backup.LogName(ClusterA, "n0", c.Now): "third",
	} {
		broken := b.Clone()
		broken.Objects[object] = Damages["flipped late"](b.Objects[object])
		RequirePassword(t, broken, cluster.RestoreRequest{Backup: "open"}, want)
	}

	saveUsers(t, b, BackupSpec{ID: ClusterA}, 1, "first") // before a downgrade
	RequirePassword(t, b, cluster.RestoreRequest{Backup: "open"}, "fourth")
}

func TestARestoreKeepsAChangeOfUsersThatHasNoRecordYet(t *testing.T) {
	b := NewMemBucket()
	c := &Counters{Cluster: NewCluster(t, b)}
	c.ChangeUsers("first")
	m := c.BackUp("only")
	m.BatchFormat = formats.UserRecords
	Resave(t, b, m)
	saveUsers(t, b, BackupSpec{ID: ClusterA}, 1, "first")
	c.Archived = len(c.Batches[0])
	c.ChangeUsers("second")
	c.ArchiveAll()
	RequirePassword(t, b, cluster.RestoreRequest{}, "second")
}

// Each cluster has a record whose password is its ID. The restore is of the first backup of cluster a.
func TestTheLatestUsersAreThoseOfTheLastSuccessor(t *testing.T) {
	a := BackupSpec{"a", "shop", "", 1}
	for name, test := range map[string]struct {
		backups, withoutBackup []BackupSpec
		promotion              string // of b, from a
		want                   string
	}{
		"alone":                      {backups: []BackupSpec{a}, want: "a"},
		"recovered twice":            {backups: []BackupSpec{a, {"b", "shop", "a", 2}, {"c", "shop", "b", 3}}, want: "c"},
		"recovered from an ancestor": {backups: []BackupSpec{{"x", "shop", "", 0}, {"a", "shop", "x", 1}, {"b", "shop", "x", 2}}, want: "b"},
		"lost before its backup":     {backups: []BackupSpec{a}, withoutBackup: []BackupSpec{{"b", "shop", "a", 2}}, want: "b"},
		"recovered on another host":  {backups: []BackupSpec{{"a", "h:/data", "", 1}, {"b", "i:/data", "a", 2}}, want: "b"},
		"copied to another place":    {backups: []BackupSpec{{"a", "h:/a/data", "", 1}, {"b", "h:/b/data", "a", 2}}, want: "a"},
		"a trial":                    {backups: []BackupSpec{a, {"b", "trial", "a", 2}}, want: "a"},
		"a trial with the same name": {backups: []BackupSpec{a, {"b", "shop", "a", 2}, {"a", "shop", "", 3}, {"b", "shop", "a", 4}}, want: "a"},
		"started empty":              {backups: []BackupSpec{a, {"b", "shop", "", 2}}, want: "a"},
		"restored from a stranger":   {backups: []BackupSpec{a, {"b", "shop", "x", 2}}, want: "a"},
		"a failover":                 {backups: []BackupSpec{a, {"b", "west", "a", 2}, {"a", "shop", "", 3}}, promotion: "true", want: "b"},
		"a switchover":               {backups: []BackupSpec{a, {"b", "west", "a", 2}}, promotion: "false", want: "b"},
		"switched back":              {backups: []BackupSpec{a, {"b", "west", "a", 2}, {"a", "shop", "", 3}}, promotion: "false", want: "a"},
		"promoted elsewhere":         {backups: []BackupSpec{a}, promotion: "true", want: "a"},
		"promoted and recovered":     {backups: []BackupSpec{a, {"b", "west", "a", 2}, {"c", "west", "b", 3}}, promotion: "true", want: "c"},
	} {
		t.Run(name, func(t *testing.T) {
			b := SaveAll(t, test.backups...)
			for i, one := range slices.Concat(test.backups, test.withoutBackup) {
				saveUsers(t, b, one, 1+i, one.ID)
			}
			if test.promotion != "" {
				timeline := fmt.Appendf(nil, `{"number":2,"primary":"b","failover":%s}`, test.promotion)
				require.NoError(t, b.Create(t.Context(), "a"+backup.TimelineObject, timeline))
			}
			RequirePassword(t, b, cluster.RestoreRequest{Backup: "a/" + Day.Add(time.Hour).Format(backup.NameLayout)}, test.want)
		})
	}
}

func TestARestoreDoesNotFallBackFromACorruptRecordOfUsers(t *testing.T) {
	b := NewMemBucket()
	Save(t, b, "a", "only", Day, 1)
	saveUsers(t, b, BackupSpec{ID: "a"}, 1, "revoked")
	name := saveUsers(t, b, BackupSpec{ID: "a"}, 2, "current").Name()
	intact := b.Objects[name]
	for i := range len(intact) - 1 {
		b.Objects[name] = intact[:i]
		_, _, err := backup.Find(t.Context(), b, cluster.RestoreRequest{})
		require.ErrorContains(t, err, "add --restore-old-users")
	}
	b.Objects[name] = []byte(strings.Replace(string(intact), `"on"`, `"no"`, 1))
	_, _, err := backup.Find(t.Context(), b, cluster.RestoreRequest{})
	require.Equal(t, cluster.BackupDamaged, reasonOf(t, err))
	RequirePassword(t, b, cluster.RestoreRequest{OldUsers: true}, "")

	Save(t, b, "other", "own", Day, 1)
	RequirePassword(t, b, cluster.RestoreRequest{Cluster: "other"}, "")
}

func TestRecordsOfUsersOfAllGenerationsAreRestored(t *testing.T) {
	golden.Read(t, "users", func(t *testing.T) []byte {
		dir := t.TempDir()
		b := OpenDirBucket(t, dir)
		Save(t, b, "a", "only", Day, 1)
		saveUsers(t, b, BackupSpec{"a", "shop", "", 1}, 9, "revoked")
		saveUsers(t, b, BackupSpec{"b", "shop", "a", 2}, 9, "replaced")
		saveUsers(t, b, BackupSpec{"b", "shop", "a", 3}, 10, "current")
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		b := OpenDirBucket(t, golden.Unpack(t, content))
		m, err := backup.Load(t.Context(), b, "a", "only")
		require.NoError(t, err)
		m.Identity = IdentityOf("shop")
		Resave(t, b, m)
		RequirePassword(t, b, cluster.RestoreRequest{}, "current")
	})
}
