package store

import "encoding/binary"

// A record holds one key and its value in an arena chunk. It starts at a multiple of 8:
//
//	 0        4        8                16                24
//	+--------+--------+----------------+----------------+-----+-------+
//	|E keyLen| valLen |    version     |  expireAt (E)  | key | value | pad to 8
//	+--------+--------+----------------+----------------+-----+-------+
//
// Numbers are little endian. E, the top bit of keyLen, is set if expireAt is present; see needsExpiryField. keyLen and version also hold
// the kind; see kind.go. A value that is longer than largeRecord comes before the key, so that RENAME need not move it.
const (
	recordHeader = 16
	expireBytes  = 8
	expireFlag   = 1 << 31

	// maxValueBytes is the largest length that the header can encode.
	maxValueBytes = 1<<32 - 1
)

// recordSize returns the size of a record, including padding.
func recordSize(keyLen, valueLen int, hasExpiryField bool) int {
	n := recordHeader + keyLen + valueLen
	if hasExpiryField {
		n += expireBytes
	}
	return (n + 7) &^ 7
}

// needsExpiryField reports whether a record has expireAt. With a long value it always does, so that EXPIRE and PERSIST need not move that.
func needsExpiryField(valueLen int, expireAt int64) bool {
	return expireAt != 0 || valueLen > largeRecord
}

// record is an encoded record, followed by the rest of its chunk.
type record []byte

func (r record) hasExpiryField() bool { return r[3]&0x80 != 0 }

func (r record) expires() bool { return r.expireAt() != 0 }

func (r record) keyLen() int {
	return int(binary.LittleEndian.Uint32(r) & maxKeyBytes)
}

func (r record) valueLen() int { return int(binary.LittleEndian.Uint32(r[4:])) }

func (r record) hasKeyLast() bool { return r.valueLen() > largeRecord }

func (r record) headerLen() int {
	if r.hasExpiryField() {
		return recordHeader + expireBytes
	}
	return recordHeader
}

func (r record) keyStart() int {
	if r.hasKeyLast() {
		return recordHeader + expireBytes + r.valueLen()
	}
	return r.headerLen()
}

func (r record) valueStart() int {
	if r.hasKeyLast() {
		return recordHeader + expireBytes
	}
	return r.headerLen() + r.keyLen()
}

// keepsLayout reports whether the key and the value of r start at the same offsets with a value of another length.
func (r record) keepsLayout(valueLen int) bool {
	return valueLen == r.valueLen() || max(valueLen, r.valueLen()) <= largeRecord
}

func (r record) size() int { return recordSize(r.keyLen(), r.valueLen(), r.hasExpiryField()) }

func (r record) key() []byte {
	from := r.keyStart()
	to := from + r.keyLen()
	return r[from:to:to]
}

func (r record) expireAt() int64 {
	if !r.hasExpiryField() {
		return 0
	}
	return int64(binary.LittleEndian.Uint64(r[recordHeader:]))
}

func (r record) kind() Kind { return r.storedKind() &^ coldKind }

func (r record) item() Item { return r.itemIn(nil) }

// itemIn is like item, but decodes a compressed value into buf if it fits, instead of allocating.
func (r record) itemIn(buf []byte) Item {
	from := r.valueStart()
	to := from + r.valueLen()
	it := Item{
		Kind:     r.storedKind(),
		Value:    r[from:to:to],
		ExpireAt: r.expireAt(),
		Version:  r.version(),
	}
	switch {
	case it.Kind < SortedSet:
	case it.Kind == SortedSet:
		it.Value = withLongScores(buf, it.Value)
	case it.Kind&coldKind != 0:
		it.Kind, it.Value, it.coldLength = r.kind(), nil, r.ref().Length
	}
	return it
}

func (r record) version() uint64 { return binary.LittleEndian.Uint64(r[8:]) & versionMask }

// setLengthAndVersion updates the record of a long string.
func (r record) setLengthAndVersion(key []byte, valueLen int, version uint64) {
	binary.LittleEndian.PutUint32(r[4:], uint32(valueLen))
	binary.LittleEndian.PutUint64(r[8:], version)
	copy(r[r.keyStart():], key)
}

// put writes a whole record. The value may alias any record, including r. If it is in its place already, it is not copied.
func (r record) put(key, value []byte, kind Kind, expireAt int64, version uint64) {
	keyLen, kindBits := kind.bits()
	keyLen |= uint32(len(key))
	if needsExpiryField(len(value), expireAt) {
		keyLen |= expireFlag
		binary.LittleEndian.PutUint64(r[recordHeader:], uint64(expireAt))
	}
	binary.LittleEndian.PutUint32(r, keyLen)
	binary.LittleEndian.PutUint32(r[4:], uint32(len(value)))
	binary.LittleEndian.PutUint64(r[8:], version|kindBits)
	copy(r[r.keyStart():], key)
	copy(r[r.valueStart():], value)
}
