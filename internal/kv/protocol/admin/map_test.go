package admin_test

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
)

type nodeWithMap struct {
	cluster.Admin
	m *cluster.Map
}

func (n nodeWithMap) ClusterMap(context.Context) (*cluster.Map, error) { return n.m, nil }

func TestClusterMapArrivesUnchanged(t *testing.T) {
	m := &cluster.Map{ClusterID: "one", Revision: 3, Members: []cluster.Member{{ID: "a", Name: strings.Repeat("long\n", 1000)}}}
	server := httptest.NewServer(admin.NewHandler(nodeWithMap{m: m}))
	defer server.Close()
	got, err := admin.NewClient(server.Listener.Addr().String()).ClusterMap(t.Context())
	require.NoError(t, err)
	require.Equal(t, m, got)
}
