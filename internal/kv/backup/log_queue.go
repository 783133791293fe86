package backup

import (
	"bytes"
	"cmp"
	"hash/crc32"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// rememberedEntries is the least number of consumed entries that a logQueue compares with a part from a higher term.
const rememberedEntries = 4096

// logQueue assembles the log of one partition from parts that overlap and arrive in any order.
type logQueue struct {
	entries  []queuedEntry // contiguous, and not consumed yet
	consumed []entryChecksum
	base     uint64         // the index that the log starts after
	end      LogPart        // Last, Term, Newest and Through of the contiguous log
	waiting  []receivedPart // parts beyond a gap, sorted by First
}

type queuedEntry struct {
	index uint64
	batch []byte
}

type entryChecksum struct {
	index uint64
	crc   uint32
}

func (e queuedEntry) checksum() entryChecksum {
	return entryChecksum{e.index, crc32.Checksum(e.batch, castagnoli)}
}

// receivedPart is a part with its decompressed entries.
type receivedPart struct {
	LogPart
	archivedAt cluster.Millis
	entries    []queuedEntry
}

func decodePart(p LogPart, compressed []byte) (receivedPart, error) {
	part := receivedPart{LogPart: p}
	if p.Size == 0 {
		return part, nil
	}
	err := eachEntry(bytes.NewReader(compressed), func(index uint64, batch []byte) (bool, error) {
		part.entries = append(part.entries, queuedEntry{index, bytes.Clone(batch)})
		return true, nil
	})
	return part, err
}

// add adds a part. It returns false if a part supersedes entries that were already consumed; see LogPart.Term.
func (q *logQueue) add(p receivedPart) bool {
	if q.isRewrittenBy(&p) {
		return false
	}
	if p.Last < q.base {
		return true
	}
	i, _ := slices.BinarySearchFunc(q.waiting, p.First, func(w receivedPart, first uint64) int { return cmp.Compare(w.First, first) })
	for q.waiting = slices.Insert(q.waiting, i, p); len(q.waiting) > 0 && q.waiting[0].First <= q.end.Last+1; {
		if !q.join(&q.waiting[0]) {
			return false
		}
		q.waiting = slices.Delete(q.waiting, 0, 1)
	}
	return true
}

// isRewrittenBy reports whether a part of the same term has other entries than the log, which only a rollback can cause.
func (q *logQueue) isRewrittenBy(p *receivedPart) bool {
	for _, e := range slices.Backward(p.entries) {
		if e.index <= q.end.Last {
			return p.Term == q.end.Term && q.end.lastEntry().IsOlderThan(e.batch)
		}
	}
	return false
}

// join extends the contiguous log with a part that overlaps or touches it.
func (q *logQueue) join(p *receivedPart) bool {
	after := q.end.Last
	switch {
	case p.Term < q.end.Term:
		return true
	case p.Term > q.end.Term:
		if !q.agreesWith(p) {
			return false
		}
		q.entries = slices.DeleteFunc(q.entries, func(e queuedEntry) bool { return e.index >= p.First })
		after, q.end.Last = q.lastConsumed(), p.Last
	}
	for _, e := range p.entries {
		if e.index > after {
			q.entries = append(q.entries, e)
		}
	}
	if n := len(p.entries); n > 0 && p.Last >= q.end.Last {
		q.end.Newest = max(q.end.Newest, timeOfBatch(p.entries[n-1].batch))
	}
	q.end.Last, q.end.Term, q.end.Through = max(q.end.Last, p.Last), p.Term, max(q.end.Through, p.Through)
	return true
}

// agreesWith reports whether the consumed entries from p.First on are the same as p's, as far as they are remembered.
func (q *logQueue) agreesWith(p *receivedPart) bool {
	ours := slices.DeleteFunc(slices.Clone(q.consumed), func(c entryChecksum) bool { return c.index < p.First })
	if len(ours) == 0 {
		return true
	}
	var theirs []entryChecksum
	for _, e := range p.entries {
		if q.consumed[0].index <= e.index && e.index <= q.lastConsumed() {
			theirs = append(theirs, e.checksum())
		}
	}
	return slices.Equal(ours, theirs)
}

func (q *logQueue) lastConsumed() uint64 {
	if len(q.consumed) == 0 {
		return q.base
	}
	return q.consumed[len(q.consumed)-1].index
}

// consume removes the first entry.
func (q *logQueue) consume() {
	if len(q.consumed) == 2*rememberedEntries {
		q.consumed = slices.Delete(q.consumed, 0, rememberedEntries)
	}
	q.consumed = append(q.consumed, q.entries[0].checksum())
	q.entries[0], q.entries = queuedEntry{}, q.entries[1:]
}
