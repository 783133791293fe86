package transport

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// offsetBytes is the size of a position in a stream.
const offsetBytes = 8

// inPath is a connection that a peer has dialed; see out_path.go.
type inPath struct {
	conn      net.Conn
	r         io.Reader // reads conn, with the idle timeout
	attempt   uint64    // see headerAttempt
	secure    bool      // uses TLS
	isRelayed bool
	offset    uint64 // in the stream, of the next byte of r
	close     context.CancelFunc
}

// acceptPath takes over the connection of a request, which it closes when ctx is done.
func (t *Transport) acceptPath(ctx context.Context, w http.ResponseWriter, r *http.Request, from dialerInfo) (*inPath, *refusal) {
	conn, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil, refuse(http.StatusBadRequest, "cannot hijack the connection: %v", err)
	}
	tuneStream(conn, t.config.Timing.IdleTimeout)
	path := &inPath{conn: conn, attempt: from.attempt, secure: r.TLS != nil, isRelayed: r.Header.Get(headerRelayed) != ""}
	path.r = &idleTimeoutReader{conn: conn, timeout: t.config.Timing.IdleTimeout}
	early := rw.Reader.Buffered() // bytes that arrived with the handshake
	if early > 0 {
		path.r = io.MultiReader(io.LimitReader(rw.Reader, int64(early)), path.r)
	}
	ctx, path.close = context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { conn.Close() })
	return path, nil
}

// serveSpare accepts a spare path for a peer's stream, and moves the stream there if the peer uses it.
func (p *peer) serveSpare(w http.ResponseWriter, r *http.Request, from dialerInfo) *refusal {
	p.mu.Lock()
	s := p.in
	p.mu.Unlock()
	if s == nil || !s.canMove || s.session != from.session || s.name != r.Header.Get(headerContinues) {
		return refuse(http.StatusConflict, "the stream has ended")
	}
	path, refused := p.t.acceptPath(s.ctx, w, r, from)
	if refused != nil {
		return refused
	}
	err := p.t.acceptHandshake(path.conn, protocolVersion, "")
	if err == nil {
		err = binary.Read(path.r, binary.LittleEndian, &path.offset)
	}
	if err != nil || !s.move(path) {
		path.close()
	}
	return nil
}

// pathReader reads the bytes of a stream from one path after another, and acknowledges them.
type pathReader struct {
	path         atomic.Pointer[inPath]
	received     atomic.Uint64
	acknowledged atomic.Uint64
	isWaiting    atomic.Bool   // Read is in progress
	isOverdue    atomic.Bool   // a heartbeat was omitted
	due          chan struct{} // signaled to send a heartbeat at once
}

// move replaces the path, and reports whether it did. The sender may have given up on this one for a later one.
func (r *pathReader) move(to *inPath) bool {
	for {
		from := r.path.Load()
		if from.attempt > to.attempt {
			return false
		}
		if r.path.CompareAndSwap(from, to) {
			from.close()
			signal(r.due)
			return true
		}
	}
}

// Read implements io.Reader.
func (r *pathReader) Read(b []byte) (int, error) {
	r.isWaiting.Store(true)
	defer r.isWaiting.Store(false)
	for {
		path := r.path.Load()
		n, err := path.readAt(b, r.received.Load())
		if n > 0 {
			unacknowledged := r.received.Add(uint64(n)) - r.acknowledged.Load()
			if unacknowledged >= acknowledgeBytes || r.isOverdue.Load() {
				signal(r.due)
			}
			return n, nil
		}
		if r.path.Load() == path {
			return 0, err
		}
	}
}

// readAt reads from the given offset of the stream, after skipping what an earlier path has delivered.
func (path *inPath) readAt(b []byte, offset uint64) (int, error) {
	if path.offset > offset {
		return 0, malformed("the stream continues at byte %d, but only %d have arrived", path.offset, offset)
	}
	if path.offset < offset {
		_, err := io.CopyN(io.Discard, path.r, int64(offset-path.offset))
		if err != nil {
			return 0, err
		}
	}
	n, err := path.r.Read(b)
	path.offset = offset + uint64(n)
	return n, err
}

// sendHeartbeats runs until the stream ends.
func (s *inStream) sendHeartbeats() {
	t := &s.p.t.config.Timing
	ticker := time.NewTicker(t.HeartbeatInterval)
	defer ticker.Stop()
	b := make([]byte, frameHeaderBytes, frameHeaderBytes+offsetBytes)
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.due:
		case <-ticker.C:
			s.isOverdue.Store(true) // before the check, so that Read sees it if the check misses its bytes
			if s.canMove && s.isWaiting.Load() && s.received.Load() == s.acknowledged.Load() {
				continue
			}
		}
		s.isOverdue.Store(false)
		s.acknowledged.Store(s.received.Load())
		if s.canMove {
			b = binary.LittleEndian.AppendUint64(b[:frameHeaderBytes], s.acknowledged.Load())
		}
		sealFrame(b, frameHeartbeat, 0)
		s.path.Load().write(b, t.IdleTimeout)
	}
}

// write closes the path if it fails.
func (path *inPath) write(b []byte, timeout time.Duration) {
	err := path.conn.SetWriteDeadline(time.Now().Add(timeout))
	if err == nil {
		_, err = path.conn.Write(b)
	}
	if err != nil {
		path.close()
	}
}
