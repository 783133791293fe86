package wal

import (
	"errors"
	"fmt"
	"io"
)

// entryOverhead is the number of bytes that each entry counts toward the limit of Entries, in addition to its data.
const entryOverhead = 16

// Entries returns the entries in [lo, hi), limited to a prefix that fits in maxBytes but has at least one entry. The
// caller owns the slice but must not modify the entries' data. Entries returns ErrCompacted if lo is below FirstIndex,
// ErrUnavailable if hi is above LastIndex+1, and an error wrapping ErrCorrupt if the data on disk is corrupt.
func (g *Group) Entries(lo, hi, maxBytes uint64) ([]Entry, error) {
	if lo >= hi {
		return nil, nil
	}
	g.mu.RLock()
	if lo < g.first {
		g.mu.RUnlock()
		return nil, ErrCompacted
	}
	if hi > g.last()+1 {
		g.mu.RUnlock()
		return nil, ErrUnavailable
	}
	var size uint64
	fits := func(data int) bool {
		size += uint64(data) + entryOverhead
		return size <= maxBytes
	}
	var fromFile []fileEntry
	next := lo
	more := true
	for ; more && next < min(hi, g.tailFirst); next++ {
		at := *g.onDisk.at(int(next - g.first))
		if more = fits(int(at.length)) || next == lo; more {
			fromFile = append(fromFile, fileEntry{at: at, index: next, term: g.term(next)})
		}
	}
	var fromMemory []tailEntry
	if more && next < hi {
		n := 0
		for i := int(next - g.tailFirst); next+uint64(n) < hi && (fits(len(g.tail.at(i).Data)) || next+uint64(n) == lo); i++ {
			n++
		}
		fromMemory = g.tail.view()[next-g.tailFirst : next-g.tailFirst+uint64(n)]
	}
	out := make([]Entry, 0, len(fromFile)+len(fromMemory))
	out = out[:len(fromFile)]
	for i := range fromMemory {
		out = append(out, fromMemory[i].Entry)
	}
	held, err := g.acquireSegments(fromFile)
	g.mu.RUnlock()
	if err != nil {
		return nil, err
	}
	defer func() {
		for _, s := range held {
			s.release()
		}
	}()
	if err := g.readFiles(out, fromFile, held); err != nil {
		return nil, err
	}
	return out, nil
}

// IsOnlyOnDisk reports whether Entries would have to read a file for an entry.
func (g *Group) IsOnlyOnDisk(index uint64) bool {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return index >= g.first && index < g.tailFirst
}

// fileEntry is an entry to be read from a segment file.
type fileEntry struct {
	at          location
	index, term uint64
}

// acquireSegments keeps the segments that hold es open, and returns them by number.
func (g *Group) acquireSegments(es []fileEntry) (map[uint32]*segment, error) {
	if len(es) == 0 {
		return nil, nil
	}
	held := map[uint32]*segment{}
	for i := range es {
		n := es[i].at.segment
		if held[n] != nil {
			continue
		}
		s := g.log.segments.acquire(uint64(n))
		if s == nil {
			for _, s := range held {
				s.release()
			}
			return nil, fmt.Errorf("entry %d of partition %d is in segment %d: %w", es[i].index, g.partition, n, ErrClosed)
		}
		held[n] = s
	}
	return held, nil
}

const (
	readAhead = 1 << 20  // maximum size of a single read
	readGap   = 16 << 10 // largest gap between two entries that one read spans
)

// readFiles fills out with the entries es.
func (g *Group) readFiles(out []Entry, es []fileEntry, held map[uint32]*segment) error {
	for len(es) > 0 {
		start := es[0].at
		end := int64(start.offset) + recordHeader + int64(start.length)
		n := 1
		for ; n < len(es); n++ {
			at := es[n].at
			next := int64(at.offset) + recordHeader + int64(at.length)
			if at.segment != start.segment || int64(at.offset)-end > readGap || next-int64(start.offset) > readAhead {
				break
			}
			end = next
		}
		p := make([]byte, end-int64(start.offset))
		if k, err := held[start.segment].file.ReadAt(p, int64(start.offset)); err != nil && (k < len(p) || !errors.Is(err, io.EOF)) {
			return fmt.Errorf("read entry %d of partition %d: %w", es[0].index, g.partition, err)
		}
		s := seed(g.log.salt, uint64(start.segment))
		for i := range es[:n] {
			e := &es[i]
			r := Record{Position: Position{uint64(e.at.segment), int64(e.at.offset)}}
			_, _, ok := decodeRecord(p[e.at.offset-start.offset:], s, &r)
			if !ok || r.Type != TypeEntry || r.Partition != g.partition || r.Index != e.index || r.Term != e.term {
				return corruptAt(r.Position, "entry %d of partition %d does not match what was written", e.index, g.partition)
			}
			out[i] = Entry{Term: r.Term, Index: r.Index, Kind: r.Kind, Data: r.Payload}
		}
		out, es = out[n:], es[n:]
	}
	return nil
}
