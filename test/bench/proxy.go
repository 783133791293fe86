//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"golang.org/x/sys/unix"
)

// proxyCommand makes this program a minimal proxy, which is a lower bound for the cost of forwarding. The listen
// address and the server's address follow.
const proxyCommand = "through"

// proxy is a minimal proxy in front of a server.
type proxy struct {
	server
	process *process
	address string
}

// startProxy starts a proxy in front of s. On error, it stops s.
func (r *run) startProxy(ctx context.Context, s server) (*proxy, error) {
	t := &proxy{server: s}
	dir, err := r.emptyDir(proxyCommand)
	if err == nil {
		t.address, err = freeAddress()
	}
	if err == nil {
		t.process, err = startSelf(ctx, dir, t.address, proxyCommand, t.address, s.addresses()[0])
	}
	if err != nil {
		t.stop()
		return nil, fmt.Errorf("start the proxy: %w", err)
	}
	return t, nil
}

func (p *proxy) addresses() []string { return []string{p.address} }

func (p *proxy) stop() {
	if p.process != nil {
		p.process.kill()
	}
	p.server.stop()
}

// serveProxy runs the proxy. It returns only on an error.
func serveProxy(address, to string) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	epoll, err := unix.EpollCreate1(0)
	if err != nil {
		return err
	}
	var others sync.Map // maps each socket to its counterpart
	failed := make(chan error, 2)
	go func() { failed <- relay(epoll, &others) }()
	go func() {
		for {
			client, err := listener.Accept()
			if err == nil {
				err = connectUpstream(epoll, &others, client, to)
			}
			if err != nil {
				failed <- err
			}
		}
	}()
	return <-failed
}

// connectUpstream opens a server connection for client and registers both sockets with epoll.
func connectUpstream(epoll int, others *sync.Map, client net.Conn, to string) error {
	server, err := net.Dial("tcp", to)
	if err != nil {
		return err
	}
	a, err := detachSocket(client)
	if err != nil {
		return err
	}
	b, err := detachSocket(server)
	if err != nil {
		return err
	}
	others.Store(a, b)
	others.Store(b, a)
	for _, socket := range []int{a, b} {
		err := unix.EpollCtl(epoll, unix.EPOLL_CTL_ADD, socket, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(socket)})
		if err != nil {
			return err
		}
	}
	return nil
}

// relay is the event loop that copies data between paired sockets.
func relay(epoll int, others *sync.Map) error {
	events, b := make([]unix.EpollEvent, 256), make([]byte, 64<<10)
	for {
		n, err := unix.EpollWait(epoll, events, -1)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return err
		}
		for _, e := range events[:max(n, 0)] {
			from := int(e.Fd)
			to, ok := others.Load(from)
			if !ok {
				continue // closed earlier in this batch of events
			}
			n, err := unix.Read(from, b)
			if err == nil && n > 0 {
				_, err = unix.Write(to.(int), b[:n])
			}
			if err != nil || n == 0 {
				others.Delete(from)
				others.Delete(to)
				unix.Close(from)
				unix.Close(to.(int))
			}
		}
	}
}
