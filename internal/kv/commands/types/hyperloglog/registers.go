package hyperloglog

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// The low bits of an element's hash select a register. The element's rank is the number of trailing zeros in the
// remaining bits, plus one. Each register keeps the highest rank seen, which grows with the number of distinct
// elements.

const (
	indexBits = 14
	registers = 1 << indexBits
	rankBits  = 64 - indexBits // ranks range from 1 to rankBits+1
)

// sketch holds the decoded registers of a HyperLogLog.
type sketch [registers]byte

// rankOf returns an element's register index and rank.
func rankOf(element []byte) (register int, rank byte) {
	h := murmur(element)
	return int(h % registers), byte(bits.TrailingZeros64(h>>indexBits|1<<rankBits)) + 1
}

// A word is eight registers, which one instruction can handle at once.
const (
	wordRegisters = 8
	words         = registers / wordRegisters
)

func (s *sketch) word(i int) uint64 { return binary.LittleEndian.Uint64(s[i*wordRegisters:]) }

func (s *sketch) setWord(i int, w uint64) { binary.LittleEndian.PutUint64(s[i*wordRegisters:], w) }

// maxBytes returns the larger of each pair of bytes, which must be below 128.
func maxBytes(a, b uint64) uint64 {
	const topBits = 0x8080808080808080
	notLess := ((a | topBits) - b) & topBits
	mask := notLess - notLess>>7
	return a&mask | b&^mask
}

// histogram returns the number of registers of each rank.
func (s *sketch) histogram() (histogram [rankBits + 2]int) {
	// Neighbors often have the same rank. With a single counter for them, each increment would wait for the one before.
	var counts [4][256]uint16
	for i := range words {
		w := s.word(i)
		if w == 0 {
			histogram[0] += wordRegisters
			continue
		}
		for range 2 {
			counts[0][byte(w)]++
			counts[1][byte(w>>8)]++
			counts[2][byte(w>>16)]++
			counts[3][byte(w>>24)]++
			w >>= 32
		}
	}
	for i := range counts {
		for rank, n := range counts[i][:1<<registerBits] {
			histogram[min(rank, rankBits+1)] += int(n)
		}
	}
	return histogram
}

// estimate returns the approximate number of distinct elements. It uses Otmar Ertl's estimator, which needs no bias
// correction for small or large cardinalities (arXiv:1702.01284, algorithm 6).
func (s *sketch) estimate() uint64 {
	histogram := s.histogram()
	const m = float64(registers)
	z := m * tau((m-float64(histogram[rankBits+1]))/m)
	for rank := rankBits; rank >= 1; rank-- {
		z = (z + float64(histogram[rank])) / 2
	}
	z += m * sigma(float64(histogram[0])/m)
	return uint64(math.Round(m / (2 * math.Ln2) * m / z))
}

// sigma is x + x^2 + 2x^4 + 4x^8 + ...
func sigma(x float64) float64 {
	if x == 1 {
		return math.Inf(1)
	}
	sum, weight := x, 1.0
	for before := math.NaN(); sum != before; weight *= 2 {
		x *= x
		before = sum
		sum += x * weight
	}
	return sum
}

// tau is (1 - x - (1-x^1/2)^2/2 - (1-x^1/4)^2/4 - ...) / 3.
func tau(x float64) float64 {
	if x == 0 || x == 1 {
		return 0
	}
	sum, weight := 1-x, 1.0
	for before := math.NaN(); sum != before; {
		x = math.Sqrt(x)
		before = sum
		weight /= 2
		sum -= (1 - x) * (1 - x) * weight
	}
	return sum / 3
}

// murmur is Austin Appleby's MurmurHash64A. It uses the same seed as Redis, so that values are interchangeable.
func murmur(b []byte) uint64 {
	const (
		seed  = 0xadc83b19
		m     = 0xc6a4a7935bd1e995
		shift = 47
	)
	h := seed ^ uint64(len(b))*m
	for ; len(b) >= 8; b = b[8:] {
		k := binary.LittleEndian.Uint64(b) * m
		k = (k ^ k>>shift) * m
		h = (h ^ k) * m
	}
	if len(b) > 0 {
		var tail [8]byte
		copy(tail[:], b)
		h = (h ^ binary.LittleEndian.Uint64(tail[:])) * m
	}
	h = (h ^ h>>shift) * m
	return h ^ h>>shift
}
