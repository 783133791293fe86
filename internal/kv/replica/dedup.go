package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// Retry deduplication. If a leader fails after a write was forwarded to it, the forwarding node does not know the
// outcome and resends the write to the next leader, which returns the cached reply or executes it. The write runs at
// most once because:
//
//   - The log records its request ID (command.AppendRequestIDs), and all replicas cache the replies
//     of such writes for a few seconds.
//   - A leader executes a write only in the term that it was sent for, and a retry goes only to
//     the leader of a later term. Once that leader has applied an entry of its own term, no
//     earlier attempt can commit.
//   - A leader whose cache does not reach back far enough reports an unknown outcome.
//
// The cache is not replicated state. It is lost on restart and when a snapshot is installed.

// Forwarding is the retry state of a forwarded write.
type Forwarding struct {
	// ID identifies the write in the cluster and is the same for all retries.
	ID uint64
	// Term is the term of the leader to which the write was last sent.
	Term uint64
	// LostTerm is the last term whose leader may have executed the write without replying, or 0.
	LostTerm uint64
	// Age is an upper bound, in nanoseconds, on the time since the first attempt, measured when the sender knew of the
	// current leader.
	Age int64
	// LostAt is the monotonic time at which the sender noticed that the leader of LostTerm had failed.
	LostAt int64

	since, sinceWall int64 // time of the first attempt, in nanoseconds on the sender's clocks
}

// MarkForwarded records that the write is being sent to the leader of term with the given request ID.
func (r *Request) MarkForwarded(term, id uint64, clock Clock) {
	now, wall := readBoth(clock)
	if r.Forwarding == nil {
		r.Forwarding = new(Forwarding)
	}
	s := r.Forwarding
	if s.LostTerm == 0 {
		*s = Forwarding{ID: id, since: now, sinceWall: wall}
	}
	s.Term, s.Age = term, ageOf(now-s.since, wall-s.sinceWall)
}

// ageOf returns an upper bound on elapsed time, given how far each clock has advanced. The monotonic clock may stop
// during a suspension and the wall clock may be set back, so if they disagree, the age is unbounded.
func ageOf(monotonic, wall int64) int64 {
	if time.Duration(wall-monotonic).Abs() > clockJumpTolerance+time.Duration(monotonic/driftDivisor) {
		return -distantPast
	}
	return max(monotonic, wall)
}

// MarkLost records that the outcome of the last attempt is unknown.
func (s *Forwarding) MarkLost(now int64) { s.LostTerm, s.LostAt = s.Term, now }

// MayHaveExecuted reports whether an earlier attempt of the request may have been executed.
func (r *Request) MayHaveExecuted() bool {
	return r.Wait != nil && r.Wait.Lost || r.Forwarding != nil && r.Forwarding.LostTerm != 0
}

// errOtherTerm means that a write was sent for another term than this one.
var errOtherTerm = errors.New("the write was sent to the leader of another term")

// encodeRequestIDs encodes the IDs of the forwarded writes in calls, which their senders may retry.
func (r *Replica) encodeRequestIDs(calls []*Request) ([]byte, error) {
	names := r.proposals.requestIDs[:0]
	for i, c := range calls {
		if c.Forwarding == nil {
			continue
		}
		if c.Forwarding.Term != r.raftTerm {
			return nil, errOtherTerm
		}
		names = command.AppendRequestID(names, i, c.Forwarding.ID, c.Call.Out.Proto)
	}
	r.proposals.requestIDs = names
	return names, nil
}

// deduplicate replies to the writes that an earlier leader executed or may have executed, and returns the rest, reusing
// batch. All entries of earlier terms must be applied.
func (r *Replica) deduplicate(batch []*Request) []*Request {
	return slices.DeleteFunc(batch, func(c *Request) bool {
		s := c.Forwarding
		if s == nil || s.LostTerm == 0 || s.Term != r.raftTerm {
			return false
		}
		cached, found := r.replyCache.find(s.ID)
		switch {
		case found && len(cached.reply) > 0:
			c.Call.Out.Buf = append(c.Call.Out.Buf[:0], cached.reply...)
			if c.Call.Observer != nil {
				c.Call.Observer.Executed(r.partition, command.Revisions{Before: cached.before, Seen: cached.before, After: cached.after})
			}
		case found || r.replyCache.completeSince() > r.leaderSince-s.Age:
			c.Call.Out.Reset()
			c.Call.Out.Error(fmt.Sprintf(command.UnknownResult+" the leader of partition %d failed, and the new leader has no record of "+
				"the result: the command may or may not have been executed", r.partition))
		default:
			return false
		}
		r.host.Finish(c, Done)
		return true
	})
}

const (
	// replyCacheTTL is the minimum time for which replies are cached, space permitting.
	replyCacheTTL = 5 * time.Second
	// replyCacheBytes is the size of each of the two cache generations, summed over all partitions.
	replyCacheBytes = 16 << 20
	// The bounds of one partition's share.
	minReplyCacheBytes, maxReplyCacheBytes = 64 << 10, 4 << 20
)

// replyCache holds the results of all writes with a request ID that were applied since completeSince.
type replyCache struct {
	capacity          int // bytes per generation
	current, previous replyGeneration
}

// replyGeneration is a sequence of encoded results:
//
//	+----+--------+-------+--------+-------+
//	| id | before | after | length | reply |   the others are uvarints; length 0: reply too long
//	+----+--------+-------+--------+-------+
//	  u64
type replyGeneration struct {
	start   int64 // monotonic
	buf     []byte
	index   map[uint64]int // offsets in buf[:indexed] by ID; built lazily
	indexed int
}

// cachedReply is the result of a write: the revisions before and after it, and its reply.
type cachedReply struct {
	id, before, after uint64
	reply             []byte
}

// reset empties the cache, which is complete from now on.
func (m *replyCache) reset(partitions uint32, now int64) {
	*m = replyCache{capacity: min(max(replyCacheBytes/int(max(partitions, 1)), minReplyCacheBytes), maxReplyCacheBytes)}
	m.current.start, m.previous.start = now, now
}

// completeSince returns the monotonic time since which no write is missing.
func (m *replyCache) completeSince() int64 { return m.previous.start }

// add caches the result of a write.
func (m *replyCache) add(w *cachedReply, clock Clock) {
	if len(m.current.buf) >= m.capacity {
		m.rotate(clock.Monotonic())
	}
	reply := w.reply
	if len(reply) > m.capacity/4 {
		reply = nil
	}
	b := binary.LittleEndian.AppendUint64(m.current.buf, w.id)
	b = binary.AppendUvarint(binary.AppendUvarint(b, w.before), w.after)
	m.current.buf = append(binary.AppendUvarint(b, uint64(len(reply))), reply...)
}

// expire drops the previous generation once the current one is older than replyCacheTTL. This also frees unused
// buffers.
func (m *replyCache) expire(now int64) {
	if now-m.current.start >= replyCacheTTL.Nanoseconds() && (len(m.current.buf) > 0 || m.previous.buf != nil) {
		m.rotate(now)
	}
}

// rotate discards the previous generation and starts a new one.
func (m *replyCache) rotate(now int64) {
	buf := m.previous.buf[:0]
	if len(m.previous.buf) < cap(m.previous.buf)/4 {
		buf = nil
	}
	m.previous, m.current = m.current, replyGeneration{start: now, buf: buf}
}

// find returns the cached result of a write. The reply is valid until the next call.
func (m *replyCache) find(id uint64) (cachedReply, bool) {
	if w, ok := m.current.find(id); ok {
		return w, true
	}
	return m.previous.find(id)
}

func (l *replyGeneration) find(id uint64) (cachedReply, bool) {
	if l.index == nil {
		l.index = map[uint64]int{}
	}
	for l.indexed < len(l.buf) {
		w, size := decodeCachedReply(l.buf[l.indexed:])
		l.index[w.id] = l.indexed
		l.indexed += size
	}
	at, ok := l.index[id]
	if !ok {
		return cachedReply{}, false
	}
	w, _ := decodeCachedReply(l.buf[at:])
	return w, true
}

func decodeCachedReply(b []byte) (w cachedReply, size int) {
	w.id, size = binary.LittleEndian.Uint64(b), 8
	var length uint64
	for _, n := range []*uint64{&w.before, &w.after, &length} {
		var width int
		*n, width = binary.Uvarint(b[size:])
		size += width
	}
	w.reply = b[size : size+int(length)]
	return w, size + int(length)
}
