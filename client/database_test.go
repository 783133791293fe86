package client_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

func TestEachDatabaseHasItsOwnKeys(t *testing.T) {
	ctx := testContext(t)
	t.Parallel()
	nodes := startCluster(t, 3)
	one, err := client.NewWithOptions(client.Options{Addresses: []string{nodes[0].Options.HTTPAddress}, Database: 1})
	require.NoError(t, err)
	defer one.Close()
	zero, two := one.Database(0), one.Database(2)

	changes := make(chan client.Change, 10)
	before, err := one.Put(ctx, "k", []byte("before"))
	require.NoError(t, err)
	go func() {
		for change, err := range one.Watch(ctx, "k", client.AfterVersion(before)) {
			if err != nil {
				return
			}
			changes <- change
		}
	}()

	for name, c := range map[string]*client.Client{"zero": zero, "one": one, "two": two} {
		_, err := c.Put(ctx, "k", []byte(name), client.IdempotencyKey("the same "+name))
		require.NoError(t, err)
		_, err = c.Increment(ctx, "n", 1)
		require.NoError(t, err)
		_, err = c.PutElements(ctx, "h", client.Hash, []client.Element{{Name: "field", Value: []byte(name)}})
		require.NoError(t, err)
		results, err := c.Atomic(ctx, client.GetOp("k"), client.PutOp("batch", []byte(name)))
		require.NoError(t, err)
		require.Equal(t, name, string(results[0].Item.Value))
		require.Equal(t, "k", results[0].Item.Key)
	}
	for name, c := range map[string]*client.Client{"zero": zero, "one": one, "two": two} {
		item, err := c.Get(ctx, "k")
		require.NoError(t, err)
		require.Equal(t, "k", item.Key)
		require.Equal(t, name, string(item.Value))
		found, err := c.GetNamed(ctx, "h", "field")
		require.NoError(t, err)
		require.Equal(t, name, string(found.Elements[0].Value))
		size, err := c.Size(ctx)
		require.NoError(t, err)
		require.Equal(t, uint64(4), size)
		seen := map[string]string{}
		for item, err := range c.DumpAll(ctx, "") {
			require.NoError(t, err)
			seen[item.Key] = string(item.Value)
		}
		require.Equal(t, map[string]string{"k": name, "n": "1", "h": "", "batch": name}, seen)
	}
	change := <-changes
	require.Equal(t, "k", change.Item.Key)
	require.Equal(t, "one", string(change.Item.Value))

	for _, number := range []int{-1, ring.Databases} {
		_, err = one.Database(number).Get(ctx, "k")
		require.ErrorIs(t, err, client.ErrInvalid)
		require.ErrorContains(t, err, "use 0 to 15")
		_, err = client.NewWithOptions(client.Options{Addresses: []string{"a:1"}, Database: number})
		require.ErrorContains(t, err, "use 0 to 15")
	}
}

// older simulates a node version without databases, which applies every call to database 0.
type older struct {
	kvv1connect.UnimplementedKVHandler
	written atomic.Int64
}

func (*older) Cluster(context.Context, *kvv1.ClusterRequest) (*kvv1.ClusterResponse, error) {
	return &kvv1.ClusterResponse{ClusterId: "old"}, nil
}

func (o *older) Put(context.Context, *kvv1.PutRequest) (*kvv1.PutResponse, error) {
	o.written.Add(1)
	return &kvv1.PutResponse{Version: 1}, nil
}

func TestDatabaseCallsAreNotSentToOlderNodes(t *testing.T) {
	node := new(older)
	_, handler := kvv1connect.NewKVHandler(node)
	server := httptest.NewUnstartedServer(handler)
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	defer server.Close()
	c, err := client.New(server.Listener.Addr().String())
	require.NoError(t, err)
	defer c.Close()
	_, err = c.Database(1).Put(testContext(t), "k", nil)
	require.ErrorIs(t, err, client.ErrUnavailable)
	require.ErrorContains(t, err, "require all nodes to run a version that supports them")
	for _, err := range c.Database(1).Scan(testContext(t), "") {
		require.ErrorIs(t, err, client.ErrUnavailable)
	}
	require.Zero(t, node.written.Load())
	_, err = c.Put(testContext(t), "k", nil)
	require.NoError(t, err)
}
