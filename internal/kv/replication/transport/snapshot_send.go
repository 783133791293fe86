package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// snapshotClient returns a client for posting one snapshot. Snapshots are rare and long, so each gets its own
// connection.
func (t *Transport) snapshotClient(to cluster.NodeID, address string) *http.Client {
	return &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := t.connect(ctx, to, t.routeTo(to, address))
			if err != nil {
				return nil, err
			}
			tuneStream(conn, t.config.Timing.SnapshotStall)
			return conn, nil
		},
		DisableKeepAlives:     true,
		DisableCompression:    true,
		ExpectContinueTimeout: t.config.Timing.HandshakeTimeout,
		ResponseHeaderTimeout: t.config.Timing.SnapshotInstall,
		WriteBufferSize:       snapshotPrefixBytes + snapshotChunkBytes,
	}}
}

// SendSnapshot streams a snapshot to a peer and waits for the peer's handler to return. nil means that the handler
// accepted the snapshot; ErrBusy means that the caller should retry later. body is never used after SendSnapshot
// returns, so it waits for a pending Read even if ctx is done. The stream is limited by SetSnapshotRate.
func (t *Transport) SendSnapshot(ctx context.Context, to cluster.NodeID, header SnapshotHeader, body io.Reader) error {
	if !t.beginTask() {
		return ErrClosed
	}
	defer t.tasks.Done()
	select {
	case t.sending <- struct{}{}:
		defer func() { <-t.sending }()
	default:
		return fmt.Errorf("snapshot of partition %d for %s: %w on this node", header.Partition, to.Short(), ErrBusy)
	}
	if err := t.sendSnapshot(ctx, to, &header, body); err != nil {
		t.snapshots.sendFailed.Add(1)
		return fmt.Errorf("snapshot of partition %d for %s: %w", header.Partition, to.Short(), err)
	}
	t.snapshots.sent.Add(1)
	return nil
}

func (t *Transport) sendSnapshot(ctx context.Context, to cluster.NodeID, header *SnapshotHeader, body io.Reader) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	address, _ := t.peer(to).presence()
	if address == "" {
		return ErrNotConnected
	}
	encoder, err := newSnapshotEncoder(header, body, func(n int) error {
		t.snapshots.bytesSent.Add(uint64(n))
		return t.snapshotRate.wait(ctx, n)
	})
	if err != nil {
		return err
	}
	revocable := &revocableReader{r: encoder}
	defer revocable.revoke()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+snapshotPath, revocable)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/octet-stream")
	req.Header.Set("Expect", "100-continue") // get any rejection before sending the body
	t.setHandshakeHeaders(req.Header, to)
	resp, err := t.snapshotClient(to, address).Do(req)
	switch {
	case t.ctx.Err() != nil && err != nil:
		return ErrClosed
	case err != nil:
		return err
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body.Close()
	}
	err = readRefusal(resp)
	if resp.StatusCode == http.StatusTooManyRequests {
		return fmt.Errorf("%w: %w", ErrBusy, err)
	}
	return err
}

// revocableReader is a reader whose source can be detached. It is needed because an http.Client may keep reading a
// request body after Do has returned.
type revocableReader struct {
	mu sync.Mutex
	r  io.Reader // nil once revoked
}

var errRevoked = errors.New("the request has ended")

// Read implements io.Reader.
func (r *revocableReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.r == nil {
		return 0, errRevoked
	}
	return r.r.Read(p)
}

// revoke waits for a pending Read and makes later ones fail.
func (r *revocableReader) revoke() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.r = nil
}

// oneLine formats an error as a single line of bounded length for a response.
func oneLine(err error) string {
	text := strings.ReplaceAll(err.Error(), "\n", "; ")
	return text[:min(len(text), 512)]
}
