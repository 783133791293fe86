package backup_test

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket/buckettest"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

const (
	clusterB = "b000000000000002"
)

func reasonOf(t *testing.T, err error) cluster.BackupReason {
	var p *cluster.BackupProblem
	require.ErrorAs(t, err, &p)
	return p.Reason
}

func TestBackupRoundTrip(t *testing.T) {
	for name, b := range map[string]bucket.Bucket{"folder": OpenDirBucket(t, t.TempDir()), "S3": buckettest.New(t).Open(t)} {
		t.Run(name, func(t *testing.T) {
			want := Save(t, b, ClusterA, "first", Day, 1000)
			m, err := backup.Load(t.Context(), b, ClusterA, "first")
			require.NoError(t, err)
			require.Equal(t, want, m)
			require.NoError(t, Verify(t, b, m))

			all, err := backup.List(t.Context(), b, ClusterA)
			require.NoError(t, err)
			require.Len(t, all, 1)
			require.NotZero(t, all[0].Verified)
			require.Greater(t, all[0].Stored, uint64(m.Partitions[0].Size))
			all[0].Verified, all[0].Stored = 0, 0
			require.Equal(t, cluster.Backup{
				Name: "first", ClusterID: ClusterA, Taken: At(Day), RestorableTo: At(Day), Keys: 2000, Bytes: 200, Partitions: 2, Version: "v0.3.0",
			}, all[0])

			var problem *cluster.BackupProblem
			require.ErrorAs(t, (&backup.Manifest{Name: "first", ClusterID: ClusterA}).Save(t.Context(), b), &problem, "the name is taken")

			require.NoError(t, backup.Delete(t.Context(), b, ClusterA, "first"))
			require.NoError(t, b.List(t.Context(), "", func(o bucket.Object) error { return errors.New(o.Name + " is left") }))
			_, err = backup.Load(t.Context(), b, ClusterA, "first")
			require.Equal(t, cluster.BackupNotFound, reasonOf(t, err))
		})
	}
}

func TestFailedSnapshotLeavesNoObject(t *testing.T) {
	b := OpenDirBucket(t, t.TempDir())
	broken := errors.New("the store was discarded")
	_, _, err := backup.PutSnapshot(t.Context(), b, "state", func(w io.Writer) error {
		_, err := w.Write(make([]byte, 1<<20))
		return errors.Join(err, broken)
	})
	require.ErrorIs(t, err, broken)
	_, err = b.Get(t.Context(), "state")
	require.ErrorIs(t, err, bucket.ErrNotFound)
}

func TestBucketErrorAbortsSnapshotUpload(t *testing.T) {
	dir := t.TempDir()
	b := OpenDirBucket(t, dir)
	require.NoError(t, os.Remove(dir))
	_, _, err := backup.PutSnapshot(t.Context(), b, "state", func(w io.Writer) error {
		for {
			if _, err := w.Write(make([]byte, 1<<20)); err != nil {
				return err
			}
		}
	})
	require.Equal(t, cluster.BackupBucketNotFound, backup.ProblemOf(err).Reason)
}

// Damage is reported when the backup is read, detected by a listing if it changes a size, and recorded by Verify.
func TestDamageIsDetected(t *testing.T) {
	change := func(by func(content []byte) []byte) func(t *testing.T, name string) {
		return func(t *testing.T, name string) {
			content, err := os.ReadFile(name)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(name, by(content), 0o600))
		}
	}
	for name, test := range map[string]struct {
		do     func(t *testing.T, name string)
		listed bool
	}{
		"missing": {func(t *testing.T, name string) { require.NoError(t, os.Remove(name)) }, true},
		"short":   {change(func(c []byte) []byte { return c[:len(c)-1] }), true},
		"longer":  {change(func(c []byte) []byte { return append(c, 0) }), true},
		"doubled": {change(func(c []byte) []byte { return append(c, c...) }), true},
		"empty":   {change(func([]byte) []byte { return nil }), true},
		"flipped": {change(func(c []byte) []byte { c[len(c)/2] ^= 1; return c }), false},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			b := OpenDirBucket(t, dir)
			m := Save(t, b, ClusterA, "bad", Day, 100)
			Save(t, b, ClusterA, "good", Day.Add(-time.Hour), 100)
			test.do(t, filepath.Join(dir, backup.SnapshotObjectName(ClusterA, "bad", m.Attempt, 1)))

			all, err := backup.List(t.Context(), b, ClusterA)
			require.NoError(t, err)
			require.Equal(t, test.listed, all[0].Damage != "", all[0].Damage)
			require.Equal(t, cluster.BackupDamaged, reasonOf(t, Verify(t, b, m)))
			all, err = backup.List(t.Context(), b, ClusterA)
			require.NoError(t, err)
			require.Contains(t, all[0].Damage, "00001.state.zst")
			require.Empty(t, all[1].Damage)

			for _, newest := range []string{"", backup.Latest} {
				_, _, err = backup.Find(t.Context(), b, cluster.RestoreRequest{Backup: newest})
				require.Equal(t, cluster.BackupDamaged, reasonOf(t, err))
				require.ErrorContains(t, err, "restore with --restore-backup "+ClusterA+"/good (")
			}
			_, _, err = backup.Find(t.Context(), b, cluster.RestoreRequest{Backup: "bad"})
			require.Equal(t, cluster.BackupDamaged, reasonOf(t, err))
		})
	}
}

func TestIncompleteBackupIsNotRestorable(t *testing.T) {
	dir := t.TempDir()
	b := OpenDirBucket(t, dir)
	Save(t, b, ClusterA, "half", Day, 10)
	require.NoError(t, os.Remove(filepath.Join(dir, ClusterA, "backups", "half", "manifest.json")))
	all, err := backup.List(t.Context(), b, ClusterA)
	require.NoError(t, err)
	require.True(t, all[0].Incomplete)
	require.WithinDuration(t, time.Now(), time.UnixMilli(int64(all[0].Taken)), time.Minute)
	for _, req := range []string{"", "half", ClusterA + "/half"} {
		_, _, err = backup.Find(t.Context(), b, cluster.RestoreRequest{Backup: req})
		require.Equal(t, cluster.BackupNotFound, reasonOf(t, err), req)
	}
}

func TestNewerFormatIsRejected(t *testing.T) {
	b := OpenDirBucket(t, t.TempDir())
	require.NoError(t, b.Create(t.Context(), backup.Dir(ClusterA, "new")+backup.ManifestFile,
		[]byte(`{"format": 9, "version": "v0.5.0", "name": "new", "partitions": "of another type"}`)))
	_, _, err := backup.Find(t.Context(), b, cluster.RestoreRequest{Backup: "new"})
	require.Equal(t, cluster.BackupTooNew, reasonOf(t, err))
	require.ErrorContains(t, err, "v0.5.0")
}

func TestFindSelectsRequestedBackup(t *testing.T) {
	b := OpenDirBucket(t, t.TempDir())
	Save(t, b, ClusterA, "monday", Day, 10)
	Save(t, b, ClusterA, "tuesday", Day.Add(24*time.Hour), 10)
	Save(t, b, clusterB, "tuesday", Day.Add(25*time.Hour), 10)
	Save(t, b, clusterB, "empty", Day.Add(26*time.Hour), 0)

	for name, test := range map[string]struct {
		request cluster.RestoreRequest
		want    string
		reason  cluster.BackupReason
		words   string
	}{
		"the newest is empty": {request: cluster.RestoreRequest{Cluster: clusterB}, reason: cluster.BackupNotFound,
			words: "or choose one of " + clusterB + "/tuesday, "},
		"empty backup by name":   {request: cluster.RestoreRequest{Backup: "empty"}, want: clusterB + "/empty"},
		"one name":               {request: cluster.RestoreRequest{Backup: "monday"}, want: ClusterA + "/monday"},
		"whole name":             {request: cluster.RestoreRequest{Backup: ClusterA + "/tuesday"}, want: ClusterA + "/tuesday"},
		"exact time of a backup": {request: cluster.RestoreRequest{Cluster: ClusterA, At: At(Day)}, want: ClusterA + "/monday"},
		"ambiguous name": {
			request: cluster.RestoreRequest{Backup: "tuesday"}, reason: cluster.BackupNotFound,
			words: clusterB + "/tuesday, " + ClusterA + "/tuesday",
		},
		"no such": {
			request: cluster.RestoreRequest{Backup: "sunday"}, reason: cluster.BackupNotFound, words: ClusterA + "/monday",
		},
		"not covered": {request: cluster.RestoreRequest{Cluster: ClusterA, At: At(Day.Add(time.Hour))}, reason: cluster.BackupNotCovered,
			words: "has no archived log: choose 2026-12-20T03:00:00Z (backup monday), or 2026-12-21T03:00:00Z (backup tuesday)"},
		"too early": {request: cluster.RestoreRequest{Cluster: ClusterA, At: 1}, reason: cluster.BackupNotCovered,
			words: "too early: choose 2026-12-20T03:00:00Z"},
	} {
		t.Run(name, func(t *testing.T) {
			found, m, err := backup.Find(t.Context(), b, test.request)
			if test.reason != "" {
				require.Equal(t, test.reason, reasonOf(t, err))
				require.ErrorContains(t, err, test.words)
				return
			}
			require.NoError(t, err)
			require.Equal(t, test.want, found.Restore.Backup)
			require.Equal(t, test.want, m.ClusterID+"/"+m.Name)
			require.Zero(t, found.Restore.Until)
			require.Equal(t, found.Backup.Keys, found.Restore.Keys)
		})
	}
	_, _, err := backup.Find(t.Context(), OpenDirBucket(t, t.TempDir()), cluster.RestoreRequest{})
	require.Equal(t, cluster.BackupNotFound, reasonOf(t, err), "an empty location")
}

func TestNewestIntactBackupNeverExpires(t *testing.T) {
	now := Day.Add(100 * 24 * time.Hour)
	aged := func(name string, days int, change ...func(b *cluster.Backup)) cluster.Backup {
		b := cluster.Backup{Name: name, Taken: At(now.Add(-time.Duration(days)*24*time.Hour - time.Minute))}
		for _, by := range change {
			by(&b)
		}
		return b
	}
	damaged := func(b *cluster.Backup) { b.Damage = "missing" }
	incomplete := func(b *cluster.Backup) { b.Incomplete = true }
	for name, test := range map[string]struct {
		keepDays, atLeast int
		backups           []cluster.Backup
		want              []string
	}{
		"by age":                    {14, 1, []cluster.Backup{aged("a", 1), aged("b", 13), aged("c", 14)}, []string{"c"}},
		"never":                     {0, 1, []cluster.Backup{aged("a", 1), aged("b", 1000)}, nil},
		"the last backup is kept":   {14, 0, []cluster.Backup{aged("a", 30), aged("b", 40)}, []string{"b"}},
		"at least three":            {14, 3, []cluster.Backup{aged("a", 1), aged("b", 30), aged("c", 40), aged("d", 50)}, []string{"d"}},
		"damaged ones do not count": {14, 1, []cluster.Backup{aged("a", 1, damaged), aged("b", 30), aged("c", 40)}, []string{"c"}},
		"future ones do not count":  {14, 1, []cluster.Backup{aged("a", -365), aged("b", 30), aged("c", 40)}, []string{"c"}},
		"incomplete backups are deleted after a day": {
			14, 1, []cluster.Backup{aged("a", 0, incomplete), aged("b", 1, incomplete), aged("c", 2)}, []string{"b"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, b := range backup.Expired(test.backups, cluster.Backups{KeepDays: test.keepDays, KeepAtLeast: test.atLeast}, now) {
				got = append(got, b.Name)
			}
			require.Equal(t, test.want, got)
		})
	}
}

func TestCheckName(t *testing.T) {
	for _, name := range []string{"before-release", "2026-12-20T03.00.00Z", "a"} {
		require.NoError(t, backup.CheckName(name), name)
	}
	for _, name := range []string{"", "latest", ".", "..", ".x", "a/b", "a b", "ä", string(make([]byte, 64))} {
		require.Error(t, backup.CheckName(name), name)
		require.NoError(t, backup.Delete(context.Background(), nil, ClusterA, name), "deleting a missing backup succeeds")
	}
}

// A catalog rereads only the objects that have changed.
func TestCatalogCachesManifests(t *testing.T) {
	s := buckettest.New(t)
	b := s.Open(t)
	m := Save(t, b, ClusterA, "one", Day, 10)
	cat := backup.NewCatalog(b, ClusterA)
	first, err := cat.List(t.Context())
	require.NoError(t, err)
	gets := s.CountReads()
	second, err := cat.List(t.Context())
	require.NoError(t, err)
	require.Equal(t, first, second)
	require.Zero(t, gets())
	require.NoError(t, Verify(t, b, m))
	third, err := cat.List(t.Context())
	require.NoError(t, err)
	require.NotZero(t, third[0].Verified)
}

func TestBackupsOfEarlierBuilds(t *testing.T) {
	golden.Read(t, "backup", func(t *testing.T) []byte {
		dir := t.TempDir()
		b := OpenDirBucket(t, dir)
		m := Save(t, b, ClusterA, "golden", Day, 50)
		m.Format = backup.Format
		m.Splits = []ring.Split{{Done: true}}
		m.Partitions[0].Extent = 1 // into partition 1
		require.NoError(t, b.Delete(t.Context(), backup.Dir(ClusterA, "golden")+backup.ManifestFile))
		require.NoError(t, m.Save(t.Context(), b))
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		b := OpenDirBucket(t, golden.Unpack(t, content))
		found, m, err := backup.Find(t.Context(), b, cluster.RestoreRequest{At: At(Day)})
		require.NoError(t, err)
		require.Equal(t, uint64(100), found.Backup.Keys)
		require.NoError(t, Verify(t, b, m))
		r, err := backup.OpenSnapshot(t.Context(), b, m, 1)
		require.NoError(t, err)
		defer r.Close()
		s := store.New(0)
		require.NoError(t, s.Restore(r))
		it, ok := s.Get([]byte("key-1-49"))
		require.True(t, ok)
		require.Equal(t, "value 49", string(it.Value))
	})
}
