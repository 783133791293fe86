//go:build race

package transport

import (
	"io"
	"net"
)

// writeBuffers writes and consumes buffers one at a time. The race detector knows that a write happens before the read of its bytes, but
// not that a writev does. It would report false races between a request and the code that follows its reply.
func writeBuffers(conn net.Conn, buffers *net.Buffers) (int64, error) {
	return buffers.WriteTo(struct{ io.Writer }{conn})
}
