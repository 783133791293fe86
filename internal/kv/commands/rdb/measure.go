package rdb

import "github.com/ringkv/ringkv/internal/kv/storage/store"

// LZF compresses up to 88 times, so the length of a payload says little about the memory for reading it. The functions here find that
// out without decompressing anything. For a malformed payload, they cover the part that a reader would reach.

// DecompressedBytes returns the total length of the compressed strings in a payload of DUMP.
func DecompressedBytes(payload []byte) int64 {
	if len(payload) == 0 {
		return 0
	}
	id := payload[0]
	r := reader{rest: payload[1:], isMeasuring: true}
	f, known := layouts[id]
	switch {
	case id == typeModule:
		r.number() // the ID
		r.skipModuleString()
	case !known:
	case f.kind == store.Stream:
		r.skipElements(id, f)
		r.skipStreamState(id)
	default:
		r.skipElements(id, f)
	}
	return r.expandedBytes()
}

// skipElements skips the elements or packs of a value, and returns the length of its longest string.
func (r *reader) skipElements(id byte, f layout) (longest uint64) {
	if f.kind == store.Stream {
		return r.skipStreamPacks()
	}
	if id == typeHashTTL || id == typeHashTTLListpack {
		r.take(8)
	}
	if !f.hasCount {
		return r.skipString()
	}
	for n := r.number(); n > 0 && !r.bad; n-- {
		longest = max(longest, r.skipElement(id, f))
	}
	return longest
}

func (r *reader) expandedBytes() int64 { return int64(min(r.expanded, maxDecompressedBytes)) }

// WorkingBytes estimates the memory for restoring a payload of DUMP, beyond what its length suggests.
func WorkingBytes(payload []byte) int64 {
	const passes = 2 // one to validate it, and one to store it
	return passes*DecompressedBytes(payload) + ConversionBytes(payload)
}

// conversionCopies is how often a conversion holds the decompressed data: as such, in a result that grows, and in the new payload.
const conversionCopies = 6

// ConversionBytes estimates the memory that ConvertPayload needs because the payload is compressed.
func ConversionBytes(payload []byte) int64 {
	if len(payload) == 0 || payload[0] != typeModule || leadingModuleID(payload[1:]) != cborDocumentID {
		return 0
	}
	return conversionCopies * DecompressedBytes(payload)
}

// LibraryConversionBytes estimates the memory for DecompressLibraries.
func LibraryConversionBytes(payload []byte) int64 {
	r := reader{rest: payload, isMeasuring: true}
	for r.byte() == opFunction {
		r.skipString()
	}
	return conversionCopies * r.expandedBytes()
}
