package redisimport

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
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
	// loginIsOptional is set if the password may really be the name of a user that needs none.
	loginIsOptional bool
	// monitors are the Sentinels that were found before a cutover.
	monitors []sentinel
}

// TLSFiles are the optional PEM files for a TLS connection.
type TLSFiles struct {
	// CA holds the certificates to trust instead of the system roots.
	CA string
	// Cert and Key are the client's certificate and its private key.
	Cert, Key string
}

// ParseOrigin parses redis://USER:PASSWORD@HOST:PORT, or rediss:// for TLS, or the same with valkey:// and valkeys://. The password
// defaults to $REDISCLI_AUTH. A single word before the @ is the user if that variable is set, and otherwise the password.
func ParseOrigin(text string, files TLSFiles) (*Origin, error) {
	u, err := url.Parse(text)
	_, rest, _ := strings.Cut(text, "://")
	if login := rest[:max(strings.LastIndex(rest, "@"), 0)]; login != "" && (err != nil || strings.ContainsAny(login, "/?#")) {
		return nil, errors.New("expected redis://USER:PASSWORD@HOST:PORT: percent-encode special characters in the password, such as %2F " +
			"for /, %23 for #, %3F for ? and %25 for %, or pass it in REDISCLI_AUTH")
	}
	if err != nil || u.Hostname() == "" || !slices.Contains([]string{"redis", "rediss", "valkey", "valkeys"}, u.Scheme) {
		return nil, errors.New("expected redis://HOST:PORT, or rediss:// for TLS, with USER:PASSWORD@ before the host if needed")
	}
	if db := strings.Trim(u.Path, "/"); db != "" && db != "0" {
		return nil, errors.New("expected redis://HOST:PORT without a database number: all databases are imported, except those in --skip-db")
	}
	o := &Origin{address: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "6379")), silence: defaultSilenceLimits}
	o.login = respclient.Login{User: u.User.Username(), Password: os.Getenv("REDISCLI_AUTH")}
	if password, ok := u.User.Password(); ok {
		o.login.Password = password
	} else if o.login.Password == "" {
		o.login, o.loginIsOptional = respclient.Login{Password: o.login.User}, true
	}
	switch {
	case u.Scheme == "rediss" || u.Scheme == "valkeys":
		o.tlsConfig, err = files.config(u.Hostname())
	case files != TLSFiles{}:
		err = errors.New("certificates require TLS: use rediss:// instead of redis://")
	}
	if err != nil {
		return nil, err
	}
	return o, nil
}

func (f TLSFiles) config(host string) (*tls.Config, error) {
	config := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12}
	if f.CA != "" {
		certificates, err := os.ReadFile(f.CA)
		if err != nil {
			return nil, err
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(certificates) {
			return nil, fmt.Errorf("no certificate found in %s", f.CA)
		}
	}
	if f.Cert != "" || f.Key != "" {
		certificate, err := tls.LoadX509KeyPair(f.Cert, f.Key)
		if err != nil {
			return nil, fmt.Errorf("load the client certificate from --cert and --key: %w", err)
		}
		config.Certificates = []tls.Certificate{certificate}
	}
	return config, nil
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
	if o.tlsConfig != nil && net.ParseIP(host) == nil { // see dial for an IP address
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

// Dial returns an authenticated connection to the server.
func (o *Origin) Dial(ctx context.Context) (*respclient.Conn, error) {
	conn, _, err := o.connect(ctx)
	return conn, err
}

// dial opens a socket, with TLS if the server uses it. The certificate of a node that is announced by IP address may have the name that
// the user gave, if all nodes share it, or that address.
func (o *Origin) dial(ctx context.Context) (net.Conn, error) {
	if o.tlsConfig == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", o.address)
	}
	socket, err := o.dialTLS(ctx, o.tlsConfig.ServerName)
	host, _, _ := net.SplitHostPort(o.address)
	if errors.As(err, new(x509.HostnameError)) && host != o.tlsConfig.ServerName {
		return o.dialTLS(ctx, host)
	}
	return socket, err
}

// dialTLS opens a socket, and requires a certificate for the given name or IP address.
func (o *Origin) dialTLS(ctx context.Context, name string) (net.Conn, error) {
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", o.address)
	if err != nil {
		return nil, err
	}
	config := o.tlsConfig.Clone()
	config.ServerName = name
	secured := tls.Client(socket, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = socket.Close() // the handshake error takes precedence
		return nil, fmt.Errorf("%s: %w", o.address, err)
	}
	return secured, nil
}

// connect dials the server and authenticates.
func (o *Origin) connect(ctx context.Context) (*respclient.Conn, *countedConn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	socket, err := o.dial(ctx)
	if err != nil {
		return nil, nil, err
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
	if refused := err; err == nil || o.loginIsOptional && isServerError(err) {
		if _, err = conn.Do(ctx, "PING"); err != nil {
			err = cmp.Or(refused, err)
		}
	}
	if err != nil && o.tlsConfig != nil && len(o.tlsConfig.Certificates) == 0 && !isServerError(err) {
		err = fmt.Errorf("%w. If the server requires a client certificate, pass --cert and --key", err)
	}
	if err != nil {
		_ = conn.Close() // the earlier error takes precedence
		return nil, nil, fmt.Errorf("%s: %w", o.address, err)
	}
	return conn, counted, nil
}

const connectTimeout = 10 * time.Second
