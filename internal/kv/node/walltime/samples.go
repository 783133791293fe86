package walltime

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// request is RINGKV.TIME. Its reply is the system clock in Unix nanoseconds, as 8 bytes in little-endian order, or empty if that clock
// has no vote. Versions up to 0.4.0 reply that it was not executed.
const request = "RINGKV.TIME"

const (
	pollInterval   = 5 * time.Second
	sampleLifetime = 3 * pollInterval
	// replyTimeout bounds the round trip. The error of a sample is at most half of it.
	replyTimeout = Tolerance / 4
)

// sampler asks the peers for their clocks. It is safe for concurrent use.
type sampler struct {
	rt  *service.Runtime
	mux *peer.Mux

	mu    sync.Mutex
	peers map[cluster.NodeID]*sample // guarded by mu
}

// sample is the state of one peer. Times are monotonic.
type sample struct {
	askedAt int64
	// hasAnswered is set once a request has ended, with or without a time.
	hasAnswered bool
	offset      time.Duration
	validUntil  int64
}

// poll ends the requests that have timed out, and sends those that are due.
func (s *sampler) poll(now int64) {
	s.mux.Sweep(s, func(c peer.Call) bool { return now-c.State.(question).askedAt > replyTimeout.Nanoseconds() })
	peers := s.mux.Peers()
	var due []peer.Call
	s.mu.Lock()
	maps.DeleteFunc(s.peers, func(id cluster.NodeID, _ *sample) bool { return !slices.Contains(peers, id) })
	for _, id := range peers {
		p := s.peers[id]
		if p != nil && now-p.askedAt < pollInterval.Nanoseconds() || !s.mux.Linked(id) {
			continue
		}
		if p == nil {
			p = &sample{validUntil: now}
			s.peers[id] = p
		}
		p.askedAt = now
		due = append(due, peer.Call{To: id, Caller: s, State: question{p, now}})
	}
	s.mu.Unlock()
	for _, c := range due {
		if s.mux.Call(c, s.mux.NewRequest(replyTimeout, [][]byte{[]byte(request)})) != nil {
			s.OnLost(c)
		}
	}
}

// question is the state of a request. Its reply has no effect if the sample has been forgotten meanwhile.
type question struct {
	*sample
	askedAt int64
}

// OnReply implements peer.Caller.
func (s *sampler) OnReply(c peer.Call, reply *transport.ForwardReply) {
	q, now := c.State.(question), s.rt.Clock.Monotonic()
	if roundTrip := now - q.askedAt; reply.Status == transport.ForwardOK && len(reply.Reply) >= 8 && roundTrip <= replyTimeout.Nanoseconds() {
		s.mu.Lock()
		q.offset = time.Duration(int64(binary.LittleEndian.Uint64(reply.Reply)) - (now - roundTrip/2))
		q.validUntil = now + sampleLifetime.Nanoseconds()
		s.mu.Unlock()
	}
	s.OnLost(c)
}

// OnLost implements peer.Caller.
func (s *sampler) OnLost(c peer.Call) {
	q := c.State.(question)
	s.mu.Lock()
	isFirst := !q.hasAnswered
	q.hasAnswered = true
	s.mu.Unlock()
	if isFirst {
		s.rt.WakeHousekeeping()
	}
}

// results returns the sorted offsets that are recent, and the peers that have answered.
func (s *sampler) results(now int64) (offsets []time.Duration, answered []cluster.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, p := range s.peers {
		if p.hasAnswered {
			answered = append(answered, id)
		}
		if now < p.validUntil {
			offsets = append(offsets, p.offset)
		}
	}
	slices.Sort(offsets)
	return offsets, answered
}

// forget discards all samples, because the monotonic clock may have stopped.
func (s *sampler) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.peers)
}
