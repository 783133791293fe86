package redisimport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
)

// Origin is a running server to import from.
type Origin struct {
	// OnlyNode imports this server alone even if it is a node of a Redis Cluster.
	OnlyNode bool

	address   string
	login     respclient.Login
	tlsConfig *tls.Config // nil for plain TCP
	silence   silenceLimits
}

// ParseOrigin parses redis://USER:PASSWORD@HOST:PORT, or rediss:// for TLS. The password defaults to $REDISCLI_AUTH.
// caFile holds the CA certificates to trust; if it is "", the system roots are used.
func ParseOrigin(text, caFile string) (*Origin, error) {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.Scheme != "redis" && u.Scheme != "rediss" || strings.Trim(u.Path, "/") != "" {
		return nil, errors.New("expected redis://HOST:PORT, or rediss:// for TLS, with USER:PASSWORD@ before the host if needed")
	}
	port := u.Port()
	if port == "" {
		port = "6379"
	}
	o := &Origin{address: net.JoinHostPort(u.Hostname(), port), login: respclient.Login{Password: os.Getenv("REDISCLI_AUTH")}}
	o.silence = defaultSilenceLimits
	if password, ok := u.User.Password(); ok {
		o.login = respclient.Login{User: u.User.Username(), Password: password}
	}
	if u.Scheme == "rediss" {
		o.tlsConfig = &tls.Config{ServerName: u.Hostname(), MinVersion: tls.VersionTLS12}
	}
	if caFile == "" {
		return o, nil
	}
	certificates, err := os.ReadFile(caFile)
	if err != nil {
		return nil, err
	}
	if o.tlsConfig == nil {
		return nil, errors.New("certificates require TLS: use rediss:// instead of redis://")
	}
	if o.tlsConfig.RootCAs = x509.NewCertPool(); !o.tlsConfig.RootCAs.AppendCertsFromPEM(certificates) {
		return nil, fmt.Errorf("no certificate found in %s", caFile)
	}
	return o, nil
}

// String returns the server's address.
func (o *Origin) String() string { return o.address }

// at returns another server of the same Redis Cluster, with the same credentials. An address without a host is on o's host.
func (o *Origin) at(host, port string) *Origin {
	if host == "" || host == "?" {
		host, _, _ = net.SplitHostPort(o.address)
	}
	other := *o
	other.address = net.JoinHostPort(host, port)
	if o.tlsConfig != nil && net.ParseIP(host) == nil { // for an IP address, verify the name that the user gave
		other.tlsConfig = o.tlsConfig.Clone()
		other.tlsConfig.ServerName = host
	}
	return &other
}

// countedConn counts the bytes read, and notices when none arrive.
type countedConn struct {
	net.Conn
	read atomic.Int64
	// readAt is when bytes last arrived, in Unix nanoseconds.
	readAt atomic.Int64
	// idleTimeout, if not 0, fails a Read that receives nothing for that long.
	idleTimeout time.Duration
}

// Read implements net.Conn.
func (c *countedConn) Read(b []byte) (int, error) {
	if c.idleTimeout != 0 {
		if err := c.SetReadDeadline(time.Now().Add(c.idleTimeout)); err != nil {
			return 0, err
		}
	}
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.read.Add(int64(n))
		c.readAt.Store(time.Now().UnixNano())
	}
	return n, err
}

// connect dials the server and authenticates.
func (o *Origin) connect(ctx context.Context) (*respclient.Conn, *countedConn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", o.address)
	if err != nil {
		return nil, nil, err
	}
	if o.tlsConfig != nil {
		secured := tls.Client(socket, o.tlsConfig)
		if err := secured.HandshakeContext(ctx); err != nil {
			_ = socket.Close() // the handshake error takes precedence
			return nil, nil, fmt.Errorf("%s: %w", o.address, err)
		}
		socket = secured
	}
	counted := &countedConn{Conn: socket}
	conn := respclient.NewConn(counted)
	if o.login.IsSet() {
		command := o.login.Command()
		if o.login.User == "" { // servers before Redis 6 have no user names
			command = []string{"AUTH", o.login.Password}
		}
		_, err = conn.Do(ctx, command...)
	}
	if err == nil {
		_, err = conn.Do(ctx, "PING")
	}
	if err != nil {
		_ = conn.Close() // the earlier error takes precedence
		return nil, nil, fmt.Errorf("%s: %w", o.address, err)
	}
	return conn, counted, nil
}

const connectTimeout = 10 * time.Second
