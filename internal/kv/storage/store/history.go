package store

import (
	"encoding/binary"
	"slices"
)

// history keeps a store's most recent changes for watchers. It is bounded in bytes and not persisted; after a restart,
// replaying the log rebuilds the changes since the last snapshot. A replica that receives a snapshot gets the leader's history with it.
// Changes are stored in chunks, and the oldest chunk is dropped as a whole:
//
//	+------+--------+----------+----------+-----+-------+
//	| kind | keyLen | valueLen | expireAt | key | value |   per change; lengths and
//	+------+--------+----------+----------+-----+-------+   expireAt are unsigned varints
//
// Revisions are consecutive within a chunk, so a change's revision follows from that of the chunk's first change. Only a
// merge skips revisions.
type history struct {
	limit       int // in bytes
	extra       int // added to limit, except for the size of a value; see SetHistoryLimit
	bytes       int // capacity of all chunks
	chunks      []historyChunk
	spare       []byte
	startsBatch bool   // the next change is the first of a batch
	next        uint64 // the revision that continues the last chunk
	absorbed    []Absorbed
}

type historyChunk struct {
	first uint64 // revision of its first change
	buf   []byte
}

const historyChunkBytes = 16 << 10

// The first byte of an encoded change holds its kind, the value type and two flags. A type from typeInValue on is stored as the value,
// which only strings use otherwise.
const (
	valueOmitted = 0x80
	typeShift    = 4
	typeInValue  = 7
	changeFirst  = 1 << 3
	changeMask   = changeFirst - 1
)

// KeepHistory discards the current history and keeps up to the given number of bytes of changes from now on; 0 disables
// the history. The caller must hold the write lock.
func (f *Feed) KeepHistory(bytes int) {
	f.history = nil
	if bytes > 0 {
		f.history = &history{limit: bytes}
	}
}

// HistoryLimit returns the size up to which the history grows. The caller must hold the read lock.
func (f *Feed) HistoryLimit() int {
	if f.history == nil {
		return 0
	}
	return f.history.limit + f.history.extra
}

// SetHistoryLimit resizes an enabled history, and keeps the most recent changes. The size of the values that it omits stays the same.
// The caller must hold the write lock.
func (f *Feed) SetHistoryLimit(bytes int) {
	h, dropped := f.history, 0
	if h == nil {
		return
	}
	for h.extra = bytes - h.limit; dropped < len(h.chunks)-1 && h.bytes > bytes; dropped++ {
		h.bytes -= cap(h.chunks[dropped].buf)
	}
	h.chunks = slices.Delete(h.chunks, 0, dropped)
}

// HistorySince returns about how many bytes of the history the changes after a revision take. The caller must hold the read lock.
func (f *Feed) HistorySince(revision uint64) (bytes int) {
	if h := f.history; h != nil {
		for n := len(h.chunks) - 1; n >= 0 && h.chunks[n].first > revision; n-- {
			bytes += cap(h.chunks[n].buf)
		}
	}
	return bytes
}

// BeginChanges starts a new batch of related changes. The caller must hold the write lock.
func (f *Feed) BeginChanges() {
	if f.history != nil {
		f.history.startsBatch = true
	}
}

// OldestChange returns the revision of the oldest change in the history, or the next revision if the history is empty.
// The caller must hold the read lock.
func (f *Feed) OldestChange() uint64 { return f.history.oldest(*f.revision) }

func (h *history) oldest(newest uint64) uint64 {
	if h == nil || len(h.chunks) == 0 {
		return newest + 1
	}
	return h.chunks[0].first
}

// Changes calls fn for each change after a revision, in order, until fn returns false. It returns false if the first of
// those changes is no longer in the history. fn must not modify the store. The caller must hold the read lock.
func (f *Feed) Changes(after uint64, fn func(Change) bool) bool {
	return f.history.each(after, *f.revision, fn)
}

func (h *history) each(after, newest uint64, fn func(Change) bool) bool {
	if after+1 < h.oldest(newest) {
		return false
	}
	if after >= newest {
		return true
	}
	chunks := h.chunks
	n := len(chunks) - 1
	for chunks[n].first > after+1 {
		n--
	}
	for ; n < len(chunks); n++ {
		revision := chunks[n].first
		for rest := chunks[n].buf; len(rest) > 0; revision++ {
			var c Change
			c, rest = nextChange(rest)
			if c.Revision = revision; revision > after && !fn(c) {
				return true
			}
		}
	}
	return true
}

func nextChange(b []byte) (c Change, rest []byte) {
	c.Kind, c.Type, c.Omitted = ChangeKind(b[0]&changeMask), Kind(b[0]&^valueOmitted>>typeShift), b[0]&valueOmitted != 0
	c.First = b[0]&changeFirst != 0
	b = b[1:]
	next := func() uint64 {
		v, size := binary.Uvarint(b)
		b = b[size:]
		return v
	}
	keyLen, valueLen := next(), next()
	c.ExpireAt = int64(next())
	c.Key, b = b[:keyLen:keyLen], b[keyLen:]
	c.Value, b = b[:valueLen:valueLen], b[valueLen:]
	if c.Type == typeInValue && valueLen == 1 {
		c.Type, c.Value = Kind(c.Value[0]), c.Value[:0:0]
	}
	if c.Kind.MovesKeys() {
		c.Into, c.ExpireAt = uint32(c.ExpireAt), 0
	}
	return c, b
}

// add appends the change with the given revision.
func (h *history) add(kind ChangeKind, valueType Kind, revision uint64, key, value []byte, expireAt int64) {
	flags := byte(kind) | byte(min(valueType, typeInValue))<<typeShift
	if h.startsBatch {
		flags |= changeFirst
		h.startsBatch = false
	}
	if len(value) > h.limit/4 || valueType != String {
		flags, value = flags|valueOmitted, nil
	}
	if valueType >= typeInValue {
		value = []byte{byte(valueType)}
	}
	size := 1 + 3*binary.MaxVarintLen64 + len(key) + len(value)
	last := len(h.chunks) - 1
	if last < 0 || revision != h.next || cap(h.chunks[last].buf)-len(h.chunks[last].buf) < size {
		h.grow(revision, size)
		last = len(h.chunks) - 1
	}
	b := append(h.chunks[last].buf, flags)
	b = binary.AppendUvarint(b, uint64(len(key)))
	b = binary.AppendUvarint(b, uint64(len(value)))
	b = binary.AppendUvarint(b, uint64(expireAt))
	b = append(b, key...)
	h.chunks[last].buf, h.next = append(b, value...), revision+1
}

// grow adds a chunk, and drops old ones beyond the limit.
func (h *history) grow(first uint64, size int) {
	size = max(size, historyChunkBytes)
	var buf []byte
	for len(h.chunks) > 0 && h.bytes+size > h.limit+h.extra {
		old := h.chunks[0].buf
		h.bytes -= cap(old)
		if cap(old) == historyChunkBytes {
			h.spare = old
		} else if cap(old) >= size && cap(old)-size <= size/8 {
			buf, size = old, cap(old)
		}
		copy(h.chunks, h.chunks[1:])
		h.chunks[len(h.chunks)-1] = historyChunk{}
		h.chunks = h.chunks[:len(h.chunks)-1]
	}
	h.absorbed = slices.DeleteFunc(h.absorbed, func(a Absorbed) bool { return a.Resume < h.oldest(first-1) })
	if buf == nil {
		buf = h.spare
	}
	if h.spare = nil; cap(buf) < size {
		buf = make([]byte, 0, size)
	}
	h.chunks = append(h.chunks, historyChunk{first: first, buf: buf[:0]})
	h.bytes += cap(buf)
}

// truncateAfter discards the changes after a revision.
func (h *history) truncateAfter(revision uint64) {
	n := len(h.chunks) - 1
	for ; n >= 0 && h.chunks[n].first > revision; n-- {
		h.bytes -= cap(h.chunks[n].buf)
	}
	h.chunks = slices.Delete(h.chunks, n+1, len(h.chunks))
	if n < 0 {
		return
	}
	c := &h.chunks[n]
	rest := c.buf
	for h.next = c.first; h.next <= revision && len(rest) > 0; h.next++ {
		_, rest = nextChange(rest)
	}
	c.buf = c.buf[:len(c.buf)-len(rest)]
}

// memory returns the memory used by the history, in bytes.
func (h *history) memory() int64 {
	if h == nil {
		return 0
	}
	bytes := int64(h.bytes + cap(h.spare))
	for i := range h.absorbed {
		bytes += h.absorbed[i].changes.memory()
	}
	return bytes
}
