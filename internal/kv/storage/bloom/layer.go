package bloom

import (
	"encoding/binary"
	"math/bits"

	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

const (
	// MaxBlockBytes is the largest size of a block with its number. Two such blocks fill a leaf of a tree.
	MaxBlockBytes = 1020
	numberBytes   = 4
	// minSegmentBits keeps the rate of a tiny layer from depending on the luck of its few items.
	minSegmentBits = 64
)

// Layer describes one layer of a filter.
type Layer struct {
	// Total is the size of the filter up to and including this layer.
	Total Size

	capacity, blocks, hashes, segmentBits int64
}

// Size measures a series of layers. Blocks and Bytes include the blocks that are not stored yet.
type Size struct{ Layers, Capacity, Blocks, Bytes int64 }

// advance turns l into the layer that follows it. The package comment explains the sizes.
func (l *Layer) advance(capacity, hashes int64) {
	spareBits := hashes/2 + 1
	mostPerBlock := (8*(MaxBlockBytes-numberBytes)/hashes - spareBits) * 2 / 3
	l.capacity, l.hashes, l.blocks = capacity, hashes, divideUp(capacity, mostPerBlock)
	l.segmentBits = max(divideUp(3*capacity, 2*l.blocks)+spareBits, minSegmentBits)

	l.Total.Layers++
	l.Total.Capacity += capacity
	l.Total.Blocks += l.blocks
	l.Total.Bytes += l.blocks * int64(l.BlockBytes())
}

func divideUp(a, b int64) int64 { return (a + b - 1) / b }

// BlockBytes returns the size of each block with its number.
func (l *Layer) BlockBytes() int { return numberBytes + int(divideUp(l.hashes*l.segmentBits, 8)) }

// BlockOf returns the number of the block that an item belongs to.
func (l *Layer) BlockOf(h Hash) uint32 {
	return uint32(l.Total.Blocks - l.blocks + scale(h.block, l.blocks))
}

// NewBlock returns the block of an item, with no other items in it. It uses buf, which must be zeroed.
func (l *Layer) NewBlock(buf *[MaxBlockBytes]byte, h Hash) []byte {
	block := buf[:l.BlockBytes()]
	binary.BigEndian.PutUint32(block, l.BlockOf(h))
	l.Set(block, h)
	return block
}

// Has reports whether all bits of an item are set in its block.
func (l *Layer) Has(block []byte, h Hash) bool {
	const group = 4 // bits that are read without a branch, so that their cache misses overlap
	all := byte(1)
	for segment := range l.hashes {
		bit := l.bitOf(h, segment)
		if all &= block[bit/8] >> (bit % 8); segment%group == group-1 && all == 0 {
			break
		}
	}
	return all != 0
}

// Set sets the bits of an item in its block.
func (l *Layer) Set(block []byte, h Hash) {
	for segment := range l.hashes {
		bit := l.bitOf(h, segment)
		block[bit/8] |= 1 << (bit % 8)
	}
}

// bitOf returns the position in a block of an item's bit. Double hashing would allow too few patterns in such short segments.
func (l *Layer) bitOf(h Hash, segment int64) uint64 {
	x := h.bits + uint64(segment)*wyhash.K0
	return uint64(8*numberBytes + segment*l.segmentBits + scale(wyhash.Mix(x, x^wyhash.K1), l.segmentBits))
}

// scale maps a hash to the range from 0 to n-1.
func scale(hash uint64, n int64) int64 {
	high, _ := bits.Mul64(hash, uint64(n))
	return int64(high)
}
