package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// unreadable is the Damage reason for a region that should hold records.
const unreadable = "no readable record at this offset"

// segmentScan reads the records of one segment, resuming after damaged regions.
type segmentScan struct {
	number uint64
	data   []byte
	seed   uint32
	header *segmentHeader // nil if no copy is readable
	newest bool
	// end is the offset at which the records end according to the next segment's header, or 0 if unknown.
	end       int64
	nextChain uint32 // this segment's CRC chain according to the next header; valid if end is known

	knownSynced int64 // everything before this offset was synced; see syncedBound
	scanned     bool  // knownSynced reflects the whole segment
}

// run visits all records in order. Where synced data is unreadable, it calls lost with the byte range and resumes after
// it. It returns the offset at which the records end; nothing after that offset is known to have been synced.
func (s *segmentScan) run(visit func(r *Record, crc uint32), lost func(from, to int64)) int64 {
	off := int64(recordsStart)
	var r Record
	for s.end == 0 || off < s.end {
		size, crc, ok := s.at(off, &r)
		if ok {
			s.knownSynced = max(s.knownSynced, r.Synced)
			visit(&r, crc)
			off += size
			continue
		}
		knownSynced := s.syncedBound(off)
		if off >= knownSynced {
			return off
		}
		next := s.find(off+8, knownSynced)
		lost(off, next)
		off = next
	}
	return off
}

// at decodes the record at an offset.
func (s *segmentScan) at(off int64, r *Record) (size int64, crc uint32, ok bool) {
	limit := int64(len(s.data))
	if s.end > 0 {
		limit = min(limit, s.end)
	}
	if off >= limit {
		return 0, 0, false
	}
	r.Position = Position{s.number, off}
	return decodeRecord(s.data[off:limit], s.seed, r)
}

// find returns the first offset below limit that holds a record, or limit.
func (s *segmentScan) find(off, limit int64) int64 {
	var r Record
	for ; off < min(limit, int64(len(s.data))); off += 8 {
		if off+8 <= int64(len(s.data)) && binary.LittleEndian.Uint64(s.data[off:]) == 0 {
			continue
		}
		if _, _, ok := s.at(off, &r); ok {
			return off
		}
	}
	return limit
}

// syncedBound returns the offset up to which the segment is known to have been synced, using all readable headers and
// records. bad is an offset that holds no valid record.
func (s *segmentScan) syncedBound(bad int64) int64 {
	if s.scanned {
		return s.knownSynced
	}
	s.scanned = true
	if s.header != nil {
		s.knownSynced = max(s.knownSynced, s.header.syncedOffset, s.header.checkpointEnd)
	}
	if s.end > 0 {
		s.knownSynced = s.end
		return s.knownSynced
	}
	limit := int64(len(s.data))
	var r Record
	for off := s.find(bad+8, limit); off < limit; {
		size, _, ok := s.at(off, &r)
		if !ok {
			off = s.find(off+8, limit)
			continue
		}
		s.knownSynced = max(s.knownSynced, r.Synced)
		off += size
		if !s.newest { // sealed, so all of it was synced
			s.knownSynced = max(s.knownSynced, off)
		}
	}
	return s.knownSynced
}

// tornBytes returns the length of the torn write after end, the end of the last complete write. It is 0 if only the end
// mark and zeros follow. A missing end mark counts as torn.
func (s *segmentScan) tornBytes(end int64) int64 {
	from := end
	if bytes.HasPrefix(s.data[min(end, int64(len(s.data))):], []byte(endMark)) {
		from += int64(len(endMark))
	} else if s.header != nil && s.header.status == statusOpen {
		return max(int64(len(endMark)), s.nonZeroEnd(end)-end)
	}
	if dirty := s.nonZeroEnd(from); dirty > from {
		return dirty - end
	}
	return 0
}

// nonZeroEnd returns the offset just past the last nonzero byte at or after off, or off if there is none.
func (s *segmentScan) nonZeroEnd(off int64) int64 {
	end := int64(len(s.data))
	for end-8 > off && binary.LittleEndian.Uint64(s.data[end-8:]) == 0 {
		end -= 8
	}
	for end > off && s.data[end-1] == 0 {
		end--
	}
	return end
}

// readFile reads a whole file, into buf if it is large enough. An I/O error is returned rather than treated as
// corruption: the error may be transient, whereas a repair would be permanent.
func readFile(f vfs.File, buf []byte) ([]byte, error) {
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if int64(cap(buf)) < size {
		buf = make([]byte, size)
	}
	buf = buf[:size]
	for off := int64(0); off < size; {
		n, err := f.ReadAt(buf[off:min(size, off+(4<<20))], off)
		off += int64(n)
		if err != nil && (!errors.Is(err, io.EOF) || n == 0) {
			return nil, fmt.Errorf("at offset %d: %w", off, err)
		}
	}
	return buf, nil
}

// bestHeader returns the newest readable copy of a segment's header, or nil if there is none, and reports whether the
// original header is readable. It returns an versionError if any copy has a different format version.
func bestHeader(data []byte, number uint64) (best *segmentHeader, original bool, err error) {
	for _, off := range []int{0, markerOffset1, markerOffset2} {
		if len(data) < off+headerBytes {
			continue
		}
		h, err := decodeHeader(data[off : off+headerBytes])
		var version versionError
		if errors.As(err, &version) {
			return nil, false, err
		}
		if err != nil || h.segment != number {
			continue
		}
		original = original || off == 0
		if best == nil || h.generation > best.generation {
			best = h
		}
	}
	return best, original, nil
}
