package wal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
)

// A segment is a file whose name is its number, as 16 hexadecimal digits, followed by ".wal":
//
//	0        4096     8192     12288                 end        SegmentBytes
//	+--------+--------+--------+------------+--------+----------+
//	| header | marker | marker | checkpoint | records| zeros    |
//	+--------+--------+--------+------------+--------+----------+
//
// The header is written once. The two sync markers are copies of it that also record how far the segment has been
// synced. They are written alternately, so that one of them is always intact. All three have the same layout:
//
//	  0  magic "RINGKVWL"
//	  8  version u32 (1)             12  generation u32 (0 in the header)
//	 16  segment u64                 24  salt u64
//	 32  previousEnd u64             40  previousChain u32   44  firstSerial u32
//	 48  checkpointEnd u64           56  checkpointCount u32 60  syncedSerial u32
//	 64  syncedOffset u64
//	 72  status u8                   73  length of node ID u8    74  node ID
//	...  zeros
//	508  crc32c u32 of bytes 0 to 507
//
// status is one of:
//
//   - 0: open, written by a version that does not write an endMark.
//   - 1: closed cleanly. Nothing follows syncedOffset.
//   - 2: continued. The next segment was durable when the marker was written, so
//     if that segment is missing, it was lost.
//   - 3: unverified. A torn tail was truncated, and the log's owner has not yet
//     confirmed that no replica lost data.
//   - 4: open. An endMark follows the last record.
//
// previousEnd is the offset at which the records of the previous segment end, and previousChain is the CRC of their
// CRCs. A segment gets its final name only after the previous one is fully synced. The checkpoint holds all state
// except the entries (state.go). It is written and synced with the header before the file is renamed.
//
// The magic, version and CRC keep their offsets in all future versions.
const (
	headerBytes   = 512
	markerOffset1 = 4096
	markerOffset2 = 8192
	recordsStart  = 12288

	formatVersion = 1
	maxNodeID     = 128
)

var magic = [8]byte{'R', 'I', 'N', 'G', 'K', 'V', 'W', 'L'}

type segmentHeader struct {
	segment         uint64
	salt            uint64
	previousEnd     int64 // 0 if there is no previous segment
	previousChain   uint32
	firstSerial     uint32
	checkpointEnd   int64
	checkpointCount uint32
	nodeID          string

	generation   uint32
	syncedSerial uint32 // serial of the record at syncedOffset, written or not
	syncedOffset int64
	status       segmentStatus
}

type segmentStatus uint8

const (
	statusUnmarked segmentStatus = iota
	statusClosed
	statusContinued
	statusUnverified
	statusOpen
)

// endMark is appended to every batch and overwritten by the next one. If replay finds neither a record nor the mark,
// data was written at that offset and then lost. The mark cannot be mistaken for a record, because it would decode to
// an invalid length.
const endMark = "LOG ENDS"

func (h *segmentHeader) encode() []byte {
	p := make([]byte, headerBytes)
	copy(p, magic[:])
	le := binary.LittleEndian
	le.PutUint32(p[8:], formatVersion)
	le.PutUint32(p[12:], h.generation)
	le.PutUint64(p[16:], h.segment)
	le.PutUint64(p[24:], h.salt)
	le.PutUint64(p[32:], uint64(h.previousEnd))
	le.PutUint32(p[40:], h.previousChain)
	le.PutUint32(p[44:], h.firstSerial)
	le.PutUint64(p[48:], uint64(h.checkpointEnd))
	le.PutUint32(p[56:], h.checkpointCount)
	le.PutUint32(p[60:], h.syncedSerial)
	le.PutUint64(p[64:], uint64(h.syncedOffset))
	p[72] = byte(h.status)
	p[73] = byte(len(h.nodeID))
	copy(p[74:], h.nodeID)
	le.PutUint32(p[508:], crc32.Checksum(p[:508], castagnoli))
	return p
}

// versionError reports a header with an unsupported format version.
type versionError uint32

func (v versionError) Error() string {
	return fmt.Sprintf("format version %d, but this binary supports version %d: use the kvnode version that wrote it, or a newer one",
		uint32(v), formatVersion)
}

// decodeHeader returns an versionError for an intact block of another version, and
// ErrCorrupt for anything else that it cannot read.
func decodeHeader(p []byte) (*segmentHeader, error) {
	le := binary.LittleEndian
	if len(p) < headerBytes || [8]byte(p[:8]) != magic || le.Uint32(p[508:]) != crc32.Checksum(p[:508], castagnoli) {
		return nil, ErrCorrupt
	}
	if v := le.Uint32(p[8:]); v != formatVersion {
		return nil, versionError(v)
	}
	n := int(p[73])
	if n > maxNodeID {
		return nil, ErrCorrupt
	}
	h := &segmentHeader{
		generation:      le.Uint32(p[12:]),
		segment:         le.Uint64(p[16:]),
		salt:            le.Uint64(p[24:]),
		previousEnd:     int64(le.Uint64(p[32:])),
		previousChain:   le.Uint32(p[40:]),
		firstSerial:     le.Uint32(p[44:]),
		checkpointEnd:   int64(le.Uint64(p[48:])),
		checkpointCount: le.Uint32(p[56:]),
		syncedSerial:    le.Uint32(p[60:]),
		syncedOffset:    int64(le.Uint64(p[64:])),
		status:          segmentStatus(p[72]),
		nodeID:          string(p[74 : 74+n]),
	}
	if h.checkpointEnd < recordsStart || h.checkpointEnd > maxOffset ||
		uint64(h.previousEnd) > maxOffset || uint64(h.syncedOffset) > maxOffset {
		return nil, ErrCorrupt
	}
	return h, nil
}

// seed returns the initial CRC value for the records of a segment.
func seed(salt, segment uint64) uint32 {
	var p [16]byte
	binary.LittleEndian.PutUint64(p[:], salt)
	binary.LittleEndian.PutUint64(p[8:], segment)
	return crc32.Checksum(p[:], castagnoli)
}

// crcChain is a running CRC over a sequence of CRCs.
type crcChain struct {
	sum  uint32
	last [4]byte // scratch space; a local would escape to the heap
}

func (c *crcChain) add(crc uint32) {
	binary.LittleEndian.PutUint32(c.last[:], crc)
	c.sum = crc32.Update(c.sum, castagnoli, c.last[:])
}

const segmentSuffix = ".wal"

func segmentName(n uint64) string { return fmt.Sprintf("%016x%s", n, segmentSuffix) }

// parseSegmentName returns a segment's number, or 0 if name is not a segment name.
func parseSegmentName(name string) uint64 {
	digits, ok := strings.CutSuffix(name, segmentSuffix)
	if !ok || len(digits) != 16 {
		return 0
	}
	n, err := strconv.ParseUint(digits, 16, 64)
	if err != nil || segmentName(n) != name {
		return 0
	}
	return n
}
