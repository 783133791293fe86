package compat

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

func (c *dedicatedCluster) logIn(t *testing.T, user, password string) *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: c.address, Username: user, Password: password})
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func TestConfigurationAndUsersComeFromARunningServer(t *testing.T) {
	t.Parallel()
	c := startDedicatedCluster(t)
	eachServer(t, func(t *testing.T, kind serverKind) {
		s := kind.start(t)
		sendLines(t, s.Client, "CONFIG SET maxmemory 3gb masterauth hunter2 notify-keyspace-events EA",
			"ACL SETUSER shop on >hunter2 ~cart:* +get",
			"ACL SETUSER Old_Admin on >hunter2 >"+kind.name+" ~* +@all")
		url := "redis://Old_Admin:hunter2@" + s.address
		out := c.kvctl(t, "import", "--config", url, "--cluster", "demo")
		require.Contains(t, out, "memory: 4Gi")
		require.Contains(t, out, "name: shop spec: cluster: demo rules: ~cart:* resetchannels -@all +get")
		require.Contains(t, out, "user import --config -- redis://USER:PASSWORD@"+s.address+" Old_Admin")
		require.Contains(t, out, "event class n")
		require.NotContains(t, out, "hunter2")
		require.NotContains(t, out, "is left out", "every setting of the server is known")

		require.Equal(t, "1 user imported: Old_Admin", c.kvctl(t, "user", "import", "--config", "--", url, "Old_Admin"))
		require.NoError(t, c.logIn(t, "Old_Admin", kind.name).Ping(t.Context()).Err())

		sendLines(t, s.Client, "ACL SETUSER Old_Admin -acl")
		require.Contains(t, c.kvctlFails(t, "import", "--config", url), "+acl|list")
	})
}

func TestACLFileIsAppliedCompletelyOrNotAtAll(t *testing.T) {
	t.Parallel()
	ctx, c, file := t.Context(), startDedicatedCluster(t), filepath.Join(t.TempDir(), "users.acl")
	write := func(last string) {
		text := fmt.Sprintf("user default off\r\nuser shop on #%x ~cart:* +set\r\n%s\r\n", sha256.Sum256([]byte("pw")), last)
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	}
	sendLines(t, c.Client, "ACL SETUSER shop on >earlier ~* +get", "ACL SETUSER other on >pw +ping")
	before := c.ACLList(ctx).Val()
	write("user admin on >pw +@al")
	require.Contains(t, c.kvctlFails(t, "user", "import", file), `users.acl:3: correct the rule "+@al"`)
	write("")
	require.Contains(t, c.kvctlFails(t, "user", "import", file), "add an administrator first")
	write("user admin on >pw +@all")
	require.Contains(t, c.kvctlFails(t, "user", "import", file, "--skip", "Shop"), `no user "Shop"`)
	require.Equal(t, "2 users found: admin, shop", c.kvctl(t, "user", "import", file, "--dry-run", "--skip", "default"))
	require.Equal(t, before, c.ACLList(ctx).Val())

	write("")
	require.Contains(t, c.kvctl(t, "user", "import", file, "--force"), "2 users imported: default, shop")
	require.ErrorContains(t, c.logIn(t, "", "").Ping(ctx).Err(), "NOAUTH")
	require.ErrorContains(t, c.logIn(t, "shop", "earlier").Ping(ctx).Err(), "WRONGPASS")
	require.NoError(t, c.logIn(t, "shop", "pw").Set(ctx, "cart:1", "v", 0).Err())
	require.ErrorContains(t, c.logIn(t, "shop", "pw").Get(ctx, "cart:1").Err(), "NOPERM")
	require.NoError(t, c.logIn(t, "other", "pw").Ping(ctx).Err())
}

func TestImportedUsersAreDeniedRenamedCommands(t *testing.T) {
	t.Parallel()
	ctx, c, file := t.Context(), startDedicatedCluster(t), filepath.Join(t.TempDir(), "redis.conf")
	require.NoError(t, os.WriteFile(file, []byte(`
		rename-command FLUSHALL ""
		rename-command ACL hunter2
		rename-command JSON.DEL ""
		user admin on >pw ~* +@all
		user app on >pw (~* +@all -@admin)`), 0o600))
	c.kvctl(t, "user", "import", "--config", file)
	for _, user := range []string{"admin", "app"} {
		client := c.logIn(t, user, "pw")
		require.ErrorContains(t, client.FlushAll(ctx).Err(), "NOPERM")
		require.NoError(t, client.FlushDB(ctx).Err())
		require.Equal(t, user == "admin", client.Do(ctx, "ACL", "WHOAMI").Err() == nil)
	}
	eachServer(t, func(t *testing.T, kind serverKind) {
		s := kind.start(t, "--rename-command", "FLUSHALL", "", "--rename-command", "KEYS", "hunter2")
		sendLines(t, s.Client, "ACL SETUSER live on >pw ~* &* +@all")
		out := c.kvctl(t, "import", "--config", s.url())
		require.Contains(t, out, "name: imported-default spec: cluster: imported rules: ~* &* +@all -flushall -keys ---")
		require.NotContains(t, out, "hunter2")
		c.kvctl(t, "user", "import", s.url(), "live")
		require.ErrorContains(t, c.logIn(t, "live", "pw").FlushAll(ctx).Err(), "NOPERM")
		sendLines(t, s.Client, "ACL SETUSER default -command")
		require.Contains(t, c.kvctlFails(t, "import", "--config", s.url()), "+command|info")
	})
	s := redis70.start(t, "--rename-command", "CONFIG", "")
	require.Contains(t, c.kvctlFails(t, "import", "--config", "redis://"+s.Options().Addr), "has no CONFIG command")
}
