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

// inStream is a stream from a peer. This node receives on it and sends only heartbeats.
type inStream struct {
	pathReader
	p       *peer
	session string // of the dialing process
	attempt uint64 // of its first path, within that session
	name    string // the same, as the peer has written it
	canMove bool   // the peer speaks protocolVersion
	since   time.Time
	ctx     context.Context // ends with the stream
	close   context.CancelFunc
	done    chan struct{} // closed after the last frame is handled

	lastFrame time.Time // owned by the receiving goroutine
	stalePath *inPath   // likewise; see checkSender
}

// longPause is a time between two frames after which checkSender asks the kernel. A busy stream thus never pays for the system call.
const longPause = 50 * time.Millisecond

// serveUpgrade returns a handler that checks a handshake, and then calls serve as a task of the transport.
func (t *Transport) serveUpgrade(serve func(http.ResponseWriter, *http.Request, dialerInfo) *refusal) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet || !strings.EqualFold(r.Header.Get("Upgrade"), upgradeName) {
			t.writeRefusal(w, r, "", refuse(http.StatusBadRequest, "%s requires GET with Upgrade: %s", r.Pattern, upgradeName))
			return
		}
		from, refused := t.checkDialer(r)
		if refused == nil && !t.beginTask() {
			refused = refuse(http.StatusServiceUnavailable, "this node is stopping")
		}
		if refused == nil {
			defer t.tasks.Done()
			refused = serve(w, r, from)
		}
		if refused != nil {
			t.writeRefusal(w, r, from.node, refused)
		}
	}
}

// serveStream handles GET /peer/stream.
func (t *Transport) serveStream(w http.ResponseWriter, r *http.Request, from dialerInfo) *refusal {
	p, refused := t.admitInbound(from.node)
	if refused != nil {
		return refused
	}
	defer t.releaseInbound(p)
	if r.Header.Get(headerContinues) != "" {
		return p.serveSpare(w, r, from)
	}
	if !p.isLatest(from) {
		return refuse(http.StatusConflict, "superseded by a newer connection attempt")
	}
	s := &inStream{
		p: p, session: from.session, attempt: from.attempt, name: r.Header.Get(headerAttempt), since: time.Now(), done: make(chan struct{}),
		canMove: offers(r.Header.Get(headerProtocol), protocolVersion),
	}
	s.ctx, s.close = context.WithCancel(t.ctx)
	defer s.close()
	path, refused := t.acceptPath(s.ctx, w, r, from)
	if refused != nil {
		return refused
	}
	s.due = make(chan struct{}, 1)
	s.path.Store(path)
	s.run()
	return nil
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

// run receives until the stream breaks.
func (s *inStream) run() {
	t, conn := s.p.t, s.path.Load().conn
	log := t.config.Logger.With("peer", s.p.id.Short(), "address", conn.RemoteAddr())
	if !s.p.setIn(s) {
		return
	}
	version := previousProtocolVersion
	if s.canMove {
		version = protocolVersion
	}
	err := t.acceptHandshake(conn, version, t.encodeHints(s.p.id))
	if err == nil {
		var heartbeats sync.WaitGroup
		heartbeats.Go(s.sendHeartbeats)
		err = s.receive()
		s.close()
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

// acceptHandshake sends the response that upgrades a connection.
func (t *Transport) acceptHandshake(conn net.Conn, version, hints string) error {
	if err := conn.SetDeadline(time.Now().Add(t.config.Timing.HandshakeTimeout)); err != nil {
		return err
	}
	var b strings.Builder
	b.WriteString("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + upgradeName + "\r\n")
	for _, h := range [][2]string{{headerProtocol, version}, {headerFrom, string(t.config.Self)}, {headerSession, t.session}} {
		b.WriteString(h[0] + ": " + h[1] + "\r\n")
	}
	if hints != "" {
		b.WriteString(headerHints + ": " + hints + "\r\n")
	}
	b.WriteString("\r\n")
	if _, err := io.WriteString(conn, b.String()); err != nil {
		return err
	}
	return conn.SetDeadline(time.Time{})
}

// receive handles frames until reading or decoding fails.
func (s *inStream) receive() error {
	frames := newFrameReader(bufio.NewReaderSize(&s.pathReader, 64<<10))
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
	if err := s.checkSender(); err != nil {
		return err
	}
	if s.stalePath != nil && f.typ == frameRequests {
		frames.recycle(payload)
		return nil
	}
	aliased, err := deliver(config.Handler, s.p.id, d, f, payload)
	if !aliased {
		frames.recycle(payload)
	}
	return err
}

// checkSender sets stalePath if the unread frames are from a peer that has gone while this node was frozen. That peer's clients have sent
// their writes again by now, so its requests are dropped as if the network had lost them. Reading on would find the end of the stream only
// after they had been proposed.
func (s *inStream) checkSender() error {
	now, path := time.Now(), s.path.Load()
	if s.stalePath == nil && now.Sub(s.lastFrame) >= longPause && hasHungUp(path.conn) {
		s.stalePath = path
	}
	s.lastFrame = now
	if s.stalePath != nil && s.stalePath != path { // only the end of the stream tells the peer of the loss
		return errors.New("the stream has moved after its connection was closed")
	}
	return nil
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
