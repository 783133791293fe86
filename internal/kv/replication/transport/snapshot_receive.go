package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// serveSnapshot handles POST /peer/snapshot.
func (t *Transport) serveSnapshot(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		t.writeRefusal(w, r, "", refuse(http.StatusBadRequest, "%s wants POST", snapshotPath))
		return
	}
	from, refused := t.checkDialer(r)
	if refused == nil && !t.beginTask() {
		refused = refuse(http.StatusServiceUnavailable, "this node is stopping")
	}
	if refused != nil {
		t.writeRefusal(w, r, from.node, refused)
		return
	}
	defer t.tasks.Done()
	select {
	case t.receiving <- struct{}{}:
		defer func() { <-t.receiving }()
	default:
		http.Error(w, "this node is receiving too many snapshots: try again later", http.StatusTooManyRequests)
		return
	}
	start := time.Now()
	defer func() { t.snapshots.receiveNanos.Add(int64(time.Since(start))) }()
	if err := t.receiveSnapshot(w, r, from.node); err != nil {
		t.snapshots.receiveFailed.Add(1)
		t.config.Logger.Warn("rejected a snapshot", "peer", from.node.Short(), "error", err)
		t.writeFailure(w, r, err)
		return
	}
	t.snapshots.received.Add(1)
	w.WriteHeader(http.StatusOK)
}

// writeFailure sends an error response while the request body is still arriving. Closing the connection immediately
// could reset it before the sender reads the response, so the rest of the body is discarded until the sender closes.
func (t *Transport) writeFailure(w http.ResponseWriter, r *http.Request, cause error) {
	control := http.NewResponseController(w)
	_ = control.EnableFullDuplex() // otherwise the server drains the body first
	status := http.StatusInternalServerError
	if errors.Is(cause, errMalformed) {
		status = http.StatusBadRequest
	}
	w.Header().Set("Connection", "close")
	http.Error(w, oneLine(cause), status)
	if control.Flush() == nil && control.SetReadDeadline(time.Now().Add(t.config.Timing.HandshakeTimeout)) == nil && t.ctx.Err() == nil {
		_, _ = io.Copy(io.Discard, r.Body)
	}
}

func (t *Transport) receiveSnapshot(w http.ResponseWriter, r *http.Request, from cluster.NodeID) error {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	body := &deadlineBody{t: t, ctx: ctx, r: r.Body, control: http.NewResponseController(w)}
	defer context.AfterFunc(ctx, body.interrupt)()
	stream, header, err := decodeSnapshotHeader(body)
	if err != nil {
		return fmt.Errorf("read the snapshot header: %w", err)
	}
	if err := t.config.Handler.Snapshot(ctx, from, header, stream); err != nil {
		return err
	}
	// A handler that knows the size may not have read up to io.EOF.
	if n, err := stream.Read(make([]byte, 1)); n > 0 || !errors.Is(err, io.EOF) {
		return fmt.Errorf("the snapshot was not read completely: %w", err)
	}
	return nil
}

// deadlineBody is a request body whose reads fail when the stream stalls or ctx is done.
type deadlineBody struct {
	t       *Transport
	ctx     context.Context
	r       io.Reader
	control *http.ResponseController
}

// Read implements io.Reader.
func (b *deadlineBody) Read(p []byte) (int, error) {
	if err := b.control.SetReadDeadline(time.Now().Add(b.t.config.Timing.SnapshotStall)); err != nil {
		return 0, err
	}
	if b.ctx.Err() != nil { // checked after setting the deadline, which could undo interrupt
		return 0, b.mapError(b.ctx.Err())
	}
	n, err := b.r.Read(p)
	b.t.snapshots.bytesReceived.Add(uint64(n))
	return n, b.mapError(err)
}

// mapError returns ErrClosed for an error caused by Close.
func (b *deadlineBody) mapError(err error) error {
	if err != nil && !errors.Is(err, io.EOF) && b.t.ctx.Err() != nil {
		return ErrClosed
	}
	return err
}

// interrupt unblocks a pending Read.
func (b *deadlineBody) interrupt() {
	_ = b.control.SetReadDeadline(time.Now()) // fails only if the connection is gone
}
