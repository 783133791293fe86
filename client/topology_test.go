package client_test

import (
	"context"
	"sync/atomic"
	"testing"

	rpc "connectrpc.com/connect" // the examples declare a function named connect
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/client"
)

func TestTopologyNamesNodesAndLeaders(t *testing.T) {
	topology, err := connectTo(t, single).Topology(testContext(t))
	require.NoError(t, err)
	require.Len(t, topology.Nodes, 1)
	require.Equal(t, address, topology.Nodes[0].HTTPAddress)
	require.Equal(t, 1, topology.Copies)
	require.Len(t, topology.Partitions, 8)
	require.Zero(t, topology.Partitions[0].FirstSlot)
	require.Equal(t, 16383, topology.Partitions[7].LastSlot)
	require.Equal(t, topology.Nodes[0].Name, topology.Partitions[7].Leader)
}

func TestWritesReportTheirEffect(t *testing.T) {
	for kind, want := range map[client.ChangeKind]client.Event{
		client.Put: client.EventPut, client.Deleted: client.EventDelete, client.Expired: client.EventExpire,
		client.Cleared: client.EventClear, 99: "",
	} {
		require.Equal(t, want, client.Change{Kind: kind}.Event())
	}
}

func TestInterceptorsSeeEveryRequest(t *testing.T) {
	var puts atomic.Int64
	c, err := client.NewWithOptions(client.Options{Addresses: []string{address}, Interceptors: []rpc.Interceptor{
		rpc.UnaryInterceptorFunc(func(next rpc.UnaryFunc) rpc.UnaryFunc {
			return func(ctx context.Context, r rpc.AnyRequest) (rpc.AnyResponse, error) {
				if r.Spec().Procedure == kvv1connect.KVPutProcedure {
					puts.Add(1)
				}
				return next(ctx, r)
			}
		}),
	}})
	require.NoError(t, err)
	defer c.Close()
	_, err = c.Put(testContext(t), "intercepted", nil)
	require.NoError(t, err)
	require.Equal(t, int64(1), puts.Load())
}
