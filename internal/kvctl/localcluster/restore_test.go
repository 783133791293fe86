package localcluster

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func restoreOf(backup string) *Restore {
	return &Restore{
		RestoreRequest: cluster.RestoreRequest{Location: cluster.BackupLocation{URL: "file:///b"}, Backup: backup}, Credentials: "/keys",
	}
}

func TestNewClusterRestoresBackup(t *testing.T) {
	dir := t.TempDir()
	r := run(t, Options{Dir: dir, Restore: restoreOf("nightly")})
	r.planner.mu.Lock()
	require.Equal(t, "c0/nightly", r.planner.spec.Restore.Backup)
	r.planner.mu.Unlock()
	require.NoError(t, r.Cluster.persistState())
	r.stop()

	// Repeating the command resumes the restore; a different one must fail instead of appearing to succeed.
	run(t, Options{Dir: dir, Port: r.options.Port, Restore: restoreOf("nightly")}).stop()
	run(t, Options{Dir: dir, Port: r.options.Port}).stop()
	_, err := Open(Options{Dir: dir, Port: r.options.Port, Restore: restoreOf("other")})
	require.ErrorContains(t, err, dir+" already contains a cluster")
}

func restoreAt(hour int) *Restore {
	r := restoreOf("nightly")
	r.At = cluster.MillisOf(time.Date(2026, 12, 20, hour, 0, 0, 0, time.UTC))
	return r
}

func TestRestoreReportsItsBackupAndTime(t *testing.T) {
	for point, restore := range map[string]*Restore{"03:00": restoreOf("nightly"), "04:00": restoreAt(4)} {
		out, err := os.Create(filepath.Join(t.TempDir(), "output"))
		require.NoError(t, err)
		logger := slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelWarn})) // the default of kvctl local
		run(t, Options{Dir: t.TempDir(), Restore: restore, Logger: logger}).stop()
		require.NoError(t, out.Close())
		printed, err := os.ReadFile(out.Name())
		require.NoError(t, err)
		require.Contains(t, string(printed), "backup=c0/nightly restorePoint=2026-12-20T"+point+":00.000Z")
	}
}

func TestRestoreToAnotherTimeSaysHowToResumeTheFirst(t *testing.T) {
	dir := t.TempDir()
	r := run(t, Options{Dir: dir, Restore: restoreAt(4)})
	require.NoError(t, r.Cluster.persistState())
	r.stop()
	_, err := Open(Options{Dir: dir, Port: r.options.Port, Restore: restoreAt(5)})
	require.ErrorContains(t, err, "2026-12-20T04:00:00Z")
	require.ErrorContains(t, err, "omit the --restore flags")
}

func TestDownloadsDoNotCountTowardTheTotalsOfOtherNodes(t *testing.T) {
	downloading := &cluster.NodeStatus{Restore: &cluster.RestoreProgress{Done: 90}}
	loading := &cluster.NodeStatus{Restore: &cluster.RestoreProgress{Done: 5, Total: 100}}
	require.Equal(t, &cluster.RestoreProgress{Done: 180}, Restoring([]*cluster.NodeStatus{downloading, downloading}))
	require.Equal(t, &cluster.RestoreProgress{Done: 10, Total: 200},
		Restoring([]*cluster.NodeStatus{downloading, loading, downloading, loading}))
}

func TestAClusterStartsEmptyIfItsBackupIsOptional(t *testing.T) {
	dir, optional := t.TempDir(), restoreOf("")
	optional.IfExists, optional.Cluster = true, "blog"
	r := run(t, Options{Dir: dir, Restore: optional})
	r.planner.mu.Lock()
	require.Nil(t, r.planner.spec.Restore)
	require.NotZero(t, r.planner.spec.Partitions)
	r.planner.mu.Unlock()
	require.NoError(t, r.Cluster.persistState())
	r.stop()
	other := *optional
	other.Cluster = "shop"
	run(t, Options{Dir: dir, Port: r.options.Port, Restore: &other}).stop()
}

func TestAnOptionalRestoreNeedsAName(t *testing.T) {
	dir, optional := t.TempDir(), restoreOf("")
	optional.IfExists = true
	unnamed := &Backups{Backups: cluster.Backups{Location: cluster.BackupLocation{URL: "file://" + t.TempDir()}}}
	selected := *optional
	selected.Cluster = "shop"
	for _, o := range []Options{{Restore: optional}, {Restore: optional, Backups: unnamed}, {Restore: &selected, Backups: unnamed}} {
		o.Dir, o.Nodes = dir, 1
		o.Port, _ = FreePort(1)
		_, err := Open(o)
		require.ErrorContains(t, err, "add --backup-cluster-name")
	}

	r := run(t, Options{Dir: dir, Backups: unnamed})
	require.NoError(t, r.Cluster.persistState())
	r.stop()
	run(t, Options{Dir: dir, Port: r.options.Port, Restore: optional, Backups: unnamed}).stop() // an existing cluster restores nothing
}

func TestSettingsSavedByAnEarlierReleaseGetTheDefaults(t *testing.T) {
	dir := t.TempDir()
	r := run(t, Options{Dir: dir})
	require.NoError(t, r.Cluster.persistState())
	r.stop()
	w, err := loadState(dir)
	require.NoError(t, err)
	location := cluster.BackupLocation{URL: "s3://b"}
	w.Backups = &Backups{Backups: cluster.Backups{
		Location: location, LogSeconds: 2, KeepAtLeast: 3, Identity: cluster.Identity{Name: filepath.Base(dir)},
	}}
	require.NoError(t, w.save(dir))

	again := run(t, Options{Dir: dir, Port: r.options.Port})
	again.stop()
	host, err := os.Hostname()
	require.NoError(t, err)
	require.Equal(t, cluster.Backups{
		Location: location, Schedule: "0 3 * * *", LogSeconds: 2, KeepAtLeast: 3, Verify: cluster.VerifyWeekly,
		Identity: cluster.DirectoryIdentity(host, dir),
	}, again.planner.spec.Settings.Backups)
}

func TestAMissingShareIsNotAnEmptyLocation(t *testing.T) {
	share := filepath.Join(t.TempDir(), "share")
	location := cluster.BackupLocation{URL: "file://" + share + "/backups"}
	port, err := FreePort(1)
	require.NoError(t, err)
	_, err = Open(Options{
		Dir: t.TempDir(), Port: port, Nodes: 1,
		Backups: &Backups{Backups: cluster.Backups{Location: location, Identity: cluster.Identity{Name: "shop"}}},
		Restore: &Restore{RestoreRequest: cluster.RestoreRequest{Location: location, IfExists: true}},
	})
	require.ErrorContains(t, err, "mount the volume")
	require.NoDirExists(t, share)
}

func TestMissingBackupPreventsBootstrap(t *testing.T) {
	port, err := FreePort(1)
	require.NoError(t, err)
	binary, err := os.Executable()
	require.NoError(t, err)
	t.Setenv(fakeNode, "polite")
	o := Options{Dir: t.TempDir(), Port: port, Nodes: 1, Binary: binary, Restore: restoreOf("missing")}
	c, err := Open(o)
	require.NoError(t, err)
	planner := &fakePlanner{changed: make(chan struct{})}
	c.planner = planner
	err = c.Run(t.Context())
	require.ErrorContains(t, err, "no cluster was created: there is no backup missing")
	require.Zero(t, planner.spec.Partitions, "the coordinator received no spec")
	require.NoError(t, c.Close())
	require.NoFileExists(t, filepath.Join(o.Dir, stateFile))
}

func TestBackupSettingsArePersisted(t *testing.T) {
	dir := t.TempDir()
	wanted := &Backups{Complete: true, Credentials: "/keys", Backups: cluster.Backups{
		Location: cluster.BackupLocation{URL: "file://" + t.TempDir()}, KeepDays: 7, Identity: cluster.Identity{Name: filepath.Base(dir)},
	}}
	r := run(t, Options{Dir: dir, Backups: wanted})
	require.NoError(t, r.Cluster.persistState())
	r.stop()
	again := run(t, Options{Dir: dir, Port: r.options.Port})
	again.planner.mu.Lock()
	require.Equal(t, wanted.Backups, again.planner.spec.Settings.Backups)
	again.planner.mu.Unlock()
	require.Equal(t, []string{"RINGKV_BACKUP_CREDENTIALS=/keys"}, again.desired.backupEnvironment())
	again.stop()
	last := run(t, Options{Dir: dir, Port: r.options.Port, Backups: &Backups{}})
	last.stop()
	w, err := loadState(dir)
	require.NoError(t, err)
	require.Equal(t, &Backups{}, w.Backups)
}

func TestRestoreUsesTheBackupCredentialsForTheSameLocation(t *testing.T) {
	location := cluster.BackupLocation{URL: "s3://b"}
	d := desiredState{
		Backups: &Backups{Backups: cluster.Backups{Location: location}, Credentials: "/keys"},
		Restore: &Restore{RestoreRequest: cluster.RestoreRequest{Location: location}},
	}
	require.Contains(t, d.backupEnvironment(), "RINGKV_RESTORE_CREDENTIALS=/keys")
	d.Restore.Location.Endpoint = "https://other.example"
	require.NotContains(t, d.backupEnvironment(), "RINGKV_RESTORE_CREDENTIALS=/keys")
}
