package compat

import (
	"context"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"
)

// TestClientsLogInWithURLsAndOptions authenticates on both ports with a password that needs URL encoding. The cluster
// stays open to unauthenticated clients.
func TestClientsLogInWithURLsAndOptions(t *testing.T) {
	if nodes == nil {
		t.Skip("slow: starts real processes")
	}
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	const user, password = "compat", "p@ss:w/rd %#1"
	at := map[port]string{plain: plain.addresses()[0], clustered: clustered.addresses()[0]}
	urls := map[port]string{}
	for p, address := range at {
		urls[p] = (&url.URL{Scheme: "redis", Host: address, User: url.UserPassword(user, password)}).String()
	}
	open := redis.NewClient(&redis.Options{Addr: at[plain]})
	defer open.Close()
	require.NoError(t, open.Do(ctx, "ACL", "SETUSER", user, "reset", "on", ">"+password, "~*", "&*", "+@all").Err())
	defer open.Do(context.Background(), "ACL", "DELUSER", user)

	t.Run("go-redis", func(t *testing.T) {
		options, err := redis.ParseURL(urls[plain])
		require.NoError(t, err)
		for _, o := range []*redis.Options{
			options, {Addr: at[plain], Username: user, Password: password},
			{Addr: at[plain], CredentialsProvider: func() (string, string) { return user, password }},
		} {
			c := redis.NewClient(o)
			require.Equal(t, user, c.Do(ctx, "ACL", "WHOAMI").Val())
			require.NoError(t, c.Close())
		}
		cluster, err := redis.ParseClusterURL(urls[clustered])
		require.NoError(t, err)
		c := redis.NewClusterClient(cluster)
		defer c.Close()
		require.NoError(t, c.ForEachMaster(ctx, func(ctx context.Context, node *redis.Client) error {
			return node.Do(ctx, "ACL", "WHOAMI").Err()
		}))
		wrong := redis.NewClient(&redis.Options{Addr: at[plain], Username: user, Password: "wrong"})
		defer wrong.Close()
		require.ErrorContains(t, wrong.Ping(ctx).Err(), "WRONGPASS")
	})
	t.Run("rueidis", func(t *testing.T) {
		for _, p := range []port{plain, clustered} {
			o, err := rueidis.ParseURL(urls[p])
			require.NoError(t, err)
			o.DisableCache = true
			c, err := rueidis.NewClient(o)
			require.NoError(t, err)
			who, err := c.Do(ctx, c.B().Arbitrary("ACL", "WHOAMI").Build()).ToString()
			require.NoError(t, err)
			require.Equal(t, user, who)
			c.Close()
			o.Password = "wrong"
			_, err = rueidis.NewClient(o)
			require.ErrorContains(t, err, "WRONGPASS")
		}
	})
	t.Run("redis-cli", func(t *testing.T) {
		cli := redisTool(t, "redis-cli")
		out, err := exec.CommandContext(ctx, cli, "-u", urls[plain], "--no-auth-warning", "ACL", "WHOAMI").CombinedOutput()
		require.NoError(t, err)
		require.Equal(t, user+"\n", string(out))
		cmd := exec.CommandContext(ctx, cli, "-u", "redis://"+at[clustered], "-c", "--user", user, "SET", "login:cli", "v")
		cmd.Env = append(os.Environ(), "REDISCLI_AUTH="+password)
		out, err = cmd.CombinedOutput()
		require.NoError(t, err)
		require.Equal(t, "OK\n", string(out))
	})
	t.Run("redis-py", func(t *testing.T) {
		const interpreter = "/usr/bin/python3"
		if exec.Command(interpreter, "-c", "import redis").Run() != nil {
			skipMissing(t, "redis-py is not installed (Debian package python3-redis)")
		}
		out, err := exec.CommandContext(ctx, interpreter, "clients/login.py", urls[plain], urls[clustered]).CombinedOutput()
		require.NoError(t, err, "%s", out)
	})
	t.Run("ioredis and node-redis", func(t *testing.T) {
		root, err := filepath.Abs("../../build/compat")
		require.NoError(t, err)
		if _, err := os.Stat(filepath.Join(root, "node_modules")); err != nil {
			skipMissing(t, "the npm packages are not installed: run `make compat-packages`")
		}
		source, err := os.ReadFile("js/login.js")
		require.NoError(t, err)
		script := filepath.Join(root, "login.js") // imports resolve relative to the script
		require.NoError(t, os.WriteFile(script, source, 0o600))
		out, err := exec.CommandContext(ctx, "node", script, urls[plain], urls[clustered]).CombinedOutput()
		require.NoError(t, err, "%s", out)
	})
}
