package pubsub

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// streamState is the progress of a stream on the current link.
type streamState uint8

const (
	interrupted streamState = iota // there is no link, or nothing was sent on it
	resuming                       // the peer has been asked for its position
	numbered                       // batches are being sent
	unnumbered                     // likewise, to a version up to 0.5.0
)

// stream sends the backlog to one peer. It is guarded by Service.mu.
type stream struct {
	service *Service
	to      cluster.NodeID

	state     streamState
	confirmed uint64    // the peer needs no message with a lower number
	next      uint64    // the number of the next message to send
	inFlight  []request // oldest first
	// owesBatch is set if the next header has news for the peer, so that it must be sent even without messages. hasLoss is
	// header.followsLoss for it.
	owesBatch, hasLoss bool

	waiters []waiter // in the order of their numbers
	// unresponsive is set when the peer times out. Publishers do not wait for it until it replies again.
	unresponsive bool
}

// request is a request in flight. A batch has the messages from first to before end.
type request struct {
	id         uint64
	sent       int64 // monotonic
	first, end uint64
}

// waiter waits until the peer has delivered a message.
type waiter struct {
	number uint64
	since  int64 // monotonic
	count  *deliveryCount
}

// isResponsive reports whether publishers wait for the peer.
func (s *stream) isResponsive() bool { return s.state != interrupted && !s.unresponsive }

// await makes count wait for the newest message, and so for all of them. It reports false if there is no reason to wait.
func (s *stream) await(count *deliveryCount, now int64) bool {
	end := s.service.backlog.end()
	if !s.isResponsive() || s.confirmed == end {
		return false
	}
	count.pending.Add(1)
	s.waiters = append(s.waiters, waiter{number: end - 1, since: now, count: count})
	return true
}

// release completes the waiters for messages with numbers below end.
func (s *stream) release(end uint64, clients int) {
	for len(s.waiters) > 0 && s.waiters[0].number < end {
		s.waiters[0].count.add(clients)
		s.waiters[0] = waiter{}
		s.waiters = s.waiters[1:]
	}
}

func (s *stream) releaseAll() { s.release(s.service.backlog.end(), 0) }

// flush sends what the peer does not have yet, up to the in-flight limit. What the transport refuses is retried by the next call.
func (s *stream) flush(now int64) {
	switch s.state {
	case interrupted:
		s.askForPosition(now)
	case resuming:
	case numbered, unnumbered:
		for len(s.inFlight) < maxBatchesInFlight && s.hasUnsent() {
			if !s.sendBatch(now) {
				return
			}
		}
	}
}

func (s *stream) hasUnsent() bool {
	return s.next < s.service.backlog.end() || (s.owesBatch && s.state == numbered)
}

func (s *stream) askForPosition(now int64) {
	if !s.service.mux.Linked(s.to) {
		return
	}
	args := [][]byte{[]byte(resumeRequest), binary.LittleEndian.AppendUint64(nil, s.service.sessionID())}
	if s.call(args, request{sent: now}) == nil {
		s.state = resuming
	}
}

// sendBatch sends the next batch, and reports whether another may follow.
func (s *stream) sendBatch(now int64) bool {
	backlog := &s.service.backlog
	if s.next < backlog.first {
		s.skipTo(backlog.first)
	}
	entries := backlog.batch(s.next)
	end := s.next + uint64(len(entries))
	args := make([][]byte, 0, 3+2*len(entries))
	if s.state == unnumbered {
		args = append(args, []byte(unnumberedRequest))
	} else {
		h := header{session: s.service.sessionID(), first: s.next, followsLoss: s.hasLoss, isLast: s.service.isLeaving && end == backlog.end()}
		args = append(args, []byte(batchRequest), h.encode())
	}
	switch err := s.call(appendMessages(args, entries), request{sent: now, first: s.next, end: end}); {
	case errors.Is(err, transport.ErrTooLarge):
		s.service.dropped.Add(uint64(len(entries)))
		s.skipTo(end)
	case err != nil:
		return false
	default:
		s.service.sent.Add(uint64(len(entries)))
		s.next, s.owesBatch, s.hasLoss = end, false, false
	}
	return true
}

// skipTo gives up the messages before a number.
func (s *stream) skipTo(number uint64) { s.next, s.owesBatch, s.hasLoss = number, true, true }

func (s *stream) call(args [][]byte, r request) error {
	req := s.service.mux.NewRequest(Timeout, args)
	if err := s.service.mux.Call(peer.Call{To: s.to, Caller: s}, req); err != nil {
		return err
	}
	r.id = req.ID
	s.inFlight = append(s.inFlight, r)
	return nil
}

// OnReply implements peer.Caller.
func (s *stream) OnReply(c peer.Call, reply *transport.ForwardReply) {
	s.service.mu.Lock()
	defer s.service.mu.Unlock()
	i := slices.IndexFunc(s.inFlight, func(r request) bool { return r.id == c.ID })
	if i < 0 {
		return // forgotten by interrupt
	}
	r := s.inFlight[i]
	s.inFlight = slices.Delete(s.inFlight, i, i+1)
	s.unresponsive = false
	switch {
	case s.state == resuming && reply.Status == transport.ForwardNotExecuted:
		// Such a peer cannot say what it has, and it may have restarted. Older messages could arrive twice, or long after their time.
		start, _ := s.service.backlog.since(r.sent)
		s.start(unnumbered, start, false)
	case s.state == resuming:
		s.resume(r, reply.Reply)
	case s.state == numbered && reply.Status != transport.ForwardOK:
		s.interrupt()
	default:
		s.confirm(r, reply.Reply)
	}
	now := s.service.rt.Clock.Monotonic()
	if s.state != interrupted { // otherwise the next tick retries, so that a peer that keeps refusing causes no loop
		s.flush(now)
	}
	s.service.trim(now)
}

// resume starts sending batches, given the reply to resumeRequest.
func (s *stream) resume(r request, reply []byte) {
	switch p, ok := decodePosition(reply); {
	case !ok || p.next > s.service.backlog.end():
		s.interrupt()
	case p.next != 0:
		s.start(numbered, p.next, false)
	default:
		start, isComplete := s.service.backlog.since(r.sent - p.subscribedFor.Nanoseconds())
		s.start(numbered, start, !isComplete)
	}
}

func (s *stream) start(state streamState, number uint64, hasLoss bool) {
	s.state, s.confirmed, s.next, s.owesBatch, s.hasLoss = state, number, number, true, hasLoss
	s.release(number, 0)
}

// confirm records that the peer has delivered a batch, given the numbers of receivers.
func (s *stream) confirm(r request, counts []byte) {
	s.release(r.first, 0)
	for number := r.first; number < r.end; number++ {
		clients, size := binary.Uvarint(counts)
		counts = counts[max(size, 0):]
		s.release(number+1, int(clients))
	}
	s.confirmed = max(s.confirmed, r.end)
}

// OnLost implements peer.Caller. Service.PeerDown follows and interrupts the stream.
func (s *stream) OnLost(peer.Call) {}

// interrupt forgets the requests in flight and releases the publishers. The unconfirmed messages stay in the backlog.
func (s *stream) interrupt() {
	for _, r := range s.inFlight {
		s.service.mux.Cancel(r.id)
	}
	s.state, s.next, s.inFlight, s.unresponsive = interrupted, s.confirmed, nil, false
	s.releaseAll()
}

// checkTimeout releases the publishers if one of them has waited for too long.
func (s *stream) checkTimeout(now int64) {
	if len(s.waiters) > 0 && now-s.waiters[0].since > Timeout.Nanoseconds() {
		s.unresponsive = true
		s.releaseAll()
	}
}
