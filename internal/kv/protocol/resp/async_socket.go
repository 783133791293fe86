package resp

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/storage/buffers"
)

// asyncSocket is a clientSocket for a net.Conn, whose writes block. A TLS write cannot be interrupted and resumed, so a
// write that might block runs on a goroutine of its own. Its bytes are reported as written only when it has finished;
// until then, the caller keeps offering them.
type asyncSocket struct {
	net.Conn
	onWritable func()
	isWritable func() bool

	inFlight   bool
	unreported int // bytes that have been written
	done       chan writeResult
	overdue    atomic.Bool // Write has stopped waiting for the write in flight
	grace      *time.Timer
}

// maxDirectWrite fits into a socket that is writable, even if its send buffer has the initial size of 16 KiB.
const maxDirectWrite = 4 << 10

type writeResult struct {
	n   int
	err error
}

// newAsyncSocket wraps socket. After a short write, onWritable is called once Write can make progress.
func newAsyncSocket(socket net.Conn, onWritable func()) *asyncSocket {
	return &asyncSocket{
		Conn: socket, onWritable: onWritable, isWritable: writableProbe(socket),
		done: make(chan writeResult, 1), grace: time.NewTimer(flushGrace),
	}
}

// Write implements clientSocket.
func (s *asyncSocket) Write(b []byte) (int, error) {
	if !s.inFlight && s.unreported == 0 && len(b) <= maxDirectWrite && s.isWritable() {
		return s.Conn.Write(b)
	}
	for s.unreported < len(b) {
		if !s.inFlight {
			s.start(b[s.unreported:])
		}
		result, ok := s.result()
		if !ok {
			break
		}
		if result.err != nil {
			return 0, result.err
		}
		s.inFlight = false
		s.unreported += result.n
	}
	n := min(s.unreported, len(b))
	s.unreported -= n
	return n, nil
}

// start starts writing the beginning of b. It makes a copy, because the caller may move the bytes elsewhere in the meantime.
func (s *asyncSocket) start(b []byte) {
	size := minReadBuffer
	if len(b) > size {
		size = maxRetainedOutput
	}
	buf := append(buffers.Get(size), b[:min(len(b), size)]...)
	s.inFlight = true
	s.overdue.Store(false)
	go func() {
		n, err := s.Conn.Write(buf)
		buffers.Put(buf)
		s.done <- writeResult{n, err}
		if s.overdue.Load() {
			s.onWritable()
		}
	}()
}

// result returns the result of the write in flight, if it has finished. The first call waits briefly for it.
func (s *asyncSocket) result() (writeResult, bool) {
	if !s.overdue.Load() {
		s.grace.Reset(flushGrace)
		select {
		case result := <-s.done:
			return result, true
		case <-s.grace.C:
			s.overdue.Store(true)
		}
	}
	select {
	case result := <-s.done:
		return result, true
	default:
		return writeResult{}, false
	}
}

// CloseWrite implements clientSocket.
func (s *asyncSocket) CloseWrite() error {
	if half, ok := s.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return net.ErrClosed
}
