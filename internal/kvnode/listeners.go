package kvnode

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"syscall"

	"github.com/ringkv/ringkv/internal/certificate"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/tcp"
)

// listeners holds the node's ports. Ports that are not enabled are nil.
type listeners struct {
	resp, cluster, http, peer, metrics net.Listener
	outside, respTLS, clusterTLS       net.Listener
	https                              net.Listener
	sentinel                           net.Listener
	sentinelTLS                        bool                // sentinel uses TLS
	certificate                        *certificate.Source // nil if no port uses TLS
}

// served returns the listeners that are served only after the log has been replayed.
func (l *listeners) served() []*net.Listener {
	return []*net.Listener{&l.resp, &l.cluster, &l.http, &l.peer, &l.outside, &l.respTLS, &l.clusterTLS, &l.https, &l.sentinel}
}

func (l *listeners) close() {
	for _, x := range append(l.served(), &l.metrics) {
		if *x != nil {
			_ = (*x).Close() // usually closed by its server already
		}
	}
}

// closedPort is a port that was free, and has not been opened yet.
type closedPort struct{ address *net.TCPAddr }

func (p closedPort) Accept() (net.Conn, error) { return nil, net.ErrClosed }
func (p closedPort) Close() error              { return nil }
func (p closedPort) Addr() net.Addr            { return p.address }

// listen checks all ports, so that a conflict is reported immediately, and opens the one for metrics. The others stay closed until open.
// Otherwise the kernel would accept connections, and clients would wait instead of trying another node.
func (f *flags) listen(logger *slog.Logger) (*listeners, error) {
	l := &listeners{sentinelTLS: f.sentinel.tls}
	secure := f.tls.Cert != ""
	if secure {
		var err error
		if l.certificate, err = certificate.Open(f.tls, logger); err != nil {
			return nil, err
		}
	}
	var errs []error
	for _, x := range []struct {
		to     *net.Listener
		port   int
		name   string
		wanted bool
	}{{&l.resp, f.respPort, "resp", true}, {&l.cluster, f.clusterPort, "cluster", true}, {&l.http, f.httpPort, "http", true},
		{&l.peer, f.peerPort, "peer", true}, {&l.metrics, f.metricsPort, "metrics", true},
		{&l.outside, f.outsidePort, "outside", f.announceOutside != ""},
		{&l.respTLS, f.respTLSPort, "resp-tls", secure}, {&l.clusterTLS, f.clusterTLSPort, "cluster-tls", secure},
		{&l.https, f.httpsPort, "https", secure}, {&l.sentinel, f.sentinel.port, "sentinel", f.sentinel.portSet()}} {
		if !x.wanted {
			continue
		}
		bind := f.bind
		if x.to == &l.resp || x.to == &l.cluster || x.to == &l.http || x.to == &l.outside && !secure || x.to == &l.sentinel && !l.sentinelTLS {
			bind = f.plainBind
		}
		if x.to == &l.peer {
			bind = f.peerBind()
		}
		address, err := l.probe(bind, x.port)
		if errors.Is(err, syscall.EADDRINUSE) {
			err = fmt.Errorf("port %d is in use: choose another with --%s-port", x.port, x.name)
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		*x.to = closedPort{address}
	}
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	var err error
	l.metrics, err = openPort(l.metrics)
	return l, err
}

// probe returns the address for another port. It must be free, and differ from the node's earlier ones.
func (l *listeners) probe(bind string, port int) (*net.TCPAddr, error) {
	for {
		address, err := tcp.Probe(net.JoinHostPort(bind, strconv.Itoa(port)))
		if err != nil || !l.overlaps(address) {
			return address, err
		}
		if port != 0 {
			return nil, syscall.EADDRINUSE
		}
	}
}

func (l *listeners) overlaps(a *net.TCPAddr) bool {
	return slices.ContainsFunc(append(l.served(), &l.metrics), func(x *net.Listener) bool {
		if *x == nil {
			return false
		}
		b := (*x).Addr().(*net.TCPAddr)
		return a.Port == b.Port && (a.IP.Equal(b.IP) || a.IP.IsUnspecified() || b.IP.IsUnspecified())
	})
}

func openPort(closed net.Listener) (net.Listener, error) {
	listener, err := net.Listen("tcp", closed.Addr().String())
	if err != nil {
		return nil, fmt.Errorf("open a port that was free at startup: %w", err)
	}
	return listener, nil
}

// open opens the served ports. Each connection performs its own TLS handshake, so a slow client does not block others.
func (l *listeners) open() error {
	for _, x := range l.served() {
		if *x == nil {
			continue
		}
		listener, err := openPort(*x)
		if err != nil {
			return err
		}
		if l.certificate != nil && (x == &l.outside || x == &l.respTLS || x == &l.clusterTLS || x == &l.sentinel && l.sentinelTLS) {
			listener = tls.NewListener(listener, l.certificate.Config())
		}
		if x == &l.https {
			listener = httpapi.ListenTLS(listener, l.certificate.Config())
		}
		*x = listener
	}
	return nil
}

// advertised returns the address at which others reach l, or "" if l is nil.
func (f *flags) advertised(l net.Listener) string {
	if l == nil {
		return ""
	}
	return net.JoinHostPort(f.advertiseHost, strconv.Itoa(l.Addr().(*net.TCPAddr).Port))
}

// announced returns the address that is announced to Redis Cluster clients.
func (f *flags) announced(l net.Listener) string {
	if f.announceCluster != "" {
		return f.announceCluster
	}
	return f.advertised(l)
}

// announcedOutside returns the address that is announced to clients of the outside port, or "" if l is nil.
func (f *flags) announcedOutside(l net.Listener) string {
	if l == nil {
		return ""
	}
	return withPort(f.announceOutside, l.Addr().(*net.TCPAddr).Port)
}
