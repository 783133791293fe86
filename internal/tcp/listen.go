// Package tcp tells which addresses are on this machine, and provides a listener whose port is free as soon as it is closed.
//
// Closing a net.Listener does not guarantee that. A child process holds a copy of every socket from fork until exec, so
// while another goroutine starts a program, the closed socket keeps listening and the port cannot be bound again.
package tcp

import (
	"net"
	"sync"
)

// Listen is like net.Listen for TCP.
func Listen(address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	return &listener{Listener: l, close: sync.OnceValue(func() error { return closeEverywhere(l.(*net.TCPListener)) })}, nil
}

type listener struct {
	net.Listener
	close func() error
}

// Close implements net.Listener.
func (l *listener) Close() error { return l.close() }
