package transport

import (
	"errors"
	"net"
	"os"
	"time"
)

// idleTimeoutReader reads from a connection and fails if no data arrives within the timeout, whether inside a frame or
// between frames.
type idleTimeoutReader struct {
	conn    net.Conn
	timeout time.Duration // 0: the caller manages the deadline
}

// Read implements io.Reader.
//
// A process that was stopped or starved finds its deadline expired even though the peer kept sending. A timeout is
// therefore reported only if a second, short read also times out.
func (r *idleTimeoutReader) Read(b []byte) (int, error) {
	if r.timeout == 0 {
		return r.conn.Read(b)
	}
	grace := r.timeout / 8
	n, err := r.readWithin(r.timeout-grace, b)
	if n == 0 && errors.Is(err, os.ErrDeadlineExceeded) {
		n, err = r.readWithin(grace, b)
	}
	return n, err
}

func (r *idleTimeoutReader) readWithin(d time.Duration, b []byte) (int, error) {
	if err := r.conn.SetReadDeadline(time.Now().Add(d)); err != nil {
		return 0, err
	}
	return r.conn.Read(b)
}
