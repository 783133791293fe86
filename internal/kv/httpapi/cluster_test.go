package httpapi

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/admin"
	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/vfs"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// testNode is a real node in a test cluster, with its peer port and API on the loopback interface.
type testNode struct {
	t         *testing.T
	name, dir string
	peer, api string
	node      *node.Node
	backups   *backup.Manager // manages backups only while its Run method runs
	open      func(cluster.BackupDestination) (bucket.Bucket, error)
	listeners []net.Listener // held for the first start, so that nothing else takes the ports
	servers   []*http.Server
	kv        kvv1connect.KVClient
}

func newTestNode(t *testing.T, name string) *testNode {
	s := &testNode{t: t, name: name, dir: filepath.Join(t.TempDir(), name)}
	for _, address := range []*string{&s.peer, &s.api} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		s.listeners, *address = append(s.listeners, l), l.Addr().String()
	}
	s.kv = kvv1connect.NewKVClient(http.DefaultClient, s.url(""))
	s.start()
	t.Cleanup(s.stop)
	return s
}

func (s *testNode) url(path string) string { return "http://" + s.api + path }

func (s *testNode) start() {
	logger := slog.New(slog.NewTextHandler(s.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	open := func(p cluster.BackupDestination) (bucket.Bucket, error) { return s.open(p) }
	n, err := node.Open(node.Options{
		FS: vfs.OS{}, Dir: s.dir, Name: s.name, PeerAddress: s.peer, RESPAddress: s.name + ":6379", HTTPAddress: s.api,
		CallTimeout: time.Minute, // elections can be slow on a busy machine
		Logger:      logger, OpenBackups: open,
		Log: wal.Options{SegmentBytes: 1 << 20}, // preallocating a large segment takes half a second
	})
	require.NoError(s.t, err)
	s.backups = backup.NewManager(backup.Options{
		Host: n, OpenBackups: open, OpenRestore: open, Version: "v1", Logger: logger,
		Dial: func(clusterID string, m *cluster.Member) backup.Remote { return admin.NewPeer(clusterID, m, nil, nil) },
	})
	mux := http.NewServeMux()
	mux.Handle("/peer/", n.Transport().Handler())
	cuts := admin.NewSnapshotHandler(n, backup.LocalAdmin{Manager: s.backups})
	mux.Handle("/peer/backups", cuts)
	mux.Handle("/peer/backups/", cuts)
	mux.Handle("/peer/cuts/", cuts)
	s.node = n
	s.servers = []*http.Server{{Handler: mux}, NewAPIServer(n, nil)}
	if s.listeners == nil {
		s.listeners = []net.Listener{s.listen(s.peer), s.listen(s.api)}
	}
	for i, l := range s.listeners {
		go s.servers[i].Serve(l) //nolint:errcheck // ends with Close
	}
	s.listeners = nil
}

// listen listens again on the node's previous address.
func (s *testNode) listen(address string) (l net.Listener) {
	require.Eventually(s.t, func() bool { // the port may be briefly in use
		var err error
		l, err = net.Listen("tcp", address)
		return err == nil
	}, time.Minute, time.Millisecond, "%s", address)
	return l
}

// stop stops the node without draining it, like a crash.
func (s *testNode) stop() {
	if s.node == nil {
		return
	}
	for _, server := range s.servers {
		server.Close()
	}
	require.NoError(s.t, s.node.Close())
	s.node = nil
}

// startCluster starts a cluster with partitions assigned to the nodes round-robin.
func startCluster(t *testing.T, size, partitions, rf int) []*testNode {
	nodes := make([]*testNode, size)
	m := &cluster.Map{
		ClusterID: cluster.NewClusterID(), Epoch: 1, Revision: 1, Partitions: partitions, VirtualNodes: 128,
		ReplicationFactor: rf, Settings: cluster.DefaultSettings(), BatchFormat: formats.Latest,
	}
	for i := range nodes {
		s := newTestNode(t, fmt.Sprintf("n%d", i+1))
		nodes[i] = s
		m.Members = append(m.Members, cluster.Member{
			ID: s.node.ID(), Name: s.name, State: cluster.MemberActive, PeerAddress: s.peer, HTTPAddress: s.api,
		})
	}
	for p := range partitions {
		var initial []cluster.Replica
		for i := range rf {
			initial = append(initial, cluster.Replica{ID: uint64(i + 1), Node: nodes[(p+i)%size].node.ID()})
		}
		m.Initial = append(m.Initial, initial)
	}
	for _, s := range nodes {
		require.NoError(t, s.node.PublishMap(context.Background(), m))
	}
	require.Eventually(t, func() bool {
		for _, s := range nodes {
			t, ok := s.node.Placement()
			if !ok {
				return false
			}
			for _, l := range t.Leaders {
				if l.Leader.Node == "" {
					return false
				}
			}
		}
		return true
	}, time.Minute, 10*time.Millisecond)
	return nodes
}

// responseHead is the status and headers of a response.
type responseHead struct {
	StatusCode int
	Header     http.Header
}

// http sends an HTTP request. Each header has the form "Name: value".
func (s *testNode) http(method, path, body string, headers ...string) (responseHead, string) {
	s.t.Helper()
	req, err := http.NewRequest(method, s.url(path), strings.NewReader(body))
	require.NoError(s.t, err)
	for _, h := range headers {
		if name, value, ok := strings.Cut(h, ": "); ok {
			req.Header.Set(name, value)
		}
	}
	resp, err := http.DefaultClient.Do(req)
	require.NoError(s.t, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	require.NoError(s.t, err)
	return responseHead{resp.StatusCode, resp.Header}, string(b)
}
