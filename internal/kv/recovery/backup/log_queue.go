package backup

import (
	"bytes"
	"cmp"
	"errors"
	"hash/crc32"
	"slices"
)

// rememberedEntries is the least number of consumed entries that a logQueue compares with a part from a higher term.
const rememberedEntries = 4096

// errSuperseded means that a part replaces entries that were already consumed; see LogPart.Term.
var errSuperseded = errors.New("consumed entries were replaced")

// logQueue assembles the log of one partition from parts that overlap and arrive in any order.
type logQueue struct {
	// The contiguous entries that are not consumed yet are those in head, followed by those in spans.
	head     []queuedEntry
	spans    []span
	consumed []entryChecksum
	base     uint64         // the index that the log starts after
	end      LogPart        // Last, Term, Newest and Through of the contiguous log
	waiting  []receivedPart // parts beyond a gap, sorted by First
}

// span is the entries of a part with after < index <= through.
type span struct {
	part           receivedPart
	after, through uint64
}

type queuedEntry struct {
	index uint64
	batch []byte
}

type entryChecksum struct {
	index uint64
	crc   uint32
}

func checksumOf(index uint64, batch []byte) entryChecksum {
	return entryChecksum{index, crc32.Checksum(batch, castagnoli)}
}

// add adds a part, which the queue then has to release. It can return errSuperseded.
func (q *logQueue) add(p receivedPart) error {
	if err := q.checkRewrite(&p); err != nil || p.Last < q.base {
		p.compressed.Release()
		return err
	}
	i, _ := slices.BinarySearchFunc(q.waiting, p.First, func(w receivedPart, first uint64) int { return cmp.Compare(w.First, first) })
	for q.waiting = slices.Insert(q.waiting, i, p); len(q.waiting) > 0 && q.waiting[0].First <= q.end.Last+1; {
		if err := q.join(q.waiting[0]); err != nil {
			return err
		}
		q.waiting = slices.Delete(q.waiting, 0, 1)
	}
	return nil
}

// checkRewrite returns errSuperseded if a part of the same term has other entries than the log, which only a rollback can cause.
func (q *logQueue) checkRewrite(p *receivedPart) error {
	if p.Term != q.end.Term || q.end.Newest == 0 {
		return nil
	}
	t, err := p.timeAt(q.end.Last)
	if err == nil && t > q.end.Newest {
		return errSuperseded
	}
	return err
}

// join extends the contiguous log with a part that overlaps or touches it.
func (q *logQueue) join(p receivedPart) error {
	after := q.end.Last
	switch {
	case p.Term < q.end.Term:
		p.compressed.Release()
		return nil
	case p.Term > q.end.Term:
		if err := q.checkAgrees(&p); err != nil {
			return err
		}
		q.truncate(p.First)
		after, q.end.Last = q.lastConsumed(), p.Last
	}
	if p.Last >= q.end.Last {
		q.end.Newest = max(q.end.Newest, p.lastTime)
	}
	q.end.Last, q.end.Term, q.end.Through = max(q.end.Last, p.Last), p.Term, max(q.end.Through, p.Through)
	if p.lastStored > after {
		q.spans = append(q.spans, span{p, after, p.lastStored})
	} else {
		p.compressed.Release()
	}
	return nil
}

// truncate drops the unconsumed entries from an index on.
func (q *logQueue) truncate(from uint64) {
	q.head = slices.DeleteFunc(q.head, func(e queuedEntry) bool { return e.index >= from })
	for i := range q.spans {
		q.spans[i].through = min(q.spans[i].through, max(from, 1)-1)
	}
}

// checkAgrees returns errSuperseded unless the consumed entries from p.First on are the same as p's, as far as they are remembered.
func (q *logQueue) checkAgrees(p *receivedPart) error {
	ours := slices.DeleteFunc(slices.Clone(q.consumed), func(c entryChecksum) bool { return c.index < p.First })
	if len(ours) == 0 {
		return nil
	}
	var theirs []entryChecksum
	err := p.each(q.consumed[0].index-1, q.lastConsumed(), func(index uint64, batch []byte) error {
		theirs = append(theirs, checksumOf(index, batch))
		return nil
	})
	if err == nil && !slices.Equal(ours, theirs) {
		return errSuperseded
	}
	return err
}

func (q *logQueue) lastConsumed() uint64 {
	if len(q.consumed) == 0 {
		return q.base
	}
	return q.consumed[len(q.consumed)-1].index
}

// nextIndex returns a lower bound for the index of the first unconsumed entry, or false if all are consumed. It is exact after first.
func (q *logQueue) nextIndex() (index uint64, ok bool) {
	switch {
	case len(q.head) > 0:
		return q.head[0].index, true
	case len(q.spans) > 0:
		return q.spans[0].after + 1, true
	}
	return 0, false
}

// first returns the first unconsumed entry, or nil. It decompresses one part at a time.
func (q *logQueue) first() (*queuedEntry, error) {
	for len(q.head) == 0 && len(q.spans) > 0 {
		err := q.takeSpan(func(index uint64, batch []byte) error {
			q.head = append(q.head, queuedEntry{index, bytes.Clone(batch)})
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	if len(q.head) == 0 {
		return nil, nil
	}
	return &q.head[0], nil
}

// consume removes the entry that first returned.
func (q *logQueue) consume() {
	q.remember(q.head[0].index, q.head[0].batch)
	q.head[0], q.head = queuedEntry{}, q.head[1:]
}

// drain consumes all contiguous entries. It decompresses one at a time, so the batch is valid only during the call to visit.
func (q *logQueue) drain(visit func(index uint64, batch []byte) error) (err error) {
	for ; len(q.head) > 0; q.consume() {
		if err := visit(q.head[0].index, q.head[0].batch); err != nil {
			return err
		}
	}
	for len(q.spans) > 0 && err == nil {
		err = q.takeSpan(func(index uint64, batch []byte) error {
			q.remember(index, batch)
			return visit(index, batch)
		})
	}
	return err
}

// takeSpan passes the entries of the first span to visit, and removes them.
func (q *logQueue) takeSpan(visit func(index uint64, batch []byte) error) error {
	s := &q.spans[0]
	err := s.part.each(s.after, s.through, func(index uint64, batch []byte) error {
		s.after = index
		return visit(index, batch)
	})
	if err == nil {
		s.part.compressed.Release()
		q.spans = q.spans[1:]
	}
	return err
}

func (q *logQueue) remember(index uint64, batch []byte) {
	if len(q.consumed) == 2*rememberedEntries {
		q.consumed = slices.Delete(q.consumed, 0, rememberedEntries)
	}
	q.consumed = append(q.consumed, checksumOf(index, batch))
}

// release frees all parts. The queue must not be used afterwards.
func (q *logQueue) release() {
	for i := range q.spans {
		q.spans[i].part.compressed.Release()
	}
	for i := range q.waiting {
		q.waiting[i].compressed.Release()
	}
}
