package wal

import (
	"encoding/binary"
	"hash/crc32"
)

// The offset of a segment's first record, and the size of a record's header.
const RecordsStart, RecordHeader = recordsStart, recordHeader

// RecordBytes returns the space that a record takes in a segment.
func RecordBytes(payload int) int64 { return recordBytes(payload) }

// SetFormatVersion changes the version in all copies of a segment's header, as if another release had written them.
func SetFormatVersion(segment []byte, version uint32) {
	for _, off := range []int{0, markerOffset1, markerOffset2} {
		p := segment[off : off+headerBytes]
		binary.LittleEndian.PutUint32(p[8:], version)
		binary.LittleEndian.PutUint32(p[508:], crc32.Checksum(p[:508], castagnoli))
	}
}

// SyncedOffset returns the offset recorded in a segment's newest sync marker.
func SyncedOffset(segment []byte) int64 {
	h, _, _ := bestHeader(segment, binary.LittleEndian.Uint64(segment[16:]))
	return h.syncedOffset
}
