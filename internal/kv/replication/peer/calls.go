package peer

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// Caller receives the outcomes of calls. Its methods run on any goroutine, with no lock of the Mux held, and must not
// block. It must be a pointer, because callers are compared.
type Caller interface {
	// OnReply receives the final reply.
	OnReply(c Call, reply *transport.ForwardReply)
	// OnLost reports that no reply will be delivered. The request may or may not have been executed.
	OnLost(c Call)
}

// StreamingCaller is a Caller that reads long replies as they arrive.
type StreamingCaller interface {
	// ReplyReader is like transport.Config.LongReply. It runs with the table locked, so that the call cannot end meanwhile.
	ReplyReader(c Call, size int) transport.ReplyReader
}

// Call is a request that waits for its reply. It is stored by value, so a call allocates nothing.
type Call struct {
	ID     uint64 // set by Mux.Call
	To     cluster.NodeID
	Caller Caller
	// State is for the caller's use.
	State any
	// Deadline, if not nil, points to the nanoseconds to which the Mux adds the time for a long reply. While the call is pending,
	// only the Mux may change it, and only the function passed to Abandon or Sweep may read it.
	Deadline *int64
}

// table holds the pending calls by request ID.
type table struct {
	mu     sync.Mutex
	active map[uint64]Call
	// blocked holds the calls that wait for data on the peer, possibly for days. There can be very many, so they are
	// kept out of the frequent scans of active.
	blocked map[uint64]Call
	// sending is read-locked while a call is pending but the transport has not copied its request yet; see awaitSends.
	sending sync.RWMutex
}

// Call sends a request with an ID from NextID, and keeps c pending until it ends. If Call returns an error, the request
// was not sent and c.Caller is not called.
func (m *Mux) Call(c Call, req *transport.ForwardRequest) error {
	c.ID = req.ID
	m.calls.sending.RLock()
	m.calls.put(m.calls.active, c)
	err := m.Send(c.To, req)
	m.calls.sending.RUnlock()
	if err != nil && !m.Cancel(c.ID) {
		return nil // already reported as lost
	}
	return err
}

// ReplyReader implements transport.Config.LongReply. The reply to a call that has ended is skipped, because no budget covers it.
func (m *Mux) ReplyReader(id uint64, size int) transport.ReplyReader {
	m.calls.mu.Lock()
	defer m.calls.mu.Unlock()
	c, ok := m.calls.active[id]
	if !ok {
		c, ok = m.calls.blocked[id]
	}
	if !ok && m.notices[Notice(id)] == nil {
		return transport.DeferReply
	}
	if caller, ok := c.Caller.(StreamingCaller); ok {
		return caller.ReplyReader(c, size)
	}
	return nil
}

// Cancel forgets a call without telling its caller, and reports whether it was pending.
func (m *Mux) Cancel(id uint64) bool {
	_, ok := m.calls.take(id)
	return ok
}

// Abandon reports a caller's calls as lost if they match and are not blocked. match runs with the table locked.
func (m *Mux) Abandon(caller Caller, match func(Call) bool) {
	m.lose(m.calls.takeAll(m.calls.active, func(c Call) bool { return c.Caller == caller && match(c) }))
}

// sweepSample is the number of calls that Sweep checks before it decides whether to check all.
const sweepSample = 4096

// Sweep is like Abandon, for a caller that repeats it often. An overloaded node would spend most of its time on those scans, so if very
// many calls are pending, Sweep does nothing unless a random sample of them has a match.
func (m *Mux) Sweep(caller Caller, match func(Call) bool) {
	if m.calls.mayMatch(func(c Call) bool { return c.Caller == caller && match(c) }) {
		m.Abandon(caller, match)
	}
}

// AbandonBlocked is like Abandon for the calls that are blocked.
func (m *Mux) AbandonBlocked(caller Caller, match func(Call) bool) {
	m.lose(m.calls.takeAll(m.calls.blocked, func(c Call) bool { return c.Caller == caller && match(c) }))
}

// PeerDown reports all calls to a peer as lost, because its connection has failed.
func (m *Mux) PeerDown(id cluster.NodeID) { m.loseAll(func(c Call) bool { return c.To == id }) }

// Close reports all calls as lost. The transport must be closed first.
func (m *Mux) Close() { m.loseAll(func(Call) bool { return true }) }

func (m *Mux) loseAll(match func(Call) bool) {
	m.lose(append(m.calls.takeAll(m.calls.active, match), m.calls.takeAll(m.calls.blocked, match)...))
}

func (m *Mux) lose(calls []Call) {
	if len(calls) > 0 {
		m.calls.awaitSends()
	}
	for _, c := range calls {
		c.Caller.OnLost(c)
	}
}

// Pending returns the number of a caller's pending calls that are not blocked.
func (m *Mux) Pending(caller Caller) (count int) {
	m.Each(caller, func(Call) { count++ })
	return count
}

// Each visits a caller's pending calls that are not blocked, in any order and with the table locked.
func (m *Mux) Each(caller Caller, visit func(Call)) {
	m.calls.mu.Lock()
	defer m.calls.mu.Unlock()
	for _, c := range m.calls.active {
		if c.Caller == caller {
			visit(c)
		}
	}
}

// extend adds d to the deadline, which is math.MaxInt64 for a call without a timeout and must not overflow. The table
// must be locked.
func (c Call) extend(d time.Duration) {
	if c.Deadline != nil {
		*c.Deadline = min(*c.Deadline, math.MaxInt64-d.Nanoseconds()) + d.Nanoseconds()
	}
}

// awaitSends waits until the transport has copied the requests that are being sent. A call must not be reported as lost before, because
// the client's connection then reads its next command into the memory of the request.
func (t *table) awaitSends() {
	t.sending.Lock()
	defer t.sending.Unlock()
}

func (t *table) put(in map[uint64]Call, c Call) {
	t.mu.Lock()
	defer t.mu.Unlock()
	in[c.ID] = c
}

func (t *table) take(id uint64) (Call, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c, ok := t.active[id]
	if ok {
		delete(t.active, id)
	} else if c, ok = t.blocked[id]; ok {
		delete(t.blocked, id)
	}
	return c, ok
}

// mayMatch reports whether there are few active calls, or a sample of them has a match.
func (t *table) mayMatch(match func(Call) bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.active) <= sweepSample {
		return true
	}
	left := sweepSample
	for _, c := range t.active { // starts at a random place
		if match(c) {
			return true
		}
		if left--; left == 0 {
			break
		}
	}
	return false
}

// takeAll removes the calls that match, and returns them in the order in which they were sent.
func (t *table) takeAll(from map[uint64]Call, match func(Call) bool) (taken []Call) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, c := range from {
		if match(c) {
			taken = append(taken, c)
			delete(from, id)
		}
	}
	slices.SortFunc(taken, func(a, b Call) int { return cmp.Compare(a.ID, b.ID) })
	return taken
}
