package transport

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// inStream is a connection dialed by a peer. This node receives on it and sends only heartbeats.
type inStream struct {
	p       *peer
	conn    net.Conn
	session string // of the dialing process
	attempt uint64 // attempt number within that session
	since   time.Time
	secure  bool          // uses TLS
	done    chan struct{} // closed after the last frame is handled

	// The receiving goroutine owns these.
	lastFrame time.Time
	isStale   bool // see checkSender
}

// longPause is a time between two frames after which checkSender asks the kernel. A busy stream thus never pays for the system call.
const longPause = 50 * time.Millisecond

// serveStream handles GET /peer/stream.
func (t *Transport) serveStream(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet || !strings.EqualFold(r.Header.Get("Upgrade"), upgradeName) {
		t.writeRefusal(w, r, "", refuse(http.StatusBadRequest, "%s requires GET with Upgrade: %s", streamPath, upgradeName))
		return
	}
	from, refused := t.checkDialer(r)
	if refused == nil && !t.beginTask() {
		refused = refuse(http.StatusServiceUnavailable, "this node is stopping")
	}
	if refused != nil {
		t.writeRefusal(w, r, from.node, refused)
		return
	}
	defer t.tasks.Done()
	p, refused := t.admitInbound(from.node)
	if refused != nil {
		t.writeRefusal(w, r, from.node, refused)
		return
	}
	defer t.releaseInbound(p)
	if !p.isLatest(from) {
		t.writeRefusal(w, r, from.node, refuse(http.StatusConflict, "superseded by a newer connection attempt"))
		return
	}
	conn, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		t.writeRefusal(w, r, from.node, refuse(http.StatusBadRequest, "cannot hijack the connection: %v", err))
		return
	}
	defer conn.Close()
	s := &inStream{
		p: p, conn: conn, session: from.session, attempt: from.attempt, since: time.Now(), secure: r.TLS != nil, done: make(chan struct{}),
	}
	s.run(rw.Reader)
}

// maxInboundPerPeer bounds the connections from one node: the active one and older ones that are closing.
const maxInboundPerPeer = 8

// admitInbound counts a new connection from a peer, or rejects it if a limit is reached.
func (t *Transport) admitInbound(from cluster.NodeID) (*peer, *refusal) {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := false
	if p := t.peers[from]; p != nil {
		var inbound int
		if inbound, known = p.connections(); inbound >= maxInboundPerPeer {
			return nil, refuse(http.StatusServiceUnavailable, "too many connections (%d) from this node", inbound)
		}
	}
	if !known && t.unknownInboundLocked() >= t.config.Limits.Streams {
		return nil, refuse(http.StatusServiceUnavailable, "too many connections (%d) from nodes that are not in this node's cluster map",
			t.config.Limits.Streams)
	}
	t.streams++
	p := t.peerLocked(from)
	p.addInbound(+1)
	return p, nil
}

// unknownInboundLocked counts the connections from nodes not passed to SetPeers.
func (t *Transport) unknownInboundLocked() int {
	total := 0
	for _, p := range t.peers {
		if inbound, known := p.connections(); !known {
			total += inbound
		}
	}
	return total
}

func (t *Transport) releaseInbound(p *peer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.streams--
	p.addInbound(-1)
	t.forgetLocked(p)
}

// run receives until the connection breaks.
func (s *inStream) run(r *bufio.Reader) {
	t := s.p.t
	log := t.config.Logger.With("peer", s.p.id.Short(), "address", s.conn.RemoteAddr())
	tuneStream(s.conn, t.config.Timing.IdleTimeout)
	stop := context.AfterFunc(t.ctx, func() { s.conn.Close() })
	defer stop()
	if !s.p.setIn(s) {
		return
	}
	err := s.acceptHandshake()
	if err == nil {
		ended := make(chan struct{})
		var heartbeats sync.WaitGroup
		heartbeats.Go(func() { s.sendHeartbeats(ended) })
		err = s.receive(r)
		s.conn.Close()
		close(ended)
		heartbeats.Wait()
	}
	s.p.clearIn(s)
	close(s.done)
	switch {
	case errors.Is(err, errMalformed):
		s.p.counters.malformed.Add(1)
		log.Warn("closed connection from peer after a protocol error", "error", err)
	case t.ctx.Err() == nil:
		log.Info("connection from peer ended", "error", err)
	}
}

// acceptHandshake sends the handshake response, after which the connection carries frames.
func (s *inStream) acceptHandshake() error {
	t := s.p.t
	if err := s.conn.SetDeadline(time.Now().Add(t.config.Timing.HandshakeTimeout)); err != nil {
		return err
	}
	var b strings.Builder
	b.WriteString("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + upgradeName + "\r\n")
	for _, h := range [][2]string{{headerProtocol, protocolVersion}, {headerFrom, string(t.config.Self)}, {headerSession, t.session}} {
		b.WriteString(h[0] + ": " + h[1] + "\r\n")
	}
	if hints := t.encodeHints(s.p.id); hints != "" {
		b.WriteString(headerHints + ": " + hints + "\r\n")
	}
	b.WriteString("\r\n")
	if _, err := io.WriteString(s.conn, b.String()); err != nil {
		return err
	}
	return s.conn.SetDeadline(time.Time{})
}

// sendHeartbeats sends heartbeat frames until the stream ends.
func (s *inStream) sendHeartbeats(ended <-chan struct{}) {
	t := &s.p.t.config.Timing
	ticker := time.NewTicker(t.HeartbeatInterval)
	defer ticker.Stop()
	b := make([]byte, frameHeaderBytes)
	sealFrame(b, frameHeartbeat, 0)
	for {
		select {
		case <-ended:
			return
		case <-ticker.C:
		}
		err := s.conn.SetWriteDeadline(time.Now().Add(t.IdleTimeout))
		if err == nil {
			_, err = s.conn.Write(b)
		}
		if err != nil {
			s.conn.Close()
			return
		}
	}
}

// receive handles frames until reading or decoding fails.
func (s *inStream) receive(r *bufio.Reader) error {
	live := io.Reader(&idleTimeoutReader{conn: s.conn, timeout: s.p.t.config.Timing.IdleTimeout})
	if n := r.Buffered(); n > 0 { // bytes that arrived with the handshake
		early, err := r.Peek(n)
		if err != nil {
			return err
		}
		live = io.MultiReader(strings.NewReader(string(early)), live)
	}
	frames := newFrameReader(bufio.NewReaderSize(live, 64<<10))
	var decoder raftDecoder
	for {
		if err := s.receiveFrame(frames, &decoder); err != nil {
			return err
		}
	}
}

// receiveFrame reads a frame and delivers it.
func (s *inStream) receiveFrame(frames *frameReader, d *raftDecoder) error {
	config := &s.p.t.config
	f, err := frames.nextHeader()
	if err != nil {
		return err
	}
	switch reply, err := frames.longReply(f, config.LongReply); {
	case err != nil:
		return err
	case reply != nil:
		config.Handler.ForwardReply(s.p.id, reply)
		return nil
	}
	payload, err := frames.verifiedPayload(f)
	if err != nil {
		return err
	}
	s.checkSender()
	if s.isStale && f.typ == frameRequests {
		frames.recycle(payload)
		return nil
	}
	aliased, err := deliver(config.Handler, s.p.id, d, f, payload)
	if !aliased {
		frames.recycle(payload)
	}
	return err
}

// checkSender sets isStale if the unread frames are from a peer that has gone while this node was frozen. That peer's clients have sent
// their writes again by now, so its requests are dropped as if the network had lost them. Reading on would find the end of the stream only
// after they had been proposed.
func (s *inStream) checkSender() {
	now := time.Now()
	if now.Sub(s.lastFrame) >= longPause && hasHungUp(s.conn) {
		s.isStale = true
	}
	s.lastFrame = now
}

// deliver decodes a frame and passes its records to h. It reports whether they alias the payload.
func deliver(h Handler, from cluster.NodeID, d *raftDecoder, f frameHeader, payload []byte) (aliased bool, err error) {
	switch f.typ {
	case frameHeartbeat:
	case frameRaft:
		msgs, aliased, err := d.decode(payload, f.count)
		if err == nil && len(msgs) > 0 {
			h.Raft(from, msgs)
		}
		return aliased, err
	case frameRequests:
		requests, err := decodeRequests(payload, f.count)
		for i := range requests {
			h.Forward(from, &requests[i])
		}
		return true, err
	case frameReplies:
		replies, err := decodeReplies(payload, f.count)
		for i := range replies {
			h.ForwardReply(from, &replies[i])
		}
		return true, err
	case frameLeaderships:
		leaderships, err := decodeLeaderships(payload, f.count)
		if err == nil && len(leaderships) > 0 {
			h.Leaderships(from, leaderships)
		}
		return false, err
	}
	return false, nil
}
