package transport

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// peer holds the send queues and both connections for one remote node: the outbound one, dialed by this node, and the
// inbound one, dialed by the peer.
//
// A request is sent on the outbound connection and its reply arrives on the inbound one. Requests are therefore
// accepted only while both are up and lead to the same remote process (see linked). If either breaks, their outcome is
// unknown.
type peer struct {
	t          *Transport
	id         cluster.NodeID
	counters   peerCounters
	logLimiter logLimiter    // for dial failures
	wake       chan struct{} // signaled when a queue has data
	redial     chan struct{} // signaled to skip the dial backoff

	mu            sync.Mutex
	address       string     // "" unless listed in SetPeers; guarded by mu, like all fields below
	hint          netip.Addr // for the next round of dialing; see address.go
	dialError     error      // why the last direct path failed; nil while one is in use
	faults        faultHistory
	stop          context.CancelFunc    // stops dialLoop
	stopped       chan struct{}         // closed when dialLoop has returned; nil if never started
	queues        [frameTypes]sendQueue // by frame type
	out           *outStream            // nil if down
	in            *inStream             // nil if down
	latest        dialerInfo            // the peer's latest connection attempt
	inbound       int                   // inbound connections, including those opening or closing
	breakReported bool                  // Unreachable was called and no request was accepted since
}

func newPeer(t *Transport, id cluster.NodeID) *peer {
	p := &peer{t: t, id: id, breakReported: true, wake: make(chan struct{}, 1), redial: make(chan struct{}, 1)}
	l := &t.config.Limits
	p.queues = [frameTypes]sendQueue{
		frameRaft:        {typ: frameRaft, maxBytes: l.RaftBytes, maxCount: l.RaftMessages},
		frameRequests:    {typ: frameRequests, maxBytes: l.ForwardBytes, maxCount: l.ForwardRequests},
		frameReplies:     {typ: frameReplies, maxBytes: l.ReplyBytes, maxCount: 1 << 20},
		frameLeaderships: {typ: frameLeaderships, maxBytes: 4 << 20, maxCount: 1 << 12},
	}
	return p
}

// setAddress starts dialing a new address, or stops dialing if address is empty. The caller holds Transport.mu, so
// calls do not overlap.
func (p *peer) setAddress(address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if address == p.address {
		return
	}
	if p.stop != nil {
		p.stop()
		p.stop = nil
	}
	p.address = address
	if address == "" {
		p.t.config.Logger.Info("peer left", "peer", p.id.Short())
		return
	}
	before := p.stopped
	ctx, cancel := context.WithCancel(p.t.ctx)
	done := make(chan struct{})
	p.stop, p.stopped = cancel, done
	p.t.tasks.Go(func() { // safe: Transport.mu is held and the transport is open
		defer close(done)
		defer cancel()
		if before != nil {
			<-before
		}
		p.dialLoop(ctx, address)
	})
}

// idle reports whether the peer is unlisted and has no inbound connections.
func (p *peer) idle() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.address == "" && p.inbound == 0
}

// addInbound adjusts the count of inbound connections by n.
func (p *peer) addInbound(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inbound += n
}

// connections returns the number of inbound connections and whether the peer is listed in SetPeers.
func (p *peer) connections() (n int, known bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.inbound, p.address != ""
}

// linked reports whether requests can be sent and replies received. p.mu must be held.
func (p *peer) linked() bool {
	return p.out != nil && p.in != nil && p.out.session == p.in.session
}

// setOut records that the outbound connection is up.
func (p *peer) setOut(s *outStream) {
	p.mu.Lock()
	p.out, p.breakReported = s, false
	if s.path.Load().relay == nil {
		p.hint, p.dialError = netip.Addr{}, nil
	}
	p.upgradeToTLS()
	p.mu.Unlock()
	p.counters.connects.Add(1)
}

// outPath returns the path of the outbound stream, or nil. p may be nil.
func (p *peer) outPath() *outPath {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.out == nil {
		return nil
	}
	return p.out.path.Load()
}

// clearOut records that the outbound connection broke.
func (p *peer) clearOut() {
	p.mu.Lock()
	notify := !p.breakReported
	p.out, p.breakReported = nil, true
	p.dropRequests()
	p.counters.messagesDropped.Add(uint64(p.queues[frameRaft].clear()))
	p.queues[frameLeaderships].clear()
	p.mu.Unlock()
	p.counters.broken.Add(1)
	if notify {
		p.unreachable()
	}
}

// setIn makes s the inbound connection. An existing one is stale: setIn closes it and waits until its frames are
// handled, which preserves ordering. It returns false if the existing connection is the newer one.
func (p *peer) setIn(s *inStream) bool {
	p.mu.Lock()
	for p.in != nil {
		old := p.in
		if old.session == s.session && old.attempt > s.attempt {
			p.mu.Unlock()
			return false
		}
		p.mu.Unlock()
		old.close()
		<-old.done
		p.mu.Lock()
	}
	p.in = s
	if p.linked() {
		p.breakReported = false
	}
	p.upgradeToTLS()
	p.mu.Unlock()
	p.skipBackoff() // the peer is up
	return true
}

// isLatest records a connection attempt and reports whether it is the peer's latest.
func (p *peer) isLatest(c dialerInfo) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.session == p.latest.session && c.attempt < p.latest.attempt {
		return false
	}
	p.latest = c
	return true
}

// clearIn records that an inbound connection broke.
func (p *peer) clearIn(s *inStream) {
	p.mu.Lock()
	if p.in != s {
		p.mu.Unlock()
		return
	}
	linked := p.linked()
	notify := linked && !p.breakReported
	p.in = nil
	if linked {
		p.breakReported = true
		p.dropRequests()
	}
	p.mu.Unlock()
	if notify {
		p.unreachable()
	}
}

// dropRequests discards the queued requests and replies after the link broke. Both nodes learn of the break through
// Unreachable. p.mu must be held.
func (p *peer) dropRequests() {
	p.queues[frameRequests].clear()
	p.counters.repliesDropped.Add(uint64(p.queues[frameReplies].clear()))
}

func (p *peer) skipBackoff() { signal(p.redial) }

func (p *peer) unreachable() {
	if p.t.ctx.Err() == nil {
		p.t.config.Handler.Unreachable(p.id)
	}
}

func (p *peer) wakeWriter() { signal(p.wake) }

// staleAfter is how long Raft messages stay queued without a connection.
const staleAfter = 500 * time.Millisecond

func (p *peer) sendRaft(msgs []Message) {
	if len(msgs) == 0 {
		return
	}
	dropped := 0
	p.mu.Lock()
	l := &p.queues[frameRaft]
	if p.out == nil && len(l.frames) > 0 && time.Since(l.since) > staleAfter {
		dropped += l.clear()
	}
	for i := range msgs {
		m := &msgs[i]
		size := raftSize(m)
		if p.address == "" || l.full() || !fits(m.Raft, size) {
			dropped++
			continue
		}
		f := l.frameFor(size)
		before := len(f.buf)
		buf, err := appendRaft(f.buf, m)
		if err != nil { // cannot happen for messages created by raft
			f.buf = f.buf[:before]
			dropped++
			continue
		}
		f.buf = buf
		l.add(f, before, len(m.Raft.Entries))
	}
	p.mu.Unlock()
	if dropped > 0 {
		p.counters.messagesDropped.Add(uint64(dropped))
	}
	p.wakeWriter()
}

// fits reports whether a message of the given size is within the receiver's limits.
func fits(m *raftpb.Message, size int) bool {
	if !isCompact(m) {
		return size <= maxProtobufBytes
	}
	return size <= MaxRecordBytes && len(m.Entries) <= maxRecordEntries
}

func (p *peer) sendForward(req *ForwardRequest) error {
	err := p.queueForward(req)
	if err != nil {
		p.counters.forwardsRefused.Add(1)
		return err
	}
	p.wakeWriter()
	return nil
}

func (p *peer) queueForward(req *ForwardRequest) error {
	size := requestSize(req)
	if size > MaxRecordBytes || len(req.Args) > maxRecordArgs {
		return ErrTooLarge
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	l := &p.queues[frameRequests]
	switch {
	case !p.linked():
		return ErrNotConnected
	case l.full():
		return ErrQueueFull
	}
	f := l.frameFor(size)
	before := len(f.buf)
	f.buf = appendRequest(f.buf, req)
	l.add(f, before, len(req.Args))
	return nil
}

// shortReplyBytes is the size up to which a reply is accepted by a full queue, so that one client's long replies do not make the
// outcome of other clients' writes unknown.
const shortReplyBytes = 256

func (p *peer) sendReply(reply *ForwardReply) {
	p.mu.Lock()
	// The peer may consider the link up before this side has finished its handshake, so replies are queued as long as
	// the inbound connection exists.
	if p.address == "" || p.out == nil && p.in == nil {
		p.mu.Unlock()
		p.counters.repliesDropped.Add(1)
		return
	}
	l := &p.queues[frameReplies]
	size := replySize(reply)
	if size > MaxRecordBytes || size > shortReplyBytes && l.full() {
		p.counters.repliesDropped.Add(1)
		reply = &ForwardReply{ID: reply.ID, Status: ForwardUnknown}
	}
	f := l.addReply(reply)
	if reply.OnRelease != nil {
		f.onRelease, reply.OnRelease = append(f.onRelease, reply.OnRelease), nil
	}
	p.mu.Unlock()
	p.wakeWriter()
}

// leadershipsPerRecord keeps a record well below maxLeadershipFrameBytes.
const leadershipsPerRecord = 128

func (p *peer) sendLeaderships(leaderships []cluster.Leadership) {
	for part := range slices.Chunk(leaderships, leadershipsPerRecord) {
		if err := p.queueLeaderships(part); err != nil {
			p.t.config.Logger.Error("failed to send leader announcements", "error", err)
			return
		}
	}
	p.wakeWriter()
}

func (p *peer) queueLeaderships(leaderships []cluster.Leadership) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := &p.queues[frameLeaderships]
	size := 512 * len(leaderships) // an estimate is enough here
	if p.out == nil || l.full() {
		return nil
	}
	f := l.frameFor(size)
	before := len(f.buf)
	buf, err := appendLeaderships(f.buf, leaderships)
	if err != nil {
		return err
	}
	f.buf = buf
	l.add(f, before, 0)
	return nil
}
