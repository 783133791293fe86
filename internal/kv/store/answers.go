package store

import (
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/wyhash"
)

const (
	// IdempotencyBytes limits the total size of a store's idempotency records, counting idempotencyOverhead for each.
	// It affects the replicated state: all replicas must evict the same records.
	AnswersBytes = 1 << 20
	// MaxReplyBytes is the size of the largest reply that can be recorded.
	MaxAnswerBytes = AnswersBytes / 4 * 3
	// idempotencyOverhead is the cost of a record in addition to its reply: header and index entry.
	answerCost = answerHeader + 40

	answerHeader     = 44
	answerChunkBytes = 16 << 10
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
type answers struct {
	chunks []answerChunk // oldest first
	first  uint64        // sequence number of chunks[0]
	count  int
	size   int // size of all replies, plus idempotencyOverhead for each
	held   int // capacity of all chunks
	index  map[RequestID]answerPlace
}

// idempotencyChunk is a buffer whose live records start at head.
type answerChunk struct {
	buf  []byte
	head int
}

// idempotencyPos is the chunk number and offset of a record.
type answerPlace struct{ chunk, offset uint64 }

// idempotencyRecord is an encoded record, followed by the rest of its chunk.
type storedAnswer []byte

func (a storedAnswer) id() RequestID            { return RequestID(a) }
func (a storedAnswer) fingerprint() Fingerprint { return Fingerprint(a[16:]) }
func (a storedAnswer) expireAt() int64          { return int64(binary.LittleEndian.Uint64(a[32:])) }
func (a storedAnswer) size() int                { return answerHeader + int(binary.LittleEndian.Uint32(a[40:])) }
func (a storedAnswer) answer() []byte           { return a[answerHeader:a.size():a.size()] }

// LookupReply returns the recorded fingerprint and reply of a request, unless the record was evicted or has expired at
// now (Unix milliseconds). The reply aliases the store's memory. The caller must hold the read lock.
func (s *Store) Answer(id RequestID, now int64) (asked Fingerprint, answer []byte, ok bool) {
	place, ok := s.answers.index[id]
	if !ok {
		return Fingerprint{}, nil, false
	}
	a := storedAnswer(s.answers.chunks[place.chunk-s.answers.first].buf[place.offset:])
	if a.expireAt() < now {
		return Fingerprint{}, nil, false
	}
	return a.fingerprint(), a.answer(), true
}

// RecordReply keeps a copy of a request's reply until expireAt, or until newer records evict it. Both times are in Unix
// milliseconds, and expireAt must not be before now. The reply must not exceed MaxReplyBytes. RecordReply changes
// neither the keys nor the revision, and Clear does not undo it. The caller must hold the write lock.
func (s *Store) Remember(id RequestID, asked Fingerprint, answer []byte, expireAt, now int64) {
	if len(answer) > MaxAnswerBytes {
		panic("store: idempotency record is too long")
	}
	for s.answers.count > 0 && (s.answers.oldest().expireAt() < now || s.answers.size+answerCost+len(answer) > AnswersBytes) {
		s.answers.forgetOldest()
	}
	s.answers.add(id, asked, answer, expireAt)
}

// add appends a record.
func (m *answers) add(id RequestID, asked Fingerprint, answer []byte, expireAt int64) {
	size := answerHeader + len(answer)
	last := len(m.chunks) - 1
	if last < 0 || cap(m.chunks[last].buf)-len(m.chunks[last].buf) < size {
		m.chunks = append(m.chunks, answerChunk{buf: make([]byte, 0, max(size, answerChunkBytes))})
		last++
		m.held += cap(m.chunks[last].buf)
	}
	if m.index == nil {
		m.index = map[RequestID]answerPlace{}
	}
	b := m.chunks[last].buf
	m.index[id] = answerPlace{chunk: m.first + uint64(last), offset: uint64(len(b))}
	b = append(append(b, id[:]...), asked[:]...)
	b = binary.LittleEndian.AppendUint64(b, uint64(expireAt))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(answer)))
	m.chunks[last].buf = append(b, answer...)
	m.count++
	m.size += answerCost + len(answer)
}

// oldest returns the oldest record. The log must not be empty.
func (m *answers) oldest() storedAnswer {
	return storedAnswer(m.chunks[0].buf[m.chunks[0].head:])
}

func (m *answers) forgetOldest() {
	a, c := m.oldest(), &m.chunks[0]
	// The same request may have been recorded again after its first record expired.
	if id := a.id(); m.index[id] == (answerPlace{chunk: m.first, offset: uint64(c.head)}) {
		delete(m.index, id)
	}
	m.count--
	m.size -= answerCost + len(a.answer())
	if c.head += a.size(); c.head < len(c.buf) {
		return
	}
	m.held -= cap(c.buf)
	m.first++
	copy(m.chunks, m.chunks[1:])
	m.chunks[len(m.chunks)-1] = answerChunk{}
	m.chunks = m.chunks[:len(m.chunks)-1]
}

// memory returns the memory used by the log, in bytes.
func (m *answers) memory() int64 { return int64(m.held + m.count*(answerCost-answerHeader)) }

// hash is equal for logs with the same records in the same order. The order matters because it determines which record
// is evicted next.
func (m *answers) hash() (sum uint64) {
	const seed = 0x616e73
	for _, c := range m.chunks {
		for rest := storedAnswer(c.buf[c.head:]); len(rest) > 0; rest = rest[rest.size():] {
			sum = wyhash.Mix(sum^wyhash.K0, wyhash.Sum64(rest[:rest.size()], seed)^wyhash.K1)
		}
	}
	return sum
}
