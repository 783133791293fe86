//go:build !race

package transport

import "net"

// writeBuffers writes and consumes buffers, in one system call if conn supports it.
func writeBuffers(conn net.Conn, buffers *net.Buffers) (int64, error) { return buffers.WriteTo(conn) }
