package pki

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"syscall"
)

// Dial connects and performs a TLS handshake. If allowPlain is true and the server does not speak TLS, it reconnects
// and returns the plaintext connection.
//
// Dial does not remember which servers used TLS before. A node restarted without a certificate must remain reachable,
// and an attacker who could impersonate one can talk to the nodes in plaintext anyway until TLS is required.
func Dial(ctx context.Context, connect func(context.Context) (net.Conn, error), config *tls.Config, allowPlain bool) (net.Conn, error) {
	conn, err := connect(ctx)
	if err != nil {
		return nil, err
	}
	secure := tls.Client(conn, config)
	if err = secure.HandshakeContext(ctx); err == nil {
		return secure, nil
	}
	conn.Close()
	if allowPlain && isPlaintextServer(err) {
		return connect(ctx)
	}
	if errors.As(err, new(tls.RecordHeaderError)) {
		return nil, fmt.Errorf("TLS with %s: %w: that node has no certificate; while a running cluster gets certificates, its nodes need "+
			"--require-peer-tls=false", conn.RemoteAddr(), err)
	}
	return nil, fmt.Errorf("TLS with %s: %w", conn.RemoteAddr(), err)
}

// isPlaintextServer reports whether a handshake error indicates a plain HTTP server. Such a server responds with status
// 400, but the response can be lost to a connection reset if it closes the connection before reading the whole
// ClientHello.
func isPlaintextServer(err error) bool {
	return errors.As(err, new(tls.RecordHeaderError)) || errors.Is(err, syscall.ECONNRESET)
}
