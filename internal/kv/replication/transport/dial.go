package transport

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/pki"
)

// dialLoop maintains a connection to the peer until ctx is done.
func (p *peer) dialLoop(ctx context.Context, address string) {
	t := &p.t.config.Timing
	backoff := t.RetryMin
	down := time.Now()
	prefersRelay := false
	for ctx.Err() == nil {
		path, err := p.dialAny(ctx, prefersRelay)
		prefersRelay = false
		if err != nil {
			if ctx.Err() != nil {
				return
			}
			p.logDialFailure(address, down, err)
		} else {
			p.logLimiter.reset()
			up := time.Now()
			err := p.runStream(ctx, path)
			prefersRelay = errors.Is(err, errEndedUnheard)
			if down = time.Now(); down.Sub(up) > t.RetryMax {
				backoff = t.RetryMin
			}
			if ctx.Err() == nil {
				p.t.config.Logger.Info("lost connection to peer", "peer", p.id.Short(), "address", path.conn.RemoteAddr().String(), "error", err)
			}
		}
		wait := time.NewTimer(backoff/2 + rand.N(backoff/2+1))
		select {
		case <-ctx.Done():
		case <-wait.C:
			backoff = min(backoff*3/2, t.RetryMax)
		case <-p.redial:
			backoff = t.RetryMin
		}
		wait.Stop()
	}
}

// dialAny opens the first path of a stream: directly, or else through a relay. If both fail, it returns the error of the former.
// With prefersRelay it begins with a relay, because a dial on a link that is known to be broken may have to time out.
func (p *peer) dialAny(ctx context.Context, prefersRelay bool) (*outPath, error) {
	if prefersRelay {
		if path, ok := p.dialRelayed(ctx); ok {
			return path, nil
		}
	}
	path, err := p.dialDirect(ctx, p.openStream)
	refused, hasAnswered := errors.AsType[*refusal](err)
	if err == nil || (hasAnswered && refused.status != http.StatusMisdirectedRequest) {
		return path, err
	}
	if path, ok := p.dialRelayed(ctx); ok {
		return path, nil
	}
	return nil, err
}

func (p *peer) dialRelayed(ctx context.Context) (_ *outPath, ok bool) {
	relay, found := p.t.chooseRelay(p)
	if !found {
		return nil, false
	}
	path, err := p.openStream(ctx, relay)
	return path, err == nil
}

func (p *peer) openStream(ctx context.Context, r route) (*outPath, error) {
	return p.dial(ctx, r, streamPath, http.Header{})
}

// dialDirect tries each known address of the peer once. If all fail, it returns the error for the configured one.
func (p *peer) dialDirect(ctx context.Context, open func(context.Context, route) (*outPath, error)) (path *outPath, err error) {
	for _, target := range p.takeTargets() {
		path, err = open(ctx, route{target: target})
		if err == nil || ctx.Err() != nil {
			return path, err
		}
		p.counters.dialFailures.Add(1)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dialError = err
	return nil, err
}

// logDialFailure logs a rejection immediately, and other failures only if they persist, since nodes start and stop at
// different times.
func (p *peer) logDialFailure(address string, down time.Time, err error) {
	var refused *refusal
	transient := !errors.As(err, &refused) || refused.status == http.StatusServiceUnavailable
	if transient && time.Since(down) < 2*time.Second {
		return
	}
	if due, _ := p.logLimiter.allow(err.Error()); due {
		p.t.config.Logger.Warn("cannot connect to peer", "peer", p.id.Short(), "address", address,
			"down", time.Since(down).Round(time.Millisecond), "error", err)
	}
}

// maxHandshakeBytes bounds the handshake response.
const maxHandshakeBytes = 16 << 10

// dial connects to the peer and performs the handshake at an endpoint. It adds to header.
func (p *peer) dial(ctx context.Context, r route, endpoint string, header http.Header) (*outPath, error) {
	if p.t.config.ClusterID() == "" {
		return nil, errors.New("this node is not part of a cluster yet")
	}
	conn, err := p.t.connect(ctx, p.id, r)
	if err != nil {
		return nil, err
	}
	p.t.setHandshakeHeaders(header, p.id)
	if r.relay != nil {
		header.Set(headerRelayed, "true")
	}
	if r.relay != nil || header.Get(headerContinues) != "" {
		header.Set(headerProtocol, protocolVersion) // a stream of the previous one could never return to a direct path
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	path, err := p.handshake(conn, endpoint, header)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("handshake: %w", err)
	}
	path.route = r
	_, path.secure = conn.(*tls.Conn)
	return path, nil
}

// connect opens a connection to a peer, using TLS if both ends support it.
func (t *Transport) connect(ctx context.Context, to cluster.NodeID, r route) (net.Conn, error) {
	if t.config.TLS == nil {
		if t.requiresTLS() {
			return nil, errors.New("the cluster requires TLS between nodes, but this node was started without a certificate")
		}
		return t.connectPlain(ctx, to, r)
	}
	ctx, cancel := context.WithTimeout(ctx, t.config.Timing.DialTimeout+t.config.Timing.HandshakeTimeout)
	defer cancel()
	return pki.Dial(ctx, func(ctx context.Context) (net.Conn, error) { return t.connectPlain(ctx, to, r) }, t.config.TLS(), !t.requiresTLS())
}

func (t *Transport) requiresTLS() bool { return t.config.RequireTLS != nil && t.config.RequireTLS() }

// handshake upgrades a new connection.
func (p *peer) handshake(conn net.Conn, endpoint string, header http.Header) (*outPath, error) {
	tuneStream(conn, p.t.config.Timing.IdleTimeout)
	if err := conn.SetDeadline(time.Now().Add(p.t.config.Timing.HandshakeTimeout)); err != nil {
		return nil, err
	}
	address, _ := p.presence()
	req := &http.Request{Method: http.MethodGet, URL: &url.URL{Path: endpoint}, Host: address, Header: header}
	req.Header.Set("Connection", "Upgrade")
	req.Header.Set("Upgrade", upgradeName)
	if err := req.Write(conn); err != nil {
		return nil, err
	}
	live := &idleTimeoutReader{conn: conn} // no idle timeout yet; the deadline above applies
	limited := &io.LimitedReader{R: live, N: maxHandshakeBytes}
	r := bufio.NewReaderSize(limited, 1<<10)
	resp, err := http.ReadResponse(r, req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusGone && resp.Header.Get(headerFrom) == string(p.id) && p.t.config.OnAbandoned != nil {
		p.t.config.OnAbandoned()
	}
	if resp.StatusCode == http.StatusLocked && resp.Header.Get(headerDuplicate) != "" {
		p.t.isDuplicate.Store(true)
	}
	if resp.StatusCode != http.StatusSwitchingProtocols {
		return nil, readRefusal(resp)
	}
	h := resp.Header
	switch {
	case !strings.EqualFold(h.Get("Upgrade"), upgradeName), !offers(offeredVersions, h.Get(headerProtocol)),
		!isSession(h.Get(headerSession)):
		return nil, errors.New("the response is not from a ringkv peer port")
	case h.Get(headerFrom) != string(p.id):
		return nil, refuse(http.StatusMisdirectedRequest, "expected node %s, but %.40q answered", p.id.Short(), h.Get(headerFrom))
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return nil, err
	}
	limited.N = math.MaxInt64
	p.t.isDuplicate.Store(false)
	p.t.applyHints(h.Get(headerHints))
	return &outPath{
		conn: conn, idleReader: live, r: r, session: h.Get(headerSession), attempt: header.Get(headerAttempt),
		canMove: h.Get(headerProtocol) == protocolVersion,
	}, nil
}

// readRefusal converts a peer's error response to an error.
func readRefusal(resp *http.Response) error {
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
	if err != nil {
		return fmt.Errorf("refused with status %d: %w", resp.StatusCode, err)
	}
	return refuse(resp.StatusCode, "refused with status %d: %.256q", resp.StatusCode, strings.TrimSpace(string(text)))
}
