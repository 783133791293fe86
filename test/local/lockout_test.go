package local

import (
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

func TestOwnerOfTheDirectoryRecoversFromALockout(t *testing.T) {
	t.Parallel()
	c := start(t, "--nodes", "1")
	lockOut := func(rule string) {
		require.Eventually(t, func() bool {
			_, err := c.kvctl("user", "set", "default", rule)
			return err == nil
		}, waitTimeout, 50*time.Millisecond)
	}
	requireLockout := func() {
		out, err := c.kvctl("doctor")
		require.Error(t, err, out)
		require.Regexp(t, `(?s)no client can log in.*user recover default`, out)
	}
	restart := func(flags ...string) {
		c.stop()
		c.flags = flags
		c.start()
	}
	c.mustKvctl("put", "apple", "123")

	lockOut("off")
	requireLockout()
	words := strings.Fields(c.mustKvctl("user", "recover", "admin"))
	admin := redis.NewClient(&redis.Options{Addr: c.nodes[0].RESP, Username: "admin", Password: words[len(words)-1]})
	defer admin.Close()
	require.Equal(t, "123", admin.Get(t.Context(), "apple").Val())
	require.ErrorContains(t, c.redis(c.nodes[0].RESP).Ping(t.Context()).Err(), "NOAUTH")
	c.mustKvctl("doctor")

	t.Log("securing a cluster that is open, but has had users")
	require.NoError(t, admin.Do(t.Context(), "ACL", "SETUSER", "default", "on").Err())
	c.mustKvctl("user", "delete", "admin")
	restart("--secure")
	require.ErrorContains(t, c.redis(c.nodes[0].RESP).Ping(t.Context()).Err(), "NOAUTH")

	lockOut("reset")
	restart()
	requireLockout()
	c.mustKvctl("user", "recover", "default")
	require.Contains(t, c.mustKvctl("get", "apple"), "123", "kvctl finds the new password")
	c.stop()
}

func TestInterruptedSecuringContinuesAtTheNextStart(t *testing.T) {
	t.Parallel()
	c := start(t, "--nodes", "1")
	require.Eventually(t, func() bool {
		_, err := c.kvctl("user", "set", "shop", "on")
		return err == nil
	}, waitTimeout, 50*time.Millisecond)
	c.stop()

	// This writes the password file, and ends before a node runs.
	interrupted, err := localcluster.Open(localcluster.Options{Dir: c.dir, Binary: "kvnode", Port: c.port, Secure: true})
	require.NoError(t, err)
	require.NoError(t, interrupted.Close())
	c.start()
	require.ErrorContains(t, c.redis(c.nodes[0].RESP).Ping(t.Context()).Err(), "NOAUTH")

	c.mustKvctl("user", "set", "default", "nopass")
	c.stop()
	c.start()
	require.NoError(t, c.redis(c.nodes[0].RESP).Ping(t.Context()).Err(), "a cluster that its owner has opened stays open")
	c.stop()
}
