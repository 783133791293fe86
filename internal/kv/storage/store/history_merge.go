package store

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

const (
	// childHistoryBytes bounds the recent changes that a child passes to its parent, for watchers that are behind.
	childHistoryBytes = 512 << 10
	// maxAbsorbed bounds the children whose changes a history keeps.
	maxAbsorbed = 14
)

// Absorbed describes a child that was merged into a store, for as long as the history reaches back to the merge.
type Absorbed struct {
	Partition uint32
	Slots     ring.Range
	// Final is the child's last revision. Resume is the parent's revision after the merge, which is higher.
	Final, Resume uint64

	changes *history
}

// addMerge records a merge at the given revision.
func (h *history) addMerge(revision uint64, child Absorbed) {
	h.add(ChangeMerge, String, revision, nil, nil, int64(child.Partition))
	if h.absorbed = append(h.absorbed, child); len(h.absorbed) > maxAbsorbed {
		*h = history{limit: h.limit}
	}
}

// encodeEnd encodes the most recent chunks up to a size, each as its first revision, its length and its bytes.
func (h *history) encodeEnd(limit int) (changes []byte) {
	if h == nil {
		return nil
	}
	first := len(h.chunks)
	for size := 0; first > 0 && size+len(h.chunks[first-1].buf) <= limit; first-- {
		size += len(h.chunks[first-1].buf)
	}
	for _, c := range h.chunks[first:] {
		changes = binary.AppendUvarint(binary.AppendUvarint(changes, c.first), uint64(len(c.buf)))
		changes = append(changes, c.buf...)
	}
	return changes
}

// Absorbed returns the children that were merged into the store since its oldest change, oldest first. The caller must
// hold the read lock.
func (f *Feed) Absorbed() []Absorbed {
	if f.history == nil {
		return nil
	}
	return f.history.absorbed
}

// Changes is like Feed.Changes for the child's last changes.
func (a *Absorbed) Changes(after uint64, fn func(Change) bool) bool {
	return a.changes.each(after, a.Final, fn)
}

// OldestChange is like Feed.OldestChange for the child's last changes.
func (a *Absorbed) OldestChange() uint64 { return a.changes.oldest(a.Final) }

// decodeHistory decodes and validates the result of encodeEnd.
func decodeHistory(b []byte) (h *history, ok bool) {
	h = &history{limit: childHistoryBytes}
	for len(b) > 0 {
		first, n := binary.Uvarint(b)
		length, m := binary.Uvarint(b[max(n, 0):])
		if n <= 0 || m <= 0 || length > uint64(len(b)-n-m) {
			return nil, false
		}
		buf := b[n+m:][:length]
		if !isValidChunk(buf) {
			return nil, false
		}
		h.chunks, h.bytes = append(h.chunks, historyChunk{first: first, buf: slices.Clip(bytes.Clone(buf))}), h.bytes+len(buf)
		b = b[n+m+len(buf):]
	}
	return h, true
}

// isValidChunk reports whether nextChange can decode all of buf.
func isValidChunk(buf []byte) bool {
	for len(buf) > 0 {
		var fields [3]uint64 // the lengths of the key and the value, and expireAt
		buf = buf[1:]
		for i := range fields {
			var n int
			if fields[i], n = binary.Uvarint(buf); n <= 0 {
				return false
			}
			buf = buf[n:]
		}
		if fields[0] > uint64(len(buf)) || fields[1] > uint64(len(buf))-fields[0] {
			return false
		}
		buf = buf[fields[0]+fields[1]:]
	}
	return true
}
