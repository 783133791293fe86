package hyperloglog

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
)

// A HyperLogLog is stored in the Redis format: a header followed by dense or sparse registers.
//
//	+------+----------+---------+---------------------+
//	| HYLL | encoding | 0  0  0 | cached estimate, LE |
//	+------+----------+---------+---------------------+
//
// The top bit of the estimate marks it as stale. The dense encoding packs 6-bit registers, least significant bit first.
// The sparse encoding is a sequence of runs:
//
//	00nnnnnn            n+1 zero registers
//	01nnnnnn nnnnnnnn   n+1 zero registers
//	1rrrrrnn            n+1 registers of rank r+1
const (
	magic         = "HYLL"
	dense         = 0
	sparse        = 1
	headerBytes   = 16
	staleCacheBit = 0x80 // in the last byte of the header

	registerBits = 6
	denseBytes   = headerBytes + registers*registerBits/8
	// maxSparseBytes is the default of the Redis setting hll-sparse-max-bytes.
	maxSparseBytes = 3000

	maxShortZeroRun = 64 // of the one-byte opcode; the longer one can hold all registers
	maxValueRun     = 4
	maxSparseRank   = 32
)

// isHLL reports whether value has a valid HyperLogLog header and length.
func isHLL(value []byte) bool {
	return len(value) >= headerBytes && string(value[:4]) == magic && (value[4] == sparse || value[4] == dense && len(value) == denseBytes)
}

// cachedEstimate returns the estimate in the header and reports whether it is up to date.
func cachedEstimate(value []byte) (estimate uint64, current bool) {
	return binary.LittleEndian.Uint64(value[8:]), value[headerBytes-1]&staleCacheBit == 0
}

// merge raises each register to its rank in an encoded HyperLogLog. It returns false if the encoding is corrupt.
func (s *sketch) merge(value []byte) bool {
	body := value[headerBytes:]
	if value[4] == dense {
		for i := range words {
			s.setWord(i, maxBytes(s.word(i), unpackWord(body[i*packedWordBytes:])))
		}
		return true
	}
	at := 0
	for len(body) > 0 {
		r, ok := nextRun(&body)
		if !ok || r.length > registers-at {
			return false
		}
		if r.rank > 0 {
			for i := at; i < at+r.length; i++ {
				s[i] = max(s[i], r.rank)
			}
		}
		at += r.length
	}
	return at == registers
}

// packedWordBytes is the size of a word's registers in the dense encoding.
const packedWordBytes = wordRegisters * registerBits / 8

// unpackWord decodes the first word of the dense encoding. Each step halves the groups of registers, and moves the halves apart.
func unpackWord(b []byte) uint64 {
	w := uint64(binary.LittleEndian.Uint32(b)) | uint64(binary.LittleEndian.Uint16(b[4:]))<<32
	w = w&0x0000000000ffffff | w<<8&0x00ffffff00000000
	w = w&0x00000fff00000fff | w<<4&0x0fff00000fff0000
	return w&0x003f003f003f003f | w<<2&0x3f003f003f003f00
}

// appendPackedWord undoes unpackWord.
func appendPackedWord(dst []byte, w uint64) []byte {
	w = w&0x003f003f003f003f | w&0x3f003f003f003f00>>2
	w = w&0x00000fff00000fff | w&0x0fff00000fff0000>>4
	w = w&0x0000000000ffffff | w&0x00ffffff00000000>>8
	return binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint32(dst, uint32(w)), uint16(w>>32))
}

// run is a sequence of equal registers in the sparse encoding.
type run struct {
	length int
	rank   byte
	long   bool // two-byte zero run
}

func nextRun(body *[]byte) (r run, ok bool) {
	b := *body
	switch first := b[0]; {
	case first&0x80 != 0:
		r = run{length: int(first&3) + 1, rank: first>>2&31 + 1}
	case first&0x40 == 0:
		r = run{length: int(first) + 1}
	case len(b) > 1:
		r = run{length: int(first&0x3f)<<8 + int(b[1]) + 1, long: true}
		b = b[1:]
	default:
		return r, false
	}
	*body = b[1:]
	return r, true
}

// rankAt returns register i of the dense encoding.
func rankAt(body []byte, i int) byte {
	bit := i * registerBits
	pair := uint16(body[bit/8])
	if bit/8+1 < len(body) {
		pair |= uint16(body[bit/8+1]) << 8
	}
	return byte(pair >> (bit % 8) & (1<<registerBits - 1))
}

// setRank sets register i of the dense encoding.
func setRank(body []byte, i int, rank byte) {
	bit := i * registerBits
	mask, value := uint16(1<<registerBits-1)<<(bit%8), uint16(rank)<<(bit%8)
	body[bit/8] = body[bit/8]&^byte(mask) | byte(value)
	if mask>>8 != 0 {
		body[bit/8+1] = body[bit/8+1]&^byte(mask>>8) | byte(value>>8)
	}
}

func appendHeader(dst []byte, form byte) []byte {
	dst = append(append(dst, magic...), form)
	return append(dst, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, staleCacheBit)
}

// appendTo appends the encoded sketch. It uses the sparse encoding if that is allowed, can represent all ranks, and
// fits in maxSparseBytes.
func (s *sketch) appendTo(dst []byte, allowSparse bool) []byte {
	from := len(dst)
	if allowSparse {
		if dst, ok := s.appendSparse(dst); ok {
			return dst
		}
	}
	dst = appendHeader(dst[:from], dense)
	dst = slices.Grow(dst, denseBytes-headerBytes)
	for i := range words {
		dst = appendPackedWord(dst, s.word(i))
	}
	return dst
}

func (s *sketch) appendSparse(dst []byte) (_ []byte, ok bool) {
	from := len(dst)
	dst = appendHeader(dst, sparse)
	for i := 0; i < registers; {
		rank, n := s[i], s.runLength(i)
		i += n
		switch {
		case rank > maxSparseRank:
			return dst, false
		case rank > 0:
			dst = append(dst, 0x80|(rank-1)<<2|byte(n-1))
		case n > maxShortZeroRun:
			dst = append(dst, 0x40|byte((n-1)>>8), byte(n-1))
		default:
			dst = append(dst, byte(n-1))
		}
		if len(dst)-from > maxSparseBytes {
			return dst, false
		}
	}
	return dst, true
}

// runLength returns how many registers from i on one run of the sparse encoding can hold.
func (s *sketch) runLength(i int) int {
	end, limit := i+1, min(i+maxValueRun, registers)
	if s[i] == 0 {
		limit = registers
		for end+wordRegisters <= registers && binary.LittleEndian.Uint64(s[end:]) == 0 {
			end += wordRegisters
		}
	}
	for end < limit && s[end] == s[i] {
		end++
	}
	return end - i
}

// describe lists the runs of the sparse encoding in the format of PFDEBUG DECODE.
func describe(value []byte) string {
	var words []string
	for body := value[headerBytes:]; len(body) > 0; {
		r, ok := nextRun(&body)
		switch {
		case !ok:
			return strings.Join(words, " ")
		case r.rank > 0:
			words = append(words, fmt.Sprintf("v:%d,%d", r.rank, r.length))
		case r.long:
			words = append(words, fmt.Sprintf("Z:%d", r.length))
		default:
			words = append(words, fmt.Sprintf("z:%d", r.length))
		}
	}
	return strings.Join(words, " ")
}
