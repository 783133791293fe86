package store

import (
	"bufio"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

const (
	// IdempotencyBytes limits the total size of a log of idempotency records, counting idempotencyOverhead for each.
	// It affects the replicated state: all replicas must evict the same records.
	IdempotencyBytes = 1 << 20
	// MaxReplyBytes is the size of the largest reply that can be recorded.
	MaxReplyBytes = IdempotencyBytes / 4 * 3
	// idempotencyOverhead is the cost of a record in addition to its reply: header and index entry.
	idempotencyOverhead = idempotencyHeader + 40

	idempotencyHeader     = 44
	idempotencyChunkBytes = 16 << 10
)

// RequestID identifies a request whose reply is recorded. It is a hash of the request's idempotency key.
type RequestID [16]byte

// Fingerprint is a hash of a request's content.
type Fingerprint [16]byte

// idempotencyLog records the replies to writes, so that a retried write is not executed twice. It is part of the
// replicated state, because replicas use it to decide whether to execute a write. Records are evicted oldest first,
// when they expire or the size limit is reached.
//
// Records are stored in append-only chunks, so that a snapshot can keep reading them. A snapshot uses the same
// encoding:
//
//	+----+-------------+----------+--------+--------+
//	| id | fingerprint | expireAt | length | reply  |   little endian; expireAt in
//	+----+-------------+----------+--------+--------+   milliseconds since the Unix epoch
//	  16       16           8         4      length
type idempotencyLog struct {
	chunks    []idempotencyChunk // oldest first
	first     uint64             // sequence number of chunks[0]
	count     int
	size      int // size of all replies, plus idempotencyOverhead for each
	allocated int // capacity of all chunks
	index     map[RequestID]idempotencyPos
	peak      int            // the most records that index has had
	changes   *[]indexChange // set during an attempt
}

// indexChange is the state of an index entry before an attempt changed it.
type indexChange struct {
	index   map[RequestID]idempotencyPos
	id      RequestID
	pos     idempotencyPos
	existed bool
}

func (c indexChange) undo() {
	if c.existed {
		c.index[c.id] = c.pos
	} else {
		delete(c.index, c.id)
	}
}

// willChange is called before the index entry of a request changes.
func (l *idempotencyLog) willChange(id RequestID) {
	if l.changes != nil {
		pos, existed := l.index[id]
		*l.changes = append(*l.changes, indexChange{l.index, id, pos, existed})
	}
}

// shrinkIndex rebuilds an index that has lost most of its entries, because a map keeps their memory.
func (l *idempotencyLog) shrinkIndex() {
	if l.count < l.peak/2 {
		index := make(map[RequestID]idempotencyPos, l.count)
		maps.Copy(index, l.index)
		l.index, l.peak = index, l.count
	}
}

// idempotencyChunk is a buffer whose live records start at head.
type idempotencyChunk struct {
	buf  []byte
	head int
}

// idempotencyPos is the chunk number and offset of a record.
type idempotencyPos struct{ chunk, offset uint64 }

// idempotencyRecord is an encoded record, followed by the rest of its chunk.
type idempotencyRecord []byte

func (r idempotencyRecord) id() RequestID            { return RequestID(r) }
func (r idempotencyRecord) fingerprint() Fingerprint { return Fingerprint(r[16:]) }
func (r idempotencyRecord) expireAt() int64          { return int64(binary.LittleEndian.Uint64(r[32:])) }
func (r idempotencyRecord) size() int {
	return idempotencyHeader + int(binary.LittleEndian.Uint32(r[40:]))
}
func (r idempotencyRecord) reply() []byte { return r[idempotencyHeader:r.size():r.size()] }

// find returns the record of a request, unless it has expired at now.
func (l *idempotencyLog) find(id RequestID, now int64) (record idempotencyRecord, ok bool) {
	pos, ok := l.index[id]
	if !ok {
		return nil, false
	}
	record = l.chunks[pos.chunk-l.first].buf[pos.offset:]
	return record, record.expireAt() >= now
}

// RecordReply is RecordRequest without the ID, as in entries before formats.RequestsByTime. It keeps the reply until expireAt, or until
// newer records evict it.
func (s *Store) RecordReply(id RequestID, fingerprint Fingerprint, reply []byte, expireAt, now int64) {
	if len(reply) > MaxReplyBytes {
		panic("store: idempotency record is too long")
	}
	s.attempt.saveRequests(&s.requests)
	l := &s.requests.long
	for l.count > 0 && (l.oldest().expireAt() < now || l.size+idempotencyOverhead+len(reply) > IdempotencyBytes) {
		l.evictOldest()
	}
	l.add(id, fingerprint, reply, expireAt)
}

// add appends a record.
func (l *idempotencyLog) add(id RequestID, fingerprint Fingerprint, reply []byte, expireAt int64) {
	size := idempotencyHeader + len(reply)
	last := len(l.chunks) - 1
	if last < 0 || cap(l.chunks[last].buf)-len(l.chunks[last].buf) < size {
		l.chunks = append(l.chunks, idempotencyChunk{buf: make([]byte, 0, max(size, idempotencyChunkBytes))})
		last++
		l.allocated += cap(l.chunks[last].buf)
	}
	if l.index == nil {
		l.index = map[RequestID]idempotencyPos{}
	}
	b := l.chunks[last].buf
	l.willChange(id)
	l.index[id] = idempotencyPos{chunk: l.first + uint64(last), offset: uint64(len(b))}
	b = append(append(b, id[:]...), fingerprint[:]...)
	b = binary.LittleEndian.AppendUint64(b, uint64(expireAt))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(reply)))
	l.chunks[last].buf = append(b, reply...)
	l.count++
	l.peak = max(l.peak, l.count)
	l.size += idempotencyOverhead + len(reply)
}

// oldest returns the oldest record. The log must not be empty.
func (l *idempotencyLog) oldest() idempotencyRecord {
	return idempotencyRecord(l.chunks[0].buf[l.chunks[0].head:])
}

func (l *idempotencyLog) evictOldest() {
	a, c := l.oldest(), &l.chunks[0]
	// The same request may have been recorded again after its first record expired.
	if id := a.id(); l.index[id] == (idempotencyPos{chunk: l.first, offset: uint64(c.head)}) {
		l.willChange(id)
		delete(l.index, id)
	}
	l.count--
	l.size -= idempotencyOverhead + len(a.reply())
	if c.head += a.size(); c.head < len(c.buf) {
		return
	}
	l.allocated -= cap(c.buf)
	l.first++
	copy(l.chunks, l.chunks[1:])
	l.chunks[len(l.chunks)-1] = idempotencyChunk{}
	l.chunks = l.chunks[:len(l.chunks)-1]
}

// memory returns the memory used by the log, in bytes.
func (l *idempotencyLog) memory() int64 {
	return int64(l.allocated + l.count*(idempotencyOverhead-idempotencyHeader))
}

// hash is equal for logs with the same records in the same order. The order matters because it determines which record
// is evicted next.
func (l *idempotencyLog) hash() (sum uint64) {
	const seed = 0x616e73
	for _, c := range l.chunks {
		for rest := idempotencyRecord(c.buf[c.head:]); len(rest) > 0; rest = rest[rest.size():] {
			sum = wyhash.Mix(sum^wyhash.K0, wyhash.Sum64(rest[:rest.size()], seed)^wyhash.K1)
		}
	}
	return sum
}

// freeze returns the records without their index.
func (l *idempotencyLog) freeze() idempotencyLog {
	return idempotencyLog{chunks: slices.Clone(l.chunks), count: l.count}
}

// writeTo writes the number of records, and the records.
func (l *idempotencyLog) writeTo(w *bufio.Writer) {
	w.Write(binary.LittleEndian.AppendUint64(w.AvailableBuffer(), uint64(l.count))) // w's errors are sticky
	for _, c := range l.chunks {
		w.Write(c.buf[c.head:])
	}
}

// records returns the records, oldest first.
func (l *idempotencyLog) records() []idempotencyRecord {
	all := make([]idempotencyRecord, 0, l.count)
	for _, c := range l.chunks {
		for rest := idempotencyRecord(c.buf[c.head:]); len(rest) > 0; rest = rest[rest.size():] {
			all = append(all, rest[:rest.size()])
		}
	}
	return all
}
