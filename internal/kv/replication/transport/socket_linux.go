package transport

import (
	"net"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringkv/ringkv/internal/tcp"
)

// tuneStream makes the kernel drop a connection whose data stays unacknowledged for twice the idle timeout. A closed
// connection would otherwise keep its unsent data for minutes. It is best effort, since heartbeats detect dead
// connections anyway.
func tuneStream(conn net.Conn, idleTimeout time.Duration) {
	withSocket(conn, func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(2*idleTimeout/time.Millisecond))
	})
}

// hasHungUp reports whether the peer has closed a connection, even if its last frames are still unread.
func hasHungUp(conn net.Conn) (closed bool) {
	withSocket(conn, func(fd uintptr) { closed = tcp.HasHungUp(fd) })
	return closed
}

// countSegments returns the kernel's counts for a connection, or zeros.
func countSegments(conn net.Conn) (counts segmentCounts) {
	withSocket(conn, func(fd uintptr) {
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil {
			// A segment that arrived twice was only acknowledged late, which is common on a busy machine.
			counts = segmentCounts{sent: info.Data_segs_out, lost: info.Total_retrans - info.Dsack_dups}
		}
	})
	return counts
}

// withSocket calls f with the socket beneath a connection, if it has one and is open.
func withSocket(conn net.Conn, f func(fd uintptr)) {
	switch c := conn.(type) {
	case *net.TCPConn:
		if raw, err := c.SyscallConn(); err == nil {
			_ = raw.Control(f)
		}
	case interface{ NetConn() net.Conn }: // tls.Conn or peekedConn
		withSocket(c.NetConn(), f)
	}
}
