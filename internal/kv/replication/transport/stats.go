package transport

import (
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Stats holds the transport's metrics. Counters are cumulative.
type Stats struct {
	Peers map[cluster.NodeID]PeerStats
	// Streams is the current number of inbound connections.
	Streams int
	// Plain is the current number of connections without TLS, in either direction.
	Plain int
	// Refused counts the rejected stream and snapshot requests.
	Refused uint64
	// Duplicates lists the processes that are being rejected because they are not the peers that they claim to be.
	Duplicates []Duplicate

	SnapshotsSent, SnapshotsReceived            uint64 // completed
	SnapshotsSendFailed, SnapshotsReceiveFailed uint64
	SnapshotBytesSent, SnapshotBytesReceived    uint64
	SnapshotsSending                            int
	SnapshotReceiveTime                         time.Duration // summed over all received snapshots
}

// PeerStats are the counters of one peer.
type PeerStats struct {
	// Connected is set if the outbound connection is up. Linked is set if the inbound one is too, so that requests can
	// be forwarded.
	Connected, Linked bool
	// OutSince and InSince are when the outbound and inbound connections were established, or zero if they are down.
	OutSince, InSince time.Time
	// Connects counts the connections made to the peer, DialFailures the
	// attempts that failed, Broken the connections that broke.
	Connects, DialFailures, Broken uint64
	// Relay is the node through which the outbound connection leads, or "".
	Relay cluster.NodeID
	// IsFlapping is set if the outbound connection has recently stalled several times, even if it works now.
	IsFlapping bool
	// DialError is why the last direct connection failed. It is nil while one is up.
	DialError       error
	FramesSent      uint64 // excluding heartbeats
	MessagesSent    uint64 // Raft messages
	MessagesDropped uint64 // because of a full queue or no connection
	ForwardsRefused uint64 // requests rejected by SendForward
	RepliesDropped  uint64 // because of a full queue or no connection
	Malformed       uint64 // inbound streams closed after a protocol error
	QueuedBytes     int    // waiting or being written
}

// peerCounters are updated without a lock.
type peerCounters struct {
	connects, dialFailures, broken atomic.Uint64
	framesSent                     atomic.Uint64
	recordsSent                    [frameTypes]atomic.Uint64
	messagesDropped                atomic.Uint64
	forwardsRefused                atomic.Uint64
	repliesDropped                 atomic.Uint64
	malformed                      atomic.Uint64
}

type snapshotCounters struct {
	sent, received, sendFailed, receiveFailed atomic.Uint64
	bytesSent, bytesReceived                  atomic.Uint64
	receiveNanos                              atomic.Int64 // nanoseconds
}

// Stats returns the counters.
func (t *Transport) Stats() Stats {
	s := Stats{
		Peers:                  map[cluster.NodeID]PeerStats{},
		Refused:                t.refused.Load(),
		Duplicates:             t.duplicates.lasting(t.proofDelay()),
		SnapshotsSent:          t.snapshots.sent.Load(),
		SnapshotsReceived:      t.snapshots.received.Load(),
		SnapshotsSendFailed:    t.snapshots.sendFailed.Load(),
		SnapshotsReceiveFailed: t.snapshots.receiveFailed.Load(),
		SnapshotBytesSent:      t.snapshots.bytesSent.Load(),
		SnapshotBytesReceived:  t.snapshots.bytesReceived.Load(),
		SnapshotsSending:       len(t.sending),
		SnapshotReceiveTime:    time.Duration(t.snapshots.receiveNanos.Load()),
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	s.Streams = t.streams
	for id, p := range t.peers {
		s.Peers[id] = p.stats()
		s.Plain += p.plaintextConns()
	}
	return s
}

func (p *peer) stats() PeerStats {
	c := &p.counters
	s := PeerStats{
		Connects:        c.connects.Load(),
		DialFailures:    c.dialFailures.Load(),
		Broken:          c.broken.Load(),
		FramesSent:      c.framesSent.Load(),
		MessagesSent:    c.recordsSent[frameRaft].Load(),
		MessagesDropped: c.messagesDropped.Load(),
		ForwardsRefused: c.forwardsRefused.Load(),
		RepliesDropped:  c.repliesDropped.Load(),
		Malformed:       c.malformed.Load(),
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s.Connected, s.Linked, s.DialError = p.out != nil, p.linked(), p.dialError
	s.IsFlapping = p.faults.isFlapping(time.Now())
	if p.out != nil {
		s.OutSince = p.out.since
		relay := p.out.path.Load().relay
		if relay != nil {
			s.Relay = relay.id
		}
	}
	if p.in != nil {
		s.InSince = p.in.since
	}
	for i := range p.queues {
		s.QueuedBytes += p.queues[i].bytes
	}
	return s
}
