//go:build linux

package main

import (
	"bytes"
	"io"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// startDelay relays the connections to address to another one, and delays their data in each direction. Closing the result stops it from
// accepting more. Unlike netem, this needs neither root nor a kernel module.
func startDelay(address, to string, delay time.Duration) (io.Closer, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", to)
			if err != nil {
				client.Close()
				continue
			}
			go copyDelayed(server, client, delay)
			go copyDelayed(client, server, delay)
		}
	}()
	return listener, nil
}

// copyDelayed copies until from ends or to fails, and then closes to.
func copyDelayed(to io.WriteCloser, from io.Reader, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	inFlight := make(chan packet, 1024)
	go func() {
		defer close(inFlight)
		for buf := make([]byte, 64<<10); ; {
			n, err := from.Read(buf)
			if inFlight <- (packet{bytes.Clone(buf[:n]), time.Now().Add(delay)}); err != nil {
				return
			}
		}
	}()
	defer to.Close()
	for p := range inFlight {
		for left := time.Until(p.due); left > 0; left = time.Until(p.due) {
			pause := unix.NsecToTimespec(left.Nanoseconds())
			_ = unix.Nanosleep(&pause, nil) // Go's timers wait for at least a millisecond when the process is idle
		}
		if _, err := to.Write(p.data); err != nil {
			to.Close() // which ends the opposite direction, and that closes from
		}
	}
}
