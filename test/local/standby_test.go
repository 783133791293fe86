package local

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket/buckettest"
	"github.com/ringkv/ringkv/test/long"
)

func (c *cluster) requireFailure(text string, args ...string) {
	c.t.Helper()
	out, err := c.kvctl(args...)
	require.Error(c.t, err, out)
	require.Contains(c.t, strings.Join(strings.Fields(out), " "), text)
}

func (c *cluster) awaitOutput(text string, args ...string) {
	c.t.Helper()
	require.Eventually(c.t, func() bool {
		out, _ := c.kvctl(args...)
		return strings.Contains(out, text)
	}, waitTimeout, 100*time.Millisecond, "kvctl %s does not print %q", args, text)
}

func (c *cluster) httpAddress() string { return "http://" + c.status().Nodes[0].HTTP }

func TestLostReportsWhatFailoverLeftBehind(t *testing.T) {
	t.Parallel()
	library := func(name string) []string {
		return []string{"redis", "FUNCTION", "LOAD", fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() end)", name)}
	}
	east, login := start(t, "--nodes", "1", "--secure"), t.TempDir()
	password, err := os.ReadFile(filepath.Join(east.dir, "secure", "password"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(login, "password"), password, 0o600))
	east.awaitOutput("OK", "redis", "MSET", "kept", "1", "deleted", "1")
	east.mustKvctl(library("early")...)
	east.mustKvctl("redis", "FT.CREATE", "early", "SCHEMA", "f", "TAG")
	east.requireFailure("write https://127.0.0.1:7003 or", "local", "--follow", "127.0.0.1:7003")
	west := start(t, "--nodes", "1", "--secure", "--follow", east.httpAddress(), "--follow-login", login)
	west.mustKvctl("standby", "wait")

	// These log in with the standby's own password.
	require.Contains(t, west.mustKvctl("redis", "ROLE"), "slave")
	require.Contains(t, west.mustKvctl("redis", "HELLO"), "replica")
	west.requireFailure("pass --stale", "dump")
	west.requireFailure("layout of its primary", "setdatabases", "Whole")
	west.requireFailure("serves no watches", "watch", "kept", "--for", "1m")
	require.Regexp(t, `(?s)"kept".*"index":"early".*"library":"early"`, west.mustKvctl("dump", "--stale"))

	west.mustKvctl("standby", "follow", west.httpAddress()) // it loses its primary
	west.awaitOutput("PrimaryUnreachable", "standby", "status")
	east.mustKvctl("redis", "MSET", "added", "1", "both", "1")
	east.mustKvctl("redis", "DEL", "deleted")
	east.mustKvctl(library("late")...)
	east.mustKvctl("redis", "FT.CREATE", "recent", "SCHEMA", "f", "TAG")
	east.mustKvctl("user", "add", "newcomer")
	west.mustKvctl("standby", "failover", "--yes")
	west.mustKvctl("standby", "follow", east.httpAddress())
	west.awaitOutput("(Superseded)", "standby", "status")

	west.mustKvctl("redis", "SET", "both", "2")
	east.requireFailure("but the new primary is", "standby", "lost", "--primary", east.httpAddress())
	east.requireFailure("check that it is the HTTP port", "standby", "lost", "--primary", "https://"+west.status().Nodes[0].HTTP)
	lost := east.mustKvctl("standby", "lost", "--primary", west.httpAddress())
	for _, text := range []string{
		`"key":"added"`, `"library":"late"`, `"index":"recent"`, "user newcomer", `deleted from database 0: "deleted"`,
	} {
		require.Contains(t, lost, text)
	}
	require.Contains(t, lost, `also written on the new primary, in database 0: "both"`)
	require.NotRegexp(t, `kept|early|default|: "added"`, lost)

	require.Eventually(t, func() bool {
		_, err := os.Stat(filepath.Join(west.dir, "secure", "extra-password"))
		return os.IsNotExist(err)
	}, waitTimeout, 50*time.Millisecond)
	require.Contains(t, west.mustKvctl("get", "kept"), "1", "the password is now in the user list")
}

func TestStandbyAndChangesWorkThroughObjectStores(t *testing.T) {
	t.Parallel()
	if !long.Enabled() {
		t.Skip("slow: a primary looks for its first standby in an object store every 10 s")
	}
	buckettest.ForEachService(t, testStandbyAndChanges)
}

func testStandbyAndChanges(t *testing.T, newStore buckettest.Service) {
	store := newStore(t).Options
	location := store.URL + "/shop?endpoint=" + store.Endpoint
	east := start(t, "--nodes", "1", "--backup", location, "--backup-log", "1s", "--backup-credentials", store.Credentials)
	west := start(t, "--nodes", "1", "--follow", location, "--follow-credentials", store.Credentials)
	east.mustKvctl("put", "first", "east")
	west.mustKvctl("standby", "verify")
	feed := []string{"changes", "--from", location, "--credentials", store.Credentials}
	changes, token, _ := strings.Cut(west.mustKvctl(feed...), "--resume ")
	require.Contains(t, changes, "PUT first = east")

	west.mustKvctl("standby", "switchover")
	west.mustKvctl("put", "second", "west")
	east.mustKvctl("standby", "wait")
	west.awaitOutput("PUT second = west", append(feed, "--resume", strings.Fields(token)[0])...)
	east.mustKvctl("standby", "wait")
	west.stop()
	east.mustKvctl("standby", "failover", "--yes")
	require.Contains(t, east.mustKvctl("get", "second"), "west")
	west.start()
	west.awaitOutput("Superseded", "standby", "status")
}
