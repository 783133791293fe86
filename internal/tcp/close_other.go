//go:build !linux

package tcp

import "net"

// closeEverywhere only closes l, because other systems cannot shut down a listening socket.
func closeEverywhere(l *net.TCPListener) error { return l.Close() }
