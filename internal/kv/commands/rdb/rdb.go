// Package rdb reads and writes Redis RDB files and the payloads of DUMP and RESTORE. A payload has this layout:
//
//	+------+-------+---------+----------+
//	| type | value | version | checksum |
//	+------+-------+---------+----------+
//	 1 byte         2 bytes   8 bytes: CRC-64/Jones of the preceding bytes
//
// The version and checksum are little-endian. Each kind of value has several RDB types, because Redis writes small
// collections as one packed string and the packing has changed between versions. This package writes the plain
// encodings, which all versions read.
package rdb

import (
	"encoding/binary"
	"hash/crc64"
	"math"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// RDB types that the store supports, numbered as in Redis's rdb.h. For the others, see unsupported.go.
const (
	typeString          = 0
	typeList            = 1
	typeSet             = 2
	typeSortedText      = 3 // with scores as text
	typeHash            = 4
	typeSortedSet       = 5
	typeHashZipmap      = 9
	typeListZiplist     = 10
	typeSetIntset       = 11
	typeSortedZiplist   = 12
	typeHashZiplist     = 13
	typeListZiplists    = 14
	typeHashListpack    = 16
	typeSortedListpack  = 17
	typeListListpacks   = 18
	typeSetListpack     = 20
	typeHashValkey      = 22 // with field TTLs, in Valkey's encoding
	typeHashTTL         = 24
	typeHashTTLListpack = 25
)

const (
	// version is the RDB version of Redis 7.0, the oldest that Redis 7 regards as current. The encodings written here
	// have not changed since version 8.
	version = 10
	// fieldTTLVersion is the RDB version of Redis 7.4, which introduced hash field expiration.
	fieldTTLVersion = 12
	// stream5Version is the RDB version of Redis 8.8, which introduced typeStream5.
	stream5Version = 14
	// firstValkeyVersion is the RDB version of Valkey 9, from which on its type numbers diverge from Redis.
	firstValkeyVersion = 80
	footerBytes        = 2 + 8

	// FrameBytes is the size of a payload excluding the value.
	FrameBytes = 1 + footerBytes
)

var jones = crc64.MakeTable(0x95ac9329ac4bc9b5)

// checksum is CRC-64/Jones without the inversions of package crc64.
func checksum(b []byte) uint64 { return ^crc64.Update(math.MaxUint64, jones, b) }

// VerifyChecksum reports whether a payload's checksum is correct. It accepts any version, because the type alone
// determines the encoding.
func VerifyChecksum(payload []byte) bool {
	body := len(payload) - 8
	return len(payload) >= footerBytes && binary.LittleEndian.Uint64(payload[body:]) == checksum(payload[:body])
}

// Begin appends the start of a payload for a kind of value. For a collection, the caller then appends n elements. Each
// is a string, followed by a value string in a hash or by a score in a sorted set (see AppendScore). For a stream, see
// AppendStream.
func Begin(dst []byte, kind store.Kind, n int) []byte {
	if kind == store.String {
		return append(dst, typeString)
	}
	types := [...]byte{store.Hash: typeHash, store.List: typeList, store.Set: typeSet, store.SortedSet: typeSortedSet}
	return appendLength(append(dst, types[kind]), n)
}

// AppendScore appends the score of a sorted set member.
func AppendScore(dst []byte, score float64) []byte {
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(score))
}

// BeginHashWithTTLs appends the start of a payload for a hash with n fields, whose earliest expiration is first, in
// Unix milliseconds. The caller must precede each field with AppendFieldTTL.
func BeginHashWithTTLs(dst []byte, first int64, n int) []byte {
	dst = binary.LittleEndian.AppendUint64(append(dst, typeHashTTL), uint64(first))
	return appendLength(dst, n)
}

// AppendFieldTTL appends a field's expiration time, relative to first. If at is 0, the field does not expire.
func AppendFieldTTL(dst []byte, at, first int64) []byte {
	if at == 0 {
		return appendLength(dst, 0)
	}
	return appendLength(dst, int(at-first+1))
}

// End appends the version and checksum to the payload that starts at dst[from].
func End(dst []byte, from int) []byte {
	v := uint16(version)
	switch dst[from] {
	case typeHashTTL:
		v = fieldTTLVersion
	case typeStream5:
		v = stream5Version
	}
	dst = binary.LittleEndian.AppendUint16(dst, v)
	return binary.LittleEndian.AppendUint64(dst, checksum(dst[from:]))
}
