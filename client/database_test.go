package client_test

import (
	"testing"

	"github.com/stretchr/testify/require"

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
