package tree

import (
	"encoding/binary"
	"math"
)

// ScoreBytes is the size of the score at the start of a sorted set's element.
const ScoreBytes = 8

// AppendScore appends a score in an encoding whose byte order matches numeric order.
func AppendScore(dst []byte, score float64) []byte {
	bits := math.Float64bits(score + 0) // normalizes -0 to 0
	if bits>>63 != 0 {
		bits = ^bits
	} else {
		bits |= 1 << 63
	}
	return binary.BigEndian.AppendUint64(dst, bits)
}

// Score decodes the score at the start of an element.
func Score(element []byte) float64 {
	bits := binary.BigEndian.Uint64(element)
	if bits>>63 != 0 {
		return math.Float64frombits(bits &^ (1 << 63))
	}
	return math.Float64frombits(^bits)
}
