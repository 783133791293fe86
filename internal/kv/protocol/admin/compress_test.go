package admin

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// largeMap returns a map with 300 Kubernetes pods and 1,024 partitions of three replicas each.
func largeMap() *cluster.Map {
	const nodes, partitions, replicaCount = 300, 1024, 3
	m := &cluster.Map{ClusterID: string(cluster.NewNodeID()), Epoch: 17, Revision: 42, Partitions: partitions,
		VirtualNodes: 128, ReplicationFactor: replicaCount, Settings: cluster.DefaultSettings()}
	for i := range nodes {
		host := fmt.Sprintf("production-%d.production-nodes.shop.svc.cluster.local", i)
		m.Members = append(m.Members, cluster.Member{ID: cluster.NewNodeID(), Name: fmt.Sprintf("production-%d", i), State: cluster.MemberActive,
			Zone: fmt.Sprintf("europe-west1-%c", 'a'+i%3), PeerAddress: host + ":7000", RESPAddress: host + ":6379",
			ClusterAddress: host + ":6380", HTTPAddress: host + ":8080"})
	}
	for p := range partitions {
		var replicas []cluster.Replica
		for c := range replicaCount {
			replicas = append(replicas, cluster.Replica{ID: uint64(c + 1), Node: m.Members[(p*7919+c*104729)%nodes].ID})
		}
		m.Initial = append(m.Initial, replicas)
	}
	return m
}

// recordingHandler records the size and encoding of the last request body.
type recordingHandler struct {
	http.Handler
	sent     int
	encoding string
}

func (h *recordingHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b, _ := io.ReadAll(r.Body)
	h.sent, h.encoding = len(b), r.Header.Get("Content-Encoding")
	r.Body = io.NopCloser(bytes.NewReader(b))
	h.Handler.ServeHTTP(w, r)
}

func compress(b []byte) ([]byte, error) {
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	if _, err := z.Write(b); err != nil {
		return nil, err
	}
	err := z.Close()
	return out.Bytes(), err
}

func TestLargeMapIsCompressed(t *testing.T) {
	node := &fakeAdmin{}
	w := &recordingHandler{Handler: NewHandler(node)}
	srv := httptest.NewServer(w)
	defer srv.Close()
	c, m := NewClient(strings.TrimPrefix(srv.URL, "http://")), largeMap()
	defer c.Close()

	require.NoError(t, c.PublishMap(t.Context(), m))
	require.Equal(t, gzipCoding, w.encoding)
	require.Less(t, w.sent, 200_000)
	t.Logf("%d bytes", w.sent)
	require.Equal(t, []any{*m}, node.requests)

	require.NoError(t, c.Drain(t.Context()))
	require.Empty(t, w.encoding, "a short request is not compressed")
}

func TestInvalidCompressedBodiesAreRejected(t *testing.T) {
	node := &fakeAdmin{}
	srv := httptest.NewServer(NewHandler(node))
	defer srv.Close()
	bomb, err := compress(append([]byte(`{"clusterID":"`), bytes.Repeat([]byte("a"), maxAdminRequestBytes)...))
	require.NoError(t, err)
	require.Less(t, len(bomb), maxAdminRequestBytes, "only its decompressed size is over the limit")
	for name, request := range map[string]struct {
		coding string
		body   []byte
	}{
		"not compressed":               {gzipCoding, []byte("{}")},
		"cut":                          {gzipCoding, bomb[:len(bomb)/2]},
		"too long after decompression": {gzipCoding, bomb},
		"another coding":               {"br", []byte("{}")},
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, srv.URL+"/admin/map", bytes.NewReader(request.body))
		require.NoError(t, err)
		r.Header.Set("Content-Encoding", request.coding)
		reply, err := srv.Client().Do(r)
		require.NoError(t, err, name)
		reply.Body.Close()
		require.Equal(t, http.StatusBadRequest, reply.StatusCode, name)
	}
	require.Empty(t, node.requests)
}
