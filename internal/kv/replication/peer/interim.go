package peer

import (
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// The ID of an interim reply is the request ID with one of these bits flipped.
const (
	sizeBit    = 1 << 63
	blockedBit = 1 << 62
)

// announceThreshold is the minimum size of a reply that is announced.
const announceThreshold = 1 << 20

// minBytesPerSecond is the assumed worst-case throughput for a command or reply, including replication and disk writes
// on busy machines.
const minBytesPerSecond = 2 << 20

// TransferTime returns the extra time allowed for a command or reply of the given size.
func TransferTime(bytes int) time.Duration {
	return time.Duration(bytes) * time.Second / minBytesPerSecond
}

// BlockingCaller is a Caller whose calls can block on the peer.
type BlockingCaller interface {
	Caller
	// OnBlocked receives the body passed to ReplyBlocked. The call is out of the table meanwhile, so that the caller can
	// update its state. The caller must then pass it to Mux.KeepBlocked, or end it.
	OnBlocked(c Call, body []byte)
}

// AnnounceSize precedes a reply of the given size. Only the node that executes a request knows that size, so if it is
// large, it tells the calling node to extend its deadline by the TransferTime.
func (m *Mux) AnnounceSize(to cluster.NodeID, id uint64, size int) {
	if size >= announceThreshold {
		m.Reply(to, id^sizeBit, strconv.AppendInt(nil, int64(size), 10))
	}
}

// ReplyBlocked tells a peer that its call is blocked here. The final reply follows, possibly days later.
func (m *Mux) ReplyBlocked(to cluster.NodeID, id uint64, body []byte) {
	m.Reply(to, id^blockedBit, body)
}

// KeepBlocked returns a call to the table after BlockingCaller.OnBlocked.
func (m *Mux) KeepBlocked(c Call) { m.calls.put(m.calls.blocked, c) }

// dispatchInterim handles an interim reply to a pending call, and ignores anything else.
func (m *Mux) dispatchInterim(reply *transport.ForwardReply) {
	t := &m.calls
	t.mu.Lock()
	if c, ok := t.active[reply.ID^sizeBit]; ok {
		if size, err := strconv.Atoi(string(reply.Reply)); err == nil && size > 0 {
			c.extend(TransferTime(min(size, transport.MaxRecordBytes)))
		}
	}
	c := t.active[reply.ID^blockedBit]
	caller, blocked := c.Caller.(BlockingCaller)
	if blocked {
		delete(t.active, c.ID)
	}
	t.mu.Unlock()
	if blocked {
		caller.OnBlocked(c, reply.Reply)
	}
}
