// Package ports reserves loopback ports for tests.
package ports

import (
	"errors"
	"net"

	"github.com/ringkv/ringkv/internal/tcp"
)

// Reservation keeps the kernel from assigning a port to other sockets, also while no server listens on it. A test can
// therefore restart a server on its old address, or pass the address to another process.
//
// It works by keeping an accepted connection open. A server can still listen on the port if it sets SO_REUSEADDR, as
// Go and Redis do.
type Reservation struct {
	// Address is the reserved host:port.
	Address string

	client, server net.Conn
}

// Reserve reserves a free port.
func Reserve() (*Reservation, error) {
	l, err := tcp.Listen("127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	defer l.Close()
	r := &Reservation{Address: l.Addr().String()}
	if r.client, err = net.Dial("tcp", r.Address); err != nil {
		return nil, err
	}
	for { // a client of the port's previous server may connect first
		if r.server, err = l.Accept(); err != nil {
			return nil, errors.Join(err, r.client.Close())
		}
		if r.server.RemoteAddr().String() == r.client.LocalAddr().String() {
			return r, nil
		}
		r.server.Close()
	}
}

// Release ends the reservation.
func (r *Reservation) Release() {
	r.server.Close()
	r.client.Close()
}
