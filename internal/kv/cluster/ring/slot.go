package ring

import (
	"bytes"
	"encoding/binary"
)

// Slots is the number of slots that keys hash to, as in Redis Cluster.
const Slots = 16384

// Slot returns the slot of key, 0..Slots-1: the CRC16 of the key or, if the key has a hash tag, of the tag alone. The
// tag is the text between the first '{' and the next '}'; an empty tag is ignored. See
// https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/#hash-tags
//
// All keys of a single-partition database map to one slot, and so do all keys of a key group; see Layout.AppendStoredKey.
func Slot(key []byte) uint16 {
	if HasDatabasePrefix(key) {
		if IsGrouped(key) || IsWholePartitionKey(key) {
			return binary.BigEndian.Uint16(key[len(databasePrefix)+1:]) % Slots
		}
		return databaseSlot(int(key[len(databasePrefix)]))
	}
	return slotOfTag(Tag(key))
}

func slotOfTag(tag []byte) uint16 { return crc16(tag) % Slots }

// ClientSlot returns the slot that a Redis Cluster client computes for a stored key. In database 0 that is the slot of
// the unprefixed name, regardless of where the key is stored.
func ClientSlot(stored []byte) uint16 {
	if database, name := ParseStoredKey(stored); database == 0 {
		return Slot(name)
	}
	return Slot(stored)
}

// Partition returns the partition of a slot, given the number of partitions, which must be a power of two from 1 to
// Slots. Each partition is a range of Slots/partitions adjacent slots. Splits are not taken into account.
func Partition(slot uint16, partitions int) uint32 {
	return uint32(slot) * uint32(partitions) / Slots
}

// HasTag reports whether a key has a hash tag.
func HasTag(key []byte) bool { return len(Tag(key)) < len(key) }

// Tag returns the hash tag of a key, or the whole key if it has none.
func Tag(key []byte) []byte {
	open := bytes.IndexByte(key, '{')
	if open < 0 {
		return key
	}
	length := bytes.IndexByte(key[open+1:], '}')
	if length <= 0 {
		return key
	}
	return key[open+1 : open+1+length]
}

// crc16 is CRC-16/XMODEM: polynomial 0x1021, initial value 0, not reflected. It uses slicing-by-4, whose table lookups
// are independent of each other.
func crc16(b []byte) uint16 {
	t := &crcTables
	var crc uint16
	for ; len(b) >= 4; b = b[4:] {
		crc = t[3][byte(crc>>8)^b[0]] ^ t[2][byte(crc)^b[1]] ^ t[1][b[2]] ^ t[0][b[3]]
	}
	for _, c := range b {
		crc = crc<<8 ^ t[0][byte(crc>>8)^c]
	}
	return crc
}

// crcTables hold the CRC of each byte followed by 0 to 3 zero bytes.
var crcTables = makeCRCTables()

func makeCRCTables() (t [4][256]uint16) {
	for i := range t[0] {
		crc := uint16(i) << 8
		for range 8 {
			if crc&0x8000 != 0 {
				crc = crc<<1 ^ 0x1021
			} else {
				crc <<= 1
			}
		}
		t[0][i] = crc
	}
	for zeros := 1; zeros < len(t); zeros++ {
		for i, crc := range t[zeros-1] {
			t[zeros][i] = crc<<8 ^ t[0][crc>>8]
		}
	}
	return t
}
