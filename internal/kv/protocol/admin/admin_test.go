package admin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// fakeAdmin records its requests and returns err from every call.
type fakeAdmin struct {
	err      error
	status   cluster.NodeStatus
	requests []any
}

func (a *fakeAdmin) record(v any) error { a.requests = append(a.requests, v); return a.err }

func (a *fakeAdmin) Status(context.Context) (*cluster.NodeStatus, error) { return &a.status, a.err }
func (a *fakeAdmin) PublishMap(_ context.Context, m *cluster.Map) error  { return a.record(*m) }
func (a *fakeAdmin) CreateReplica(_ context.Context, r cluster.CreateReplica) error {
	return a.record(r)
}
func (a *fakeAdmin) ChangeConfig(_ context.Context, r cluster.ChangeConfig) error { return a.record(r) }
func (a *fakeAdmin) TransferLeader(_ context.Context, r cluster.TransferLeader) error {
	return a.record(r)
}
func (a *fakeAdmin) RemoveReplica(_ context.Context, r cluster.RemoveReplica) error {
	return a.record(r)
}
func (a *fakeAdmin) SplitPartition(_ context.Context, r cluster.SplitPartition) error {
	return a.record(r)
}
func (a *fakeAdmin) HintAddresses(_ context.Context, r cluster.HintAddresses) error {
	return a.record(r)
}
func (a *fakeAdmin) ChangeLayout(_ context.Context, r cluster.ChangeLayout) error {
	return a.record(r)
}
func (a *fakeAdmin) ForceSoleVoter(_ context.Context, r cluster.SoleVoter) error { return a.record(r) }
func (a *fakeAdmin) Drain(context.Context) error                                 { return a.record("drain") }

func (a *fakeAdmin) Key(_ context.Context, key []byte) (*cluster.KeyStatus, error) {
	return &cluster.KeyStatus{Node: "n", Found: true, Version: 7}, a.record(string(key))
}

func (a *fakeAdmin) PartitionState(_ context.Context, partition uint32) (*cluster.StateStatus, error) {
	return &cluster.StateStatus{Node: "n", Partition: partition, Hash: "00ff"}, a.record(partition)
}

func (a *fakeAdmin) UsersStatus(context.Context) (*cluster.UsersStatus, error) {
	return &cluster.UsersStatus{Revision: 6}, a.err
}

func (a *fakeAdmin) ChangeUsers(_ context.Context, c cluster.ChangeUsers) (*cluster.UsersStatus, error) {
	return &cluster.UsersStatus{Revision: 7, Mode: c.Mode}, a.record(c)
}

func serve(t *testing.T, s *fakeAdmin) *Client {
	srv := httptest.NewServer(NewHandler(s))
	t.Cleanup(srv.Close)
	c := NewClient(strings.TrimPrefix(srv.URL, "http://"))
	t.Cleanup(c.Close)
	return c
}

func TestAdminCallsRoundTrip(t *testing.T) {
	s := &fakeAdmin{status: cluster.NodeStatus{Node: "n", Replicas: []cluster.ReplicaStatus{{Partition: 3, ID: 9}}}}
	c, ctx := serve(t, s), context.Background()

	got, err := c.Status(ctx)
	require.NoError(t, err)
	require.Equal(t, &s.status, got)

	m := cluster.Map{
		ClusterID: "c", Revision: 4, Partitions: 1, Initial: [][]cluster.Replica{{{ID: 1, Node: "n"}}}, Members: []cluster.Member{{ID: "n"}},
	}
	want := []any{
		m,
		cluster.CreateReplica{ClusterID: "c", Partition: 1, ID: 2},
		cluster.ChangeConfig{ClusterID: "c", Partition: 1, ExpectedIndex: 7, Promote: []uint64{2}, Remove: []uint64{1}},
		cluster.TransferLeader{ClusterID: "c", Partition: 1, To: 2},
		cluster.RemoveReplica{ClusterID: "c", Partition: 1, ID: 1},
		cluster.SoleVoter{ClusterID: "c", Partition: 1, ID: 1, ExpectedIndex: 7},
		cluster.HintAddresses{ClusterID: "c", Peers: []cluster.AddressHint{{Node: "n", IP: "::1"}}},
		"drain",
	}
	require.NoError(t, c.PublishMap(ctx, &m))
	require.NoError(t, c.CreateReplica(ctx, want[1].(cluster.CreateReplica)))
	require.NoError(t, c.ChangeConfig(ctx, want[2].(cluster.ChangeConfig)))
	require.NoError(t, c.TransferLeader(ctx, want[3].(cluster.TransferLeader)))
	require.NoError(t, c.RemoveReplica(ctx, want[4].(cluster.RemoveReplica)))
	require.NoError(t, c.ForceSoleVoter(ctx, want[5].(cluster.SoleVoter)))
	require.NoError(t, c.HintAddresses(ctx, want[6].(cluster.HintAddresses)))
	require.NoError(t, c.Drain(ctx))
	require.Equal(t, want, s.requests)
}

func TestSequentialCallsReuseConnection(t *testing.T) {
	var connections atomic.Int32
	srv := httptest.NewUnstartedServer(NewHandler(&fakeAdmin{
		status: cluster.NodeStatus{Node: "n", Replicas: make([]cluster.ReplicaStatus, 300)},
	}))
	srv.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	srv.Start()
	t.Cleanup(srv.Close)
	c := NewClient(strings.TrimPrefix(srv.URL, "http://"))
	t.Cleanup(c.Close)
	for range 5 {
		_, err := c.Status(t.Context())
		require.NoError(t, err)
	}
	require.Equal(t, int32(1), connections.Load())
}

func TestPartitionStateRoundTrip(t *testing.T) {
	s := &fakeAdmin{}
	c := serve(t, s)
	got, err := c.PartitionState(t.Context(), 12)
	require.NoError(t, err)
	require.Equal(t, &cluster.StateStatus{Node: "n", Partition: 12, Hash: "00ff"}, got)
	require.Equal(t, []any{uint32(12)}, s.requests)
	require.ErrorIs(t, c.do(t.Context(), "GET", "state?partition=x", nil, nil), cluster.ErrInvalid)
}

func TestAdminErrorsRoundTrip(t *testing.T) {
	for _, k := range errorKinds {
		err := serve(t, &fakeAdmin{err: fmt.Errorf("partition 5: %w", k.err)}).Drain(context.Background())
		require.ErrorIs(t, err, k.err)
		require.Equal(t, "partition 5: "+k.err.Error(), err.Error())
	}
	err := serve(t, &fakeAdmin{err: errors.New("the disk is gone")}).Drain(context.Background())
	require.EqualError(t, err, "the disk is gone")
}

func TestAdminRejectsInvalidJSON(t *testing.T) {
	srv := httptest.NewServer(NewHandler(&fakeAdmin{}))
	defer srv.Close()
	resp, err := srv.Client().Post(srv.URL+"/admin/map", "application/json", strings.NewReader("{"))
	require.NoError(t, err)
	resp.Body.Close()
	require.Equal(t, 400, resp.StatusCode)
}

func TestKeyInspectorAcceptsBinaryKeys(t *testing.T) {
	s := &fakeAdmin{}
	c := serve(t, s)
	for _, key := range []string{"apple", "", "a b&c=d?#%/\x00\xff\r\n{t}"} {
		got, err := c.Key(t.Context(), []byte(key))
		require.NoError(t, err)
		require.Equal(t, &cluster.KeyStatus{Node: "n", Found: true, Version: 7}, got)
		require.Equal(t, key, s.requests[len(s.requests)-1])
	}
	s.err = fmt.Errorf("no cluster: %w", cluster.ErrNotFound)
	_, err := c.Key(t.Context(), []byte("apple"))
	require.ErrorIs(t, err, cluster.ErrNotFound)
}
