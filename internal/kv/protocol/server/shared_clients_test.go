package server_test

import (
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestNamedClientsAreListedOnAllNodes(t *testing.T) {
	t.Parallel()
	ctx, nodes := t.Context(), startCluster(t)
	c := connect(t, redis.Options{Addr: nodes[0].Options.RESPAddress})
	worker := connect(t, redis.Options{Addr: nodes[1].Options.RESPAddress, ClientName: "worker"})
	id := fmt.Sprint(worker.ClientID(ctx).Val())
	unnamed := fmt.Sprint(connect(t, redis.Options{Addr: nodes[1].Options.RESPAddress}).ClientID(ctx).Val())

	require.Contains(t, c.ClientList(ctx).Val(), " name=worker ")
	require.NotContains(t, c.ClientList(ctx).Val(), unnamed)
	require.Equal(t, "", c.Do(ctx, "CLIENT", "LIST", "TYPE", "pubsub").Val())
	require.NotContains(t, clusterPortOf(t, nodes[0]).ClientList(ctx).Val(), id)
	require.EqualValues(t, 0, c.ClientKillByFilter(ctx, "ID", unnamed).Val())
	require.EqualValues(t, 1, c.ClientKillByFilter(ctx, "ID", id).Val())
	fixture.WaitFor(t, "a new connection", func() bool { return fmt.Sprint(worker.ClientID(ctx).Val()) != id })
}
