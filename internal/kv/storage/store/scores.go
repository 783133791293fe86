package store

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// Most sorted sets have integer scores. The record of a small sorted set stores those as varints, which saves up to a
// fifth of its size. shortScores then replaces the number of trees in the flags.
//
// The compression is internal: set applies it and record.item reverses it. Snapshots, hashes and accessors see eight
// bytes for every score.
const shortScores = 3

// appendShort appends the value of a sorted set's record, with varint scores if all scores are integers.
func appendShort(dst, value []byte) []byte {
	from := len(dst)
	if value[0]&(treesMask|expiryPresentFlag) != 0 {
		return append(dst, value...)
	}
	dst = append(dst, value[0]|shortScores)
	var buf [binary.MaxVarintLen64]byte
	for offset, elements := 0, tree.Elements(value[1:]); offset < len(elements); {
		var element []byte
		element, offset = elements.At(offset)
		n, ok := integerScore(element)
		if !ok {
			return append(dst[:from], value...)
		}
		size := binary.PutVarint(buf[:], n)
		member := element[tree.ScoreBytes:]
		dst = binary.AppendUvarint(dst, uint64(size+len(member)))
		dst = append(append(dst, buf[:size]...), member...)
	}
	return dst
}

// integerScore returns an element's score as an integer, if the conversion is lossless.
func integerScore(element []byte) (n int64, ok bool) {
	const exact = 1 << 53
	score := tree.Score(element)
	if !(math.Abs(score) < exact) { // also rejects NaN
		return 0, false
	}
	n = int64(score)
	return n, float64(n) == score && (n != 0 || !math.Signbit(score))
}

// withLongScores reverses appendShort. If the value was compressed, it is expanded into buf if it fits.
func withLongScores(buf, value []byte) []byte {
	if value[0]&treesMask != shortScores {
		return value
	}
	elements := tree.Elements(value[1:])
	dst := append(slices.Grow(buf[:0], len(value)+elements.Len()*tree.ScoreBytes), value[0]&^treesMask)
	for offset := 0; offset < len(elements); {
		var element []byte
		element, offset = elements.At(offset)
		n, size := binary.Varint(element)
		member := element[size:]
		dst = binary.AppendUvarint(dst, uint64(tree.ScoreBytes+len(member)))
		dst = append(tree.AppendScore(dst, float64(n)), member...)
	}
	return dst
}
