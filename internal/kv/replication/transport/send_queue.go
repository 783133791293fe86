package transport

import (
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/storage/heapguard"
)

// sendQueue queues records of one type for one peer. Records are encoded directly into their frames, so the byte limit
// is exact and the writer only has to seal and write. No caller memory is retained, except for a long reply that is
// Immutable. The queue is guarded by peer.mu.
type sendQueue struct {
	typ      frameType
	maxBytes int
	maxCount int

	frames []*frame // records are appended to the last one
	bytes  int      // queued or being written
	count  int      // records queued or being written
	since  time.Time
}

// frame is an outgoing frame under construction. Its buffer starts with space for the header.
type frame struct {
	typ       frameType
	buf       []byte
	rest      [][]byte // follows buf, in a frame that holds one long reply
	records   int
	items     int      // entries or arguments, which the receiver also limits
	onRelease []func() // see ForwardReply.OnRelease
}

// A frame is closed at these counts, well below the receiver's limits.
const (
	targetFrameRecords = 4096
	targetFrameItems   = 1 << 14

	// A record added to an almost closed frame must not exceed the receiver's limits.
	maxRecordEntries = maxFrameEntries - targetFrameItems
	maxRecordArgs    = maxFrameArgs - targetFrameItems
)

var framePool = sync.Pool{New: func() any { return &frame{buf: make([]byte, frameHeaderBytes, 4<<10)} }}

// newFrame returns an empty frame.
func newFrame(typ frameType) *frame {
	f := framePool.Get().(*frame)
	*f = frame{typ: typ, buf: f.buf[:frameHeaderBytes]}
	return f
}

// free runs the frame's release callbacks and returns it to the pool.
func (f *frame) free() {
	for _, release := range f.onRelease {
		release()
	}
	f.onRelease, f.rest = nil, nil
	if cap(f.buf) <= 2*targetFrameBytes {
		framePool.Put(f)
	}
}

// size returns the length of the frame with its header.
func (f *frame) size() int {
	size := len(f.buf)
	for _, part := range f.rest {
		size += len(part)
	}
	return size
}

func (f *frame) closed() bool {
	return f.size() >= targetFrameBytes || f.records >= targetFrameRecords || f.items >= targetFrameItems
}

// full reports whether the queue rejects further records. The record that crosses the byte limit is accepted, because a
// large one would otherwise never fit in a busy peer's queue.
func (q *sendQueue) full() bool { return q.count >= q.maxCount || q.bytes >= q.maxBytes }

// frameFor returns the frame to which a record of at most size bytes should be appended.
func (q *sendQueue) frameFor(size int) *frame {
	var f *frame
	if n := len(q.frames); n > 0 {
		f = q.frames[n-1]
	}
	if f == nil || f.closed() || f.records > 0 && len(f.buf)+size > 2*targetFrameBytes {
		f = q.startFrame()
	}
	if size > targetFrameBytes/4 { // for smaller records, append's growth is enough
		heapguard.Before(size)
		f.buf = slices.Grow(f.buf, size)
	}
	return f
}

// startFrame appends an empty frame to the queue.
func (q *sendQueue) startFrame() *frame {
	if len(q.frames) == 0 {
		q.since = time.Now()
	}
	f := newFrame(q.typ)
	q.frames = append(q.frames, f)
	return f
}

// addReply queues a reply and returns its frame.
func (q *sendQueue) addReply(reply *ForwardReply) *frame {
	if reply.Immutable && len(reply.Reply) >= longReplyBytes {
		f := q.startFrame()
		f.buf, f.rest = appendReplyHead(f.buf, reply), [][]byte{reply.Reply, appendReplyTail(nil, reply)}
		q.add(f, frameHeaderBytes, 0)
		return f
	}
	f := q.frameFor(replySize(reply))
	before := len(f.buf)
	f.buf = appendReply(f.buf, reply)
	q.add(f, before, 0)
	return f
}

// add accounts for a record appended to f, whose previous length was before.
func (q *sendQueue) add(f *frame, before, items int) {
	f.records++
	f.items += items
	q.count++
	q.bytes += f.size() - before
}

// take moves up to about max bytes of frames to dst. They count against the limits until release.
func (q *sendQueue) take(dst []*frame, max int) []*frame {
	n, size := 0, 0
	for n < len(q.frames) && (n == 0 || size < max) {
		size += q.frames[n].size()
		n++
	}
	dst = append(dst, q.frames[:n]...)
	q.frames = slices.Delete(q.frames, 0, n)
	if len(q.frames) > 0 {
		q.since = time.Now() // restart the age of the remaining frames
	}
	return dst
}

// release removes a taken frame from the queue's totals.
func (q *sendQueue) release(f *frame) {
	q.count -= f.records
	q.bytes -= f.size() - frameHeaderBytes
}

// clear drops the frames that were not taken and returns the number of records in them.
func (q *sendQueue) clear() int {
	dropped := 0
	for _, f := range q.frames {
		dropped += f.records
		q.release(f)
		f.free()
	}
	clear(q.frames)
	q.frames = q.frames[:0]
	return dropped
}
