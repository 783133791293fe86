package pubsub

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

const (
	// maxSilence is how long subscribers wait for the messages of an unreachable node. It is Redis Cluster's default node timeout.
	maxSilence = 15 * time.Second
	// maxTickGap is the most that one tick adds to a silence. After a longer gap this node has stalled itself, and needs time to
	// reconnect.
	maxTickGap = 500 * time.Millisecond
)

// The reasons for closing the subscribers.
const (
	lostToOverflow = "a node has dropped messages for this one"
	lostToCrash    = "a node has restarted, and may not have sent all of its messages"
	lostWithLeader = "this node did not learn the outcome of writes that it proposed as a leader"
	lostToSilence  = "a node is unreachable, and may have messages for this one"
)

// source is what this node has received from a peer's process. It is guarded by Service.sourcesMu.
type source struct {
	session  uint64
	next     uint64        // the number of the next message; 0 before the first batch
	hasEnded bool          // the latest batch was marked as the last
	silence  time.Duration // for how long the link has been down
}

// handleResume serves resumeRequest.
func (s *Service) handleResume(from cluster.NodeID, req *transport.ForwardRequest) bool {
	if len(req.Args) < 2 || len(req.Args[1]) != sessionBytes {
		return false
	}
	session := binary.LittleEndian.Uint64(req.Args[1])
	s.sourcesMu.Lock()
	src := s.sources[from]
	if src == nil || src.session != session {
		if src != nil && !src.hasEnded {
			s.reportLoss(from, lostToCrash)
		}
		src = &source{session: session}
		s.sources[from] = src
	}
	p := position{next: src.next}
	s.sourcesMu.Unlock()
	p.subscribedFor = s.subscribedFor()
	s.mux.Reply(from, req.ID, p.encode())
	return true
}

// handleBatch serves batchRequest. If it refuses a batch, the sender asks for the position again.
func (s *Service) handleBatch(from cluster.NodeID, req *transport.ForwardRequest) bool {
	if len(req.Args) < 2 {
		return false
	}
	h, hasHeader := decodeHeader(req.Args[1])
	messages, hasMessages := decodeMessages(req.Args[2:])
	s.sourcesMu.Lock()
	defer s.sourcesMu.Unlock()
	src := s.sources[from]
	if !hasHeader || !hasMessages || src == nil || src.session != h.session {
		return false
	}
	if h.followsLoss || (src.next != 0 && src.next != h.first) {
		s.reportLoss(from, lostToOverflow)
	}
	src.next, src.hasEnded = h.first+uint64(len(messages)), h.isLast
	s.receive(from, req.ID, messages)
	return true
}

// handleUnnumbered serves unnumberedRequest.
func (s *Service) handleUnnumbered(from cluster.NodeID, req *transport.ForwardRequest) bool {
	messages, ok := decodeMessages(req.Args[1:])
	if ok {
		s.receive(from, req.ID, messages)
	}
	return ok
}

// checkSources closes the subscribers if they have waited long enough for an unreachable peer, or it will not return.
func (s *Service) checkSources(now int64) {
	s.sourcesMu.Lock()
	defer s.sourcesMu.Unlock()
	elapsed := min(time.Duration(now-s.checkedAt), maxTickGap)
	s.checkedAt = now
	for id, src := range s.sources {
		switch _, isPeer := slices.BinarySearch(s.mux.Peers(), id); {
		case !isPeer:
			// A node that was still connected has been removed from the cluster without being stopped.
			if !src.hasEnded && src.silence > 0 {
				s.reportLoss(id, lostToSilence)
			}
			delete(s.sources, id)
		case s.mux.Linked(id):
			src.silence = 0
		default:
			if !src.hasEnded && src.silence < maxSilence && src.silence+elapsed >= maxSilence {
				s.reportLoss(id, lostToSilence)
			}
			src.silence += elapsed
		}
	}
}

// reportLoss has the subscribers closed once they have been given the messages received so far.
func (s *Service) reportLoss(from cluster.NodeID, reason string) {
	if s.subscribers.Load() != nil {
		s.inbox.post(delivery{from: from, loss: reason})
	}
}
