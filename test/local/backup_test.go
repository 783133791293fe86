package local

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket/buckettest"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/stepapp"
)

func TestALocationAloneProtectsTheCluster(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	c := start(t, "--nodes", "1", "--backup", backups)
	c.mustKvctl("put", "apple", "123")
	c.awaitOutput(`"verified"`, "backup", "ls", "--output", "json")
	require.Contains(t, c.mustKvctl("backup", "ls", "--output", "json"), `"schedule": "0 3 * * *"`)
	c.mustKvctl("put", "pear", "456")
	c.mustKvctl("doctor")
	c.stop()

	restored := start(t, "--nodes", "1", "--restore", backups)
	require.Regexp(t, `(?s)123.*456`, restored.mustKvctl("redis", "MGET", "apple", "pear"))
}

func TestWhatWasRevokedStaysRevokedAfterARestore(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	c := start(t, "--nodes", "1", "--backup", backups, "--backup-log", "0")
	admin := c.redis(c.nodes[0].RESP)
	do := func(args ...any) { require.NoError(t, admin.Do(t.Context(), args...).Err()) }
	do("SET", "apple", "123")
	do("ACL", "SETUSER", "contractor", "on", ">hired", "~*", "+@all")
	do("ACL", "SETUSER", "app", "on", ">leaked", "~*", "+@all")
	c.mustKvctl("backup", "now", "--name", "before")
	do("ACL", "DELUSER", "contractor")
	do("ACL", "SETUSER", "app", "resetpass", ">current")
	c.stop()

	for _, old := range []bool{false, true} {
		restored := start(t, "--nodes", "1", "--restore", backups, "--restore-backup", "before", fmt.Sprint("--restore-old-users=", old))
		for login, want := range map[[2]string]bool{{"contractor", "hired"}: old, {"app", "leaked"}: old, {"app", "current"}: !old} {
			client := redis.NewClient(&redis.Options{Addr: restored.nodes[0].RESP, Username: login[0], Password: login[1]})
			require.Equal(t, want, client.Get(t.Context(), "apple").Val() == "123", "%s, old users: %t", login, old)
			require.NoError(t, client.Close())
		}
		restored.stop()
	}
}

// The last element of both directories is the same.
func TestClustersWithoutANameAreToldApart(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	run := func(value string) *cluster {
		port, err := localcluster.FreePort(1)
		require.NoError(t, err)
		c := &cluster{t: t, dir: filepath.Join(t.TempDir(), "data"), port: port, flags: []string{"--nodes", "1", "--backup", backups}}
		c.start()
		c.mustKvctl("put", "v", value)
		c.mustKvctl("backup", "now")
		c.mustKvctl("doctor") // the other cluster is no predecessor
		c.stop()
		return c
	}
	if testing.Short() {
		t.Skip("slow: starts real processes")
	}
	first := run("first")
	run("second")
	host, err := os.Hostname()
	require.NoError(t, err)
	restored := start(t, "--nodes", "1", "--restore", backups, "--restore-cluster", host+":"+first.dir)
	require.Equal(t, "v -> first\n", restored.mustKvctl("get", "v"))
}

// With one replica, a moved partition's last entries are only on the node that it leaves. The archive interval is longer than the
// test, so they are archived at the move and at shutdown, or not at all.
func TestArchiveSurvivesMoveAndShutdown(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	c := start(t, "--nodes", "1", "--partitions", "4", "--backup", backups, "--backup-log", "60s")
	client := c.redis(fmt.Sprintf("127.0.0.1:%d", c.port))
	write := func(round string) {
		for i := range 20 {
			require.NoError(t, client.Set(t.Context(), fmt.Sprint(round, i), "v", 0).Err())
		}
	}
	c.mustKvctl("backup", "now")
	write("before")
	c.mustKvctl("addnode", "n2")
	write("after")
	c.stop()

	restored := start(t, "--nodes", "1", "--restore", backups)
	require.EqualValues(t, 40, restored.redis(fmt.Sprintf("127.0.0.1:%d", restored.port)).DBSize(t.Context()).Val())
}

func TestBackupAndLogAreRestoredFromObjectStores(t *testing.T) {
	t.Parallel()
	buckettest.ForEachService(t, func(t *testing.T, newStore buckettest.Service) {
		store := newStore(t).Options
		location := store.URL + "/shop?endpoint=" + store.Endpoint
		c := start(t, "--nodes", "1", "--backup", location, "--backup-log", "1s", "--backup-credentials", store.Credentials)
		c.mustKvctl("put", "early", "in the backup")
		c.mustKvctl("backup", "now")
		c.mustKvctl("put", "late", "in the log")
		c.stop()

		restored := start(t, "--nodes", "1", "--restore", location, "--restore-credentials", store.Credentials)
		require.Regexp(t, `(?s)in the backup.*in the log`, restored.mustKvctl("redis", "MGET", "early", "late"))
	})
}

// A search does not read the snapshots, so the node is the first to find this damage.
func TestRestoreOfACorruptBackupFailsAndNamesAnother(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	c := start(t, "--nodes", "1", "--partitions", "1", "--backup", backups)
	client := c.redis(fmt.Sprintf("127.0.0.1:%d", c.port))
	for _, name := range []string{"one", "two"} {
		require.NoError(t, client.Set(t.Context(), "v", name, 0).Err())
		c.mustKvctl("backup", "now", "--name", name)
	}
	c.stop()
	snapshots, err := filepath.Glob(backups + "/*/backups/two/*/*.zst")
	require.NoError(t, err)
	content, err := os.ReadFile(snapshots[0])
	require.NoError(t, err)
	content[len(content)/2] ^= 1
	require.NoError(t, os.WriteFile(snapshots[0], content, 0o600))

	port, err := localcluster.FreePort(1)
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	args := []string{"local", "--dir", t.TempDir(), "--port", strconv.Itoa(port), "--nodes", "1", "--restore", backups}
	out, err := exec.CommandContext(ctx, kvctl(), args...).CombinedOutput()
	require.EqualError(t, err, "exit status 1", "%s", out)
	require.Regexp(t, `(?s)backup two is damaged.*--restore-backup\s+\w+/one`, string(out))
}

// Each start is in a new directory, as after the loss of the cluster.
func TestOneCommandRecoversAgainAndAgain(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	run := func(name, want, next string, flags ...string) (clusterID string) {
		c := start(t, append(flags, "--nodes", "1", "--partitions", "1", "--backup", backups, "--backup-cluster-name", name,
			"--restore", backups, "--restore-if-exists")...)
		defer c.stop()
		client := c.redis(fmt.Sprintf("127.0.0.1:%d", c.port))
		require.Equal(t, want, client.Get(t.Context(), "v").Val())
		require.NoError(t, client.Set(t.Context(), "v", next, 0).Err())
		c.mustKvctl("backup", "now", "--name", next)
		return c.status().ClusterID
	}
	first := run("shop", "", "first")
	run("blog", "", "other")
	run("shop", "first", "second", "--restore-cluster", first)
	run("shop", "second", "third", "--restore-cluster", first)
	run("shop", "first", "fourth", "--restore-backup", "first")
	run("shop", "fourth", "fifth")
}

func TestOneCommandRecoversTwiceWhileTheApplicationWrites(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	flags := []string{"--nodes", "1", "--partitions", "2", "--backup", backups, "--backup-log", "1s", "--backup-cluster-name", "shop",
		"--restore", backups, "--restore-if-exists"}
	c, step := start(t, flags...), int64(0)
	for range 2 {
		client := c.redis(c.nodes[0].RESP)
		app := stepapp.Start(t, client, step)
		app.Work(t)
		c.mustKvctl("backup", "now", "--name", "base")
		archived := app.Work(t)
		at := time.Now().Add(time.Millisecond).UTC().Format(time.RFC3339Nano)
		require.Eventually(t, func() bool { _, err := c.kvctl("get", "step", "--at", at); return err == nil }, waitTimeout, 200*time.Millisecond)
		c.kill()
		_ = client.Close() // the next cluster may get the same port

		c = start(t, flags...)
		step = stepapp.RequireState(t, c.redis(c.nodes[0].RESP), archived)
	}
	c.stop()
}

func TestRestoreKeysNamesKeysWhoseEarlierValueHasExpired(t *testing.T) {
	t.Parallel()
	c := start(t, "--nodes", "1", "--backup", t.TempDir())
	client := c.redis(fmt.Sprintf("127.0.0.1:%d", c.port))
	var name string
	for try, ttl := 0, 300*time.Millisecond; name == ""; try, ttl = try+1, 2*ttl { // until a backup contains the key
		require.NoError(t, client.Set(t.Context(), "session", "old", ttl).Err())
		c.mustKvctl("backup", "now", "--name", fmt.Sprint("try", try))
		if client.Exists(t.Context(), "session").Val() == 1 {
			name = fmt.Sprint("try", try)
		}
	}
	require.Eventually(t, func() bool { return client.SetNX(t.Context(), "session", "new", 0).Val() }, waitTimeout, 20*time.Millisecond)
	args := []string{"restore-keys", "--prefix", "", "--at", name}
	out, err := c.kvctl(args...)
	require.Error(t, err)
	require.Contains(t, out, "expired session")
	c.mustKvctl(append(args, "--expired", "keep")...)
	require.Equal(t, "new", client.Get(t.Context(), "session").Val())
	c.mustKvctl(append(args, "--expired", "delete")...)
	require.Zero(t, client.Exists(t.Context(), "session").Val())
}
