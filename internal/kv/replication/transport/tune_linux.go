package transport

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// tuneStream makes the kernel drop a connection whose data stays unacknowledged for twice the idle timeout. A closed
// connection would otherwise keep its unsent data for minutes. It is best effort, since heartbeats detect dead
// connections anyway.
func tuneStream(conn net.Conn, idleTimeout time.Duration) {
	tcp, ok := conn.(*net.TCPConn)
	for ; !ok; tcp, ok = conn.(*net.TCPConn) {
		wrapped, further := conn.(interface{ NetConn() net.Conn }) // tls.Conn or peekedConn
		if !further {
			return
		}
		conn = wrapped.NetConn()
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(2*idleTimeout/time.Millisecond))
	})
}
