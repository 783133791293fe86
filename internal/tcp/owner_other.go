//go:build !linux

package tcp

import "net"

// CheckOwner accepts every client, because only Linux tells who owns a socket.
func CheckOwner(_, _ *net.TCPAddr) error { return nil }
