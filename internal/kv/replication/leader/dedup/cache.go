package dedup

import (
	"encoding/binary"
	"time"

	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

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
func (c *replyCache) reset(partitions uint32, now int64) {
	*c = replyCache{capacity: min(max(replyCacheBytes/int(max(partitions, 1)), minReplyCacheBytes), maxReplyCacheBytes)}
	c.current.start, c.previous.start = now, now
}

// completeSince returns the monotonic time since which no write is missing.
func (c *replyCache) completeSince() int64 { return c.previous.start }

// add caches the result of a write.
func (c *replyCache) add(w *cachedReply, clock replica.Clock) {
	if len(c.current.buf) >= c.capacity {
		c.rotate(clock.Monotonic())
	}
	reply := w.reply
	if len(reply) > c.capacity/4 {
		reply = nil
	}
	b := binary.LittleEndian.AppendUint64(c.current.buf, w.id)
	b = binary.AppendUvarint(binary.AppendUvarint(b, w.before), w.after)
	c.current.buf = append(binary.AppendUvarint(b, uint64(len(reply))), reply...)
}

// expire drops the previous generation once the current one is older than replyCacheTTL. This also frees unused
// buffers.
func (c *replyCache) expire(now int64) {
	if now-c.current.start >= replyCacheTTL.Nanoseconds() && (len(c.current.buf) > 0 || c.previous.buf != nil) {
		c.rotate(now)
	}
}

// rotate discards the previous generation and starts a new one.
func (c *replyCache) rotate(now int64) {
	buf := c.previous.buf[:0]
	if len(c.previous.buf) < cap(c.previous.buf)/4 {
		buf = nil
	}
	c.previous, c.current = c.current, replyGeneration{start: now, buf: buf}
}

// find returns the cached result of a write. The reply is valid until the next call.
func (c *replyCache) find(id uint64) (cachedReply, bool) {
	if w, ok := c.current.find(id); ok {
		return w, true
	}
	return c.previous.find(id)
}

func (g *replyGeneration) find(id uint64) (cachedReply, bool) {
	if g.index == nil {
		g.index = map[uint64]int{}
	}
	for g.indexed < len(g.buf) {
		w, size := decodeCachedReply(g.buf[g.indexed:])
		g.index[w.id] = g.indexed
		g.indexed += size
	}
	at, ok := g.index[id]
	if !ok {
		return cachedReply{}, false
	}
	w, _ := decodeCachedReply(g.buf[at:])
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
