package admin

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
)

// Backup calls between nodes also use the peer port: /peer/cuts/ serves the consistent snapshot calls of manager.Member,
// and /peer/backups serves the active backup manager. These headers name the intended recipient, because an address may
// have been reassigned to another node.
const (
	headerCluster = "Ringkv-Cluster"
	headerTo      = "Ringkv-To"
)

// snapshotRequest identifies the snapshot that a call refers to.
type snapshotRequest struct {
	SetName string `json:"cut"`
}

// pauseDuration is how long writes were paused.
type pauseDuration struct {
	Nanoseconds time.Duration `json:"nanoseconds"`
}

// NewSnapshotHandler serves backup calls from other nodes. host takes part in snapshots, and b responds if it is the
// active backup manager.
func NewSnapshotHandler(host manager.Host, b cluster.BackupAdmin) http.Handler {
	mux := http.NewServeMux()
	routeBackups(mux, "/peer/backups", b)
	mux.HandleFunc("GET /peer/cuts/led", func(w http.ResponseWriter, r *http.Request) {
		led, err := host.LedPartitions(r.Context())
		writeAdminResponse(w, led, err)
	})
	mux.HandleFunc("POST /peer/cuts/hold", queryHandler(func(ctx context.Context, q snapshotRequest) ([]manager.PartitionSnapshot, error) {
		return host.PauseAndSnapshot(ctx, q.SetName)
	}))
	mux.HandleFunc("POST /peer/cuts/go-on", queryHandler(func(ctx context.Context, q snapshotRequest) (pauseDuration, error) {
		d, err := host.ResumeWrites(ctx, q.SetName)
		return pauseDuration{d}, err
	}))
	mux.HandleFunc("POST /peer/cuts/upload", commandHandler(host.UploadSnapshots))
	mux.HandleFunc("POST /peer/cuts/look", queryHandler(func(ctx context.Context, q snapshotRequest) (*manager.UploadProgress, error) {
		return host.UploadStatus(ctx, q.SetName)
	}))
	mux.HandleFunc("POST /peer/cuts/release", commandHandler(func(ctx context.Context, q snapshotRequest) error {
		return host.ReleaseSnapshots(ctx, q.SetName)
	}))
	mux.HandleFunc("GET /peer/cuts/state", func(w http.ResponseWriter, r *http.Request) { serveState(w, r, host) })
	return requireRecipient(host, mux)
}

// requireRecipient rejects calls that are addressed to another node or cluster.
func requireRecipient(host manager.Host, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m, _ := host.Cluster()
		switch {
		case m == nil || r.Header.Get(headerCluster) != m.ClusterID:
			writeAdminResponse(w, nil, fmt.Errorf("the call is for cluster %.32q: %w", r.Header.Get(headerCluster), cluster.ErrWrongCluster))
		case r.Header.Get(headerTo) != string(host.ID()):
			writeAdminResponse(w, nil, fmt.Errorf("the call is for node %.40q, but this is node %s: %w",
				r.Header.Get(headerTo), host.ID().Short(), cluster.ErrConflict))
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// serveState streams a partition's snapshot. On failure it aborts the response, so the reader detects the truncation.
func serveState(w http.ResponseWriter, r *http.Request, m manager.Member) {
	partition, err := strconv.ParseUint(r.URL.Query().Get("partition"), 10, 32)
	if err != nil {
		writeAdminResponse(w, nil, fmt.Errorf("partition %q is not a number: %w", r.URL.Query().Get("partition"), cluster.ErrInvalid))
		return
	}
	state, err := m.OpenSnapshot(r.Context(), r.URL.Query().Get("cut"), uint32(partition))
	if err != nil {
		writeAdminResponse(w, nil, err)
		return
	}
	defer state.Close()
	advertiseGzip(w.Header())
	w.Header().Set("Content-Type", "application/octet-stream")
	if _, err := io.Copy(w, state); err != nil {
		panic(http.ErrAbortHandler)
	}
}

// Peer is a client for calls from one node to another.
type Peer struct{ *Client }

var _ manager.Remote = Peer{}

// PeerDialer creates the clients with which a node calls other members.
type PeerDialer struct {
	// Connect opens a connection to a member in the way that the node reaches it. The address is the one in the cluster map, which may
	// still resolve to the member's previous pod, or lead over a broken link.
	Connect func(ctx context.Context, to cluster.NodeID, address string) (net.Conn, error)
	// MayCall, if not nil, reports whether the node may connect to a member. The map of a copy can have the addresses of its original.
	MayCall func(cluster.NodeID) bool
	// TLS is nil if the node has no certificate. AllowsPlain reports whether it may fall back to plaintext.
	TLS         func() *tls.Config
	AllowsPlain func() bool
}

// Dial returns a client for a member. It does not connect.
func (d PeerDialer) Dial(clusterID string, m *cluster.Member) Peer {
	id, address := m.ID, m.PeerAddress
	c := newClient(address, "/peer/", func(ctx context.Context) (net.Conn, error) {
		if d.MayCall != nil && !d.MayCall(id) {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: fmt.Errorf("node %s is not connected", id.Short())}
		}
		return d.Connect(ctx, id, address)
	}, d.TLS, d.AllowsPlain)
	c.caller.Header = http.Header{headerCluster: {clusterID}, headerTo: {string(m.ID)}}
	return Peer{c}
}

// LedPartitions implements manager.Member.
func (p Peer) LedPartitions(ctx context.Context) ([]uint32, error) {
	led, err := fetchJSON[[]uint32](ctx, p.Client, http.MethodGet, "cuts/led", nil)
	if err != nil {
		return nil, err
	}
	return *led, nil
}

// PauseAndSnapshot implements manager.Member.
func (p Peer) PauseAndSnapshot(ctx context.Context, name string) ([]manager.PartitionSnapshot, error) {
	frozen, err := fetchJSON[[]manager.PartitionSnapshot](ctx, p.Client, http.MethodPost, "cuts/hold", snapshotRequest{name})
	if err != nil {
		return nil, err
	}
	return *frozen, nil
}

// ResumeWrites implements manager.Member.
func (p Peer) ResumeWrites(ctx context.Context, name string) (time.Duration, error) {
	s, err := fetchJSON[pauseDuration](ctx, p.Client, http.MethodPost, "cuts/go-on", snapshotRequest{name})
	if err != nil {
		return 0, err
	}
	return s.Nanoseconds, nil
}

// UploadSnapshots implements manager.Member.
func (p Peer) UploadSnapshots(ctx context.Context, u backup.UploadRequest) error {
	return p.do(ctx, http.MethodPost, "cuts/upload", u, nil)
}

// UploadStatus implements manager.Member.
func (p Peer) UploadStatus(ctx context.Context, name string) (*manager.UploadProgress, error) {
	return fetchJSON[manager.UploadProgress](ctx, p.Client, http.MethodPost, "cuts/look", snapshotRequest{name})
}

// ReleaseSnapshots implements manager.Member.
func (p Peer) ReleaseSnapshots(ctx context.Context, name string) error {
	return p.do(ctx, http.MethodPost, "cuts/release", snapshotRequest{name}, nil)
}

// OpenSnapshot implements manager.Member.
func (p Peer) OpenSnapshot(ctx context.Context, name string, partition uint32) (io.ReadCloser, error) {
	query := url.Values{"cut": {name}, "partition": {strconv.FormatUint(uint64(partition), 10)}}
	return p.caller.Open(ctx, http.MethodGet, "cuts/state?"+query.Encode(), nil)
}
