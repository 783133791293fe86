package store

import (
	"bufio"
	"bytes"
	"time"
)

// These limits decide which replies a retry gets, so a change needs a new batch format.
const (
	// ShortReplyBytes is the size of the longest reply that counts as short.
	ShortReplyBytes = 256
	// MaxShortReplies replaces IdempotencyBytes for the short replies of the last shortReplyTime. That covers a failover at full load.
	MaxShortReplies = 16 << 20
	shortReplyTime  = 30 * time.Second
)

// requests is what a store knows about the writes with an idempotency key that it has executed.
//
// The IDs prevent a second execution, and are kept by time. The replies are only a cache of bounded size. Short and long ones have a log
// each, so that a few large values do not push out thousands of others. Entries before formats.RequestsByTime use only the log for long
// replies, whatever their size.
type requests struct {
	ids         requestIDs
	short, long idempotencyLog
}

// LookupReply returns the recorded fingerprint and reply of a request, unless the record was evicted or has expired at
// now (Unix milliseconds). The reply aliases the store's memory. The caller must hold the read lock.
func (s *Store) LookupReply(id RequestID, now int64) (fingerprint Fingerprint, reply []byte, ok bool) {
	record, ok := s.requests.short.find(id, now)
	if !ok {
		record, ok = s.requests.long.find(id, now)
	}
	if !ok {
		return Fingerprint{}, nil, false
	}
	return record.fingerprint(), record.reply(), true
}

// HasExecuted reports whether RecordRequest has recorded a request that is not forgotten at now, even if its reply is. The caller must
// hold the read lock.
func (s *Store) HasExecuted(id RequestID, now int64) bool { return s.requests.ids.has(id, now) }

// RecordRequest records a request that was executed at now (Unix milliseconds), with a copy of its reply. The reply must not exceed
// MaxReplyBytes. RecordRequest changes neither the keys nor the revision, and Clear does not undo it. The caller must hold the write lock.
func (s *Store) RecordRequest(id RequestID, fingerprint Fingerprint, reply []byte, now int64) {
	r, expireAt := &s.requests, now+RequestTTL.Milliseconds()
	s.attempt.saveRequests(r)
	r.ids.add(id, now)
	if len(reply) > ShortReplyBytes {
		s.RecordReply(id, fingerprint, reply, expireAt, now)
		return
	}
	r.short.add(id, fingerprint, reply, expireAt)
	r.trimShort(now, MaxShortReplies)
}

// CanTrimRequests reports whether TrimRequests would free much memory. The caller must hold the read lock.
func (s *Store) CanTrimRequests(now, replyBytes int64) bool {
	r := &s.requests
	return (r.ids.count > UsualRequests && r.ids.canTrim(now)) || (r.short.size > IdempotencyBytes && r.canTrimShort(now, replyBytes))
}

// TrimRequests forgets what the next RecordRequest would, which frees the memory of a burst that no such write follows. It also reduces
// the short replies to replyBytes, or to IdempotencyBytes if that is more. The caller must hold the write lock.
func (s *Store) TrimRequests(now, replyBytes int64) {
	s.attempt.saveRequests(&s.requests)
	s.requests.ids.trim(now)
	s.requests.trimShort(now, replyBytes)
}

func (r *requests) canTrimShort(now, limit int64) bool {
	if r.short.count == 0 {
		return false
	}
	expireAt := r.short.oldest().expireAt()
	age := now - (expireAt - RequestTTL.Milliseconds())
	isOld := max(age, -age) > shortReplyTime.Milliseconds() // after a reset of the time, a record can be from the future
	return expireAt < now || (r.short.size > IdempotencyBytes && (isOld || int64(r.short.size) > limit))
}

func (r *requests) trimShort(now, limit int64) {
	for r.canTrimShort(now, limit) {
		r.short.evictOldest()
	}
	r.short.shrinkIndex()
}

// hasIDs reports whether there is anything besides the log for long replies, which is all that older versions read.
func (r *requests) hasIDs() bool { return r.ids.count > 0 || r.short.count > 0 }

// freeze returns a copy that can be written and hashed, but not searched or changed.
func (r *requests) freeze() requests {
	return requests{ids: r.ids.clone(), short: r.short.freeze(), long: r.long.freeze()}
}

func (r *requests) clone() requests {
	return requests{ids: r.ids.clone(), short: r.short.clone(), long: r.long.clone()}
}

// absorb adds the requests of another partition.
func (r *requests) absorb(other *requests) {
	r.long = mergeIdempotency(IdempotencyBytes, &r.long, &other.long)
	r.absorbIDs(other)
}

func (r *requests) absorbIDs(other *requests) {
	r.ids = r.ids.union(&other.ids)
	r.short = mergeIdempotency(MaxShortReplies, &r.short, &other.short)
}

func (r *requests) memory() int64 { return r.ids.memory() + r.short.memory() + r.long.memory() }

// hash equals the hash of the long replies if there is nothing else, so that it agrees with older versions.
func (r *requests) hash() uint64 { return r.long.hash() + r.short.hash() + r.ids.hash() }

// writeIDs writes the IDs and the short replies; see snapshot.go.
func (r *requests) writeIDs(w *bufio.Writer) {
	r.ids.writeTo(w)
	r.short.writeTo(w)
}

func (r *requests) loadIDs(in *checksumReader) error {
	if err := r.ids.load(in); err != nil {
		return err
	}
	return r.short.load(in, MaxShortReplies)
}

// load reads the sections of a snapshot.
func (r *requests) load(in *snapshotReader) error {
	if in.format > formatWithoutIdempotency {
		if err := r.long.load(in.checksumReader, IdempotencyBytes); err != nil {
			return err
		}
	}
	if !in.hasRequestIDs {
		return nil
	}
	return r.loadIDs(in.checksumReader)
}

// idsMarker starts an export that has the IDs and the short replies before the long replies. It is the header of an impossible record.
var idsMarker = bytes.Repeat([]byte{0xff}, idempotencyHeader)

// ExportReplies encodes the requests, which must follow the keys to the partitions of a new layout. The caller must hold the read lock.
func (s *Store) ExportReplies() []byte {
	var out bytes.Buffer
	if s.requests.hasIDs() {
		out.Grow(int(s.requests.memory()))
		w := bufio.NewWriter(&out)
		w.Write(idsMarker)
		s.requests.writeIDs(w)
		_ = w.Flush() // a buffer does not fail
	}
	for _, c := range s.requests.long.chunks {
		out.Write(c.buf[c.head:])
	}
	return out.Bytes()
}

// ImportReplies adds the result of ExportReplies. If not all replies fit, it keeps those that expire last. It returns false if the
// input is malformed. The caller must hold the write lock.
func (s *Store) ImportReplies(exported []byte) bool {
	rest, hasIDs := bytes.CutPrefix(exported, idsMarker)
	if !hasIDs {
		return s.importLongReplies(rest)
	}
	var other requests
	in := &checksumReader{r: bufio.NewReader(bytes.NewReader(rest))}
	if other.loadIDs(in) != nil || !s.importLongReplies(rest[in.n:]) {
		return false
	}
	s.requests.absorbIDs(&other)
	return true
}
