package document

import (
	"encoding/binary"
	"math/bits"
)

// Most of a typical document is in strings, so they are scanned a word of eight bytes at a time. A test marks bytes by setting their high
// bit. Only the first mark of a word is reliable, because a subtraction borrows from the next byte.
const (
	wordBytes = 8
	lowBits   = 0x0101010101010101
	highBits  = 0x8080808080808080
)

func wordAt(b []byte, i int) uint64 {
	return binary.LittleEndian.Uint64(b[i : i+wordBytes : i+wordBytes])
}

func firstMark(marks uint64) int { return bits.TrailingZeros64(marks) / 8 }

// markSpecial marks quotes, backslashes and control characters.
func markSpecial(w uint64) uint64 {
	return ((w ^ '"'*lowBits - lowBits) | (w ^ '\\'*lowBits - lowBits) | (w - ' '*lowBits)) &^ w & highBits
}

// markSpecialOrHigh also marks the bytes beyond ASCII. With bit 1 flipped, the quote directly follows the control characters, so one
// subtraction finds both. Every byte beyond ASCII keeps its high bit in at least one of the two differences.
func markSpecialOrHigh(w uint64) uint64 {
	return ((w ^ 2*lowBits - (' '+1)*lowBits) | (w ^ '\\'*lowBits - lowBits)) & highBits
}

// skipPlain returns the offset of the first quote, backslash or control character from b[i] on, or len(b).
func skipPlain(b []byte, i int) int {
	for ; i+wordBytes <= len(b); i += wordBytes {
		if marks := markSpecial(wordAt(b, i)); marks != 0 {
			return i + firstMark(marks)
		}
	}
	for i < len(b) && b[i] >= ' ' && b[i] != '"' && b[i] != '\\' {
		i++
	}
	return i
}

// asciiStringEnd returns the offset after the string that starts at b[i], if it has only printable ASCII without escapes. It returns 0 for
// other strings, and for some near the end of b.
func asciiStringEnd(b []byte, i int) int {
	for i++; i+wordBytes <= len(b); i += wordBytes {
		if marks := markSpecialOrHigh(wordAt(b, i)); marks != 0 {
			if i += firstMark(marks); b[i] == '"' {
				return i + 1
			}
			break
		}
	}
	return 0
}

// stringEnd returns the offset after the compact string that starts at b[i].
func stringEnd(b []byte, i int) int {
	for i++; ; {
		if i+wordBytes <= len(b) {
			marks := markSpecial(wordAt(b, i))
			if i += firstMark(marks); marks == 0 {
				continue
			}
		}
		switch b[i] {
		case '"':
			return i + 1
		case '\\':
			i++
		}
		i++
	}
}
