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
}

// serveStream handles GET /peer/stream.
func (t *Transport) serveStream(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet || !strings.EqualFold(r.Header.Get("Upgrade"), upgradeName) {
		t.answerRefusal(w, r, "", refuse(http.StatusBadRequest, "%s requires GET with Upgrade: %s", streamPath, upgradeName))
		return
	}
	from, why := t.checkIntroduction(r.Header)
	if why == nil && !t.begin() {
		why = refuse(http.StatusServiceUnavailable, "this node is stopping")
	}
	if why != nil {
		t.answerRefusal(w, r, from.node, why)
		return
	}
	defer t.tasks.Done()
	p, why := t.enter(from.node)
	if why != nil {
		t.answerRefusal(w, r, from.node, why)
		return
	}
	defer t.leave(p)
	if !p.isLatest(from) {
		t.answerRefusal(w, r, from.node, refuse(http.StatusConflict, "superseded by a newer connection attempt"))
		return
	}
	conn, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		t.answerRefusal(w, r, from.node, refuse(http.StatusBadRequest, "cannot hijack the connection: %v", err))
		return
	}
	defer conn.Close()
	s := &inStream{p: p, conn: conn, session: from.session, attempt: from.attempt, since: time.Now(), secure: r.TLS != nil, done: make(chan struct{})}
	s.run(rw.Reader)
}

// maxInboundPerPeer bounds the connections from one node: the active one and older ones that are closing.
const maxInside = 8

// admitInbound counts a new connection from a peer, or rejects it if a limit is reached.
func (t *Transport) enter(from cluster.NodeID) (*peer, *refusal) {
	t.mu.Lock()
	defer t.mu.Unlock()
	named := false
	if p := t.peers[from]; p != nil {
		var inside int
		if inside, named = p.connections(); inside >= maxInside {
			return nil, refuse(http.StatusServiceUnavailable, "too many connections (%d) from this node", inside)
		}
	}
	if !named && t.strangersLocked() >= t.config.Limits.Streams {
		return nil, refuse(http.StatusServiceUnavailable, "too many connections (%d) from nodes that are not in this node's cluster map",
			t.config.Limits.Streams)
	}
	t.streams++
	p := t.peerLocked(from)
	p.entering(+1)
	return p, nil
}

// unknownInboundLocked counts the connections from nodes not passed to SetPeers.
func (t *Transport) strangersLocked() int {
	strangers := 0
	for _, p := range t.peers {
		if inside, named := p.connections(); !named {
			strangers += inside
		}
	}
	return strangers
}

func (t *Transport) leave(p *peer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.streams--
	p.entering(-1)
	t.forgetLocked(p)
}

// run receives until the connection breaks.
func (s *inStream) run(r *bufio.Reader) {
	t := s.p.t
	log := t.config.Logger.With("peer", s.p.id.Short(), "address", s.conn.RemoteAddr())
	tuneStream(s.conn, t.config.Timing.DeadAfter)
	stop := context.AfterFunc(t.ctx, func() { s.conn.Close() })
	defer stop()
	if !s.p.setIn(s) {
		return
	}
	err := s.welcome()
	if err == nil {
		ended := make(chan struct{})
		var beats sync.WaitGroup
		beats.Go(func() { s.beat(ended) })
		err = s.receive(r)
		s.conn.Close()
		close(ended)
		beats.Wait()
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
func (s *inStream) welcome() error {
	t := s.p.t
	if err := s.conn.SetDeadline(time.Now().Add(t.config.Timing.HandshakeTimeout)); err != nil {
		return err
	}
	var b strings.Builder
	b.WriteString("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + upgradeName + "\r\n")
	for _, h := range [][2]string{{headerProtocol, protocolVersion}, {headerFrom, string(t.config.Self)}, {headerSession, t.session}} {
		b.WriteString(h[0] + ": " + h[1] + "\r\n")
	}
	b.WriteString("\r\n")
	if _, err := io.WriteString(s.conn, b.String()); err != nil {
		return err
	}
	return s.conn.SetDeadline(time.Time{})
}

// sendHeartbeats sends heartbeat frames until the stream ends.
func (s *inStream) beat(ended <-chan struct{}) {
	t := &s.p.t.config.Timing
	ticker := time.NewTicker(t.BeatInterval)
	defer ticker.Stop()
	b := make([]byte, frameHeaderBytes)
	sealFrame(b, frameBeat, 0)
	for {
		select {
		case <-ended:
			return
		case <-ticker.C:
		}
		err := s.conn.SetWriteDeadline(time.Now().Add(t.DeadAfter))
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
	live := io.Reader(&liveReader{conn: s.conn, dead: s.p.t.config.Timing.DeadAfter, count: &s.p.counters.bytesReceived})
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
		f, payload, err := frames.next()
		if err != nil {
			return err
		}
		aliased, err := s.handle(&decoder, f, payload)
		if err != nil {
			return err
		}
		if !aliased {
			frames.recycle(payload)
		}
	}
}

// handle counts a frame and delivers it.
func (s *inStream) handle(d *raftDecoder, f frameHeader, payload []byte) (aliased bool, err error) {
	h, from := s.p.t.config.Handler, s.p.id
	if f.typ != frameBeat {
		s.p.counters.framesReceived.Add(1)
		s.p.counters.recordsReceived[f.typ].Add(uint64(f.count))
	}
	return deliver(h, from, d, f, payload)
}

// deliver decodes a frame and passes its records to h. It reports whether they alias the payload.
func deliver(h Handler, from cluster.NodeID, d *raftDecoder, f frameHeader, payload []byte) (aliased bool, err error) {
	switch f.typ {
	case frameBeat:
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
	case frameLeading:
		news, err := decodeLeading(payload, f.count)
		if err == nil && len(news) > 0 {
			h.Leading(from, news)
		}
		return false, err
	}
	return false, nil
}
