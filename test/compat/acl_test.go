package compat

import (
	"context"
	"net/url"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"
)

// Creating or deleting a user on one node takes effect on all nodes immediately, regardless of how the client sends its
// password.
func TestClientsLogInOnEveryNode(t *testing.T) {
	const name, password = "compat", "p@ss:word/1 %"
	ctx := t.Context()
	prefix := newPrefix()
	admin := redis.NewClient(&redis.Options{Addr: plain.addresses()[0]})
	defer admin.Close()
	acl := func(words ...any) {
		t.Helper()
		require.NoError(t, admin.Do(ctx, append([]any{"ACL"}, words...)...).Err())
	}
	acl("SETUSER", name, "reset", "on", ">"+password, "~"+prefix+"*", "+@all", "-@dangerous")
	defer func() { require.NoError(t, admin.Do(context.Background(), "ACL", "DELUSER", name).Err()) }()

	var clients []redis.UniversalClient
	for _, address := range plain.addresses() {
		login := url.URL{Scheme: "redis", User: url.UserPassword(name, password), Host: address}
		options, err := redis.ParseURL(login.String())
		require.NoError(t, err)
		clients = append(clients, redis.NewClient(options))
		require.Equal(t, name+"\n",
			(&redisCLI{
				path: redisTool(t, "redis-cli"), addresses: []string{address}, flags: []string{"--no-auth-warning", "-u", login.String()},
			}).must(t, "acl", "whoami"))

		wrong := redis.NewClient(&redis.Options{Addr: address, Username: name, Password: "wrong", MaxRetries: -1})
		require.ErrorContains(t, wrong.Ping(ctx).Err(), "WRONGPASS")
		require.NoError(t, wrong.Close())
	}
	clients = append(clients, redis.NewClusterClient(&redis.ClusterOptions{Addrs: clustered.addresses(), Username: name, Password: password}))
	for _, c := range clients {
		for _, key := range []string{"a", "b", "c", "d"} { // spread over several nodes
			require.NoError(t, c.Set(ctx, prefix+key, "v", 0).Err())
			require.ErrorContains(t, c.Get(ctx, "other"+key).Err(), "NOPERM")
		}
		require.ErrorContains(t, c.FlushAll(ctx).Err(), "NOPERM")
	}
	other, err := rueidis.NewClient(rueidis.ClientOption{
		InitAddress: clustered.addresses(), DisableCache: true, Username: name, Password: password,
	})
	require.NoError(t, err)
	require.Equal(t, "v", first(other.Do(ctx, other.B().Get().Key(prefix+"a").Build()).ToString()))
	other.Close()

	acl("DELUSER", name)
	for _, c := range clients {
		require.ErrorContains(t, c.Get(ctx, prefix+"a").Err(), "WRONGPASS")
		require.NoError(t, c.Close())
	}
}

func first[T any](v T, _ error) T { return v }
