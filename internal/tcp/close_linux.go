package tcp

import (
	"net"
	"syscall"
)

// closeEverywhere closes l and shuts its socket down, which also stops the copies in other processes from listening.
// It closes l first, so that a pending Accept returns net.ErrClosed.
func closeEverywhere(l *net.TCPListener) error {
	socket, err := l.File()
	if err != nil {
		return l.Close()
	}
	defer socket.Close()
	if err := l.Close(); err != nil {
		return err
	}
	return syscall.Shutdown(int(socket.Fd()), syscall.SHUT_RDWR)
}
