package tcp

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"syscall"
)

// Probe returns the address that net.Listen would have, or its error. It binds a socket, but does not listen: a client that is waiting for
// the port would connect, send a command and lose its connection, without knowing whether the command has run.
func Probe(address string) (*net.TCPAddr, error) {
	var bound *net.TCPAddr
	done := errors.New("the address has been probed")
	config := net.ListenConfig{Control: func(network, resolved string, socket syscall.RawConn) error {
		wanted, err := net.ResolveTCPAddr("tcp", resolved)
		if err != nil {
			return err
		}
		controlErr := socket.Control(func(fd uintptr) { bound, err = bind(int(fd), network, wanted) })
		return cmp.Or(controlErr, err, done)
	}}
	_, err := config.Listen(context.Background(), "tcp", address)
	if !errors.Is(err, done) {
		return nil, err
	}
	return bound, nil
}

// bind binds a socket of the network tcp4 or tcp6, and returns its address.
func bind(fd int, network string, to *net.TCPAddr) (*net.TCPAddr, error) {
	err := syscall.Bind(fd, socketAddress(network, to))
	if err != nil {
		return nil, os.NewSyscallError("bind", err)
	}
	name, err := syscall.Getsockname(fd)
	switch name := name.(type) {
	case *syscall.SockaddrInet4:
		return &net.TCPAddr{IP: name.Addr[:], Port: name.Port}, nil
	case *syscall.SockaddrInet6:
		return &net.TCPAddr{IP: name.Addr[:], Port: name.Port, Zone: to.Zone}, nil
	}
	return nil, os.NewSyscallError("getsockname", err)
}

func socketAddress(network string, a *net.TCPAddr) syscall.Sockaddr {
	if network == "tcp4" {
		v4 := &syscall.SockaddrInet4{Port: a.Port}
		copy(v4.Addr[:], a.IP.To4())
		return v4
	}
	v6 := &syscall.SockaddrInet6{Port: a.Port}
	if !a.IP.IsUnspecified() { // 0.0.0.0 stands for the addresses of both families
		copy(v6.Addr[:], a.IP.To16())
	}
	if zone, err := net.InterfaceByName(a.Zone); err == nil {
		v6.ZoneId = uint32(zone.Index)
	}
	return v6
}
