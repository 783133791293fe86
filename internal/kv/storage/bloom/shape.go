package bloom

import (
	"math"
	"math/bits"
)

// The limits of a filter.
const (
	// MaxBytes limits the size of all blocks, so that the DUMP payload of any filter is a valid argument.
	MaxBytes = 64<<20 - 1<<10
	// MaxLayers limits the work for one item.
	MaxLayers    = 127
	MaxExpansion = 1 << 15
	// MinRate is well above the rate at which the hashes of two items are equal.
	MinRate = 1e-15
)

// The range of Shape.Precision. With less, the items that are not counted would exceed their margin.
const minPrecision, maxPrecision = 4, 50

// Shape holds the parameters of a filter, from which all its layers follow.
type Shape struct {
	// Capacity is the number of items in the first layer.
	Capacity int64
	// Expansion is the ratio between the capacities of consecutive layers, or 0 for a filter that does not scale.
	Expansion int64
	// Precision limits the rate of false positives to 2^-Precision.
	Precision int
}

// PrecisionFor returns the precision for a rate of false positives from MinRate to 1. It reads only the exponent, which is exact.
func PrecisionFor(rate float64) int {
	_, exponent := math.Frexp(rate)
	return max(1-exponent, minPrecision)
}

// IsValid reports whether the parameters and the size of the first layer are within the limits. The other methods require that.
func (s Shape) IsValid() bool {
	return s.Capacity > 0 && s.Capacity <= 8*MaxBytes && s.Expansion >= 0 && s.Expansion <= MaxExpansion &&
		s.Precision >= minPrecision && s.Precision <= maxPrecision && s.First().Total.Bytes <= MaxBytes
}

// First returns the first layer.
func (s Shape) First() (l Layer) {
	l.advance(s.Capacity, s.hashes(0))
	return l
}

// Next replaces l with the layer that follows it. It returns false and leaves l unchanged if the filter cannot have that layer.
func (s Shape) Next(l *Layer) bool {
	if s.Expansion == 0 || l.Total.Layers == MaxLayers {
		return false
	}
	before := *l
	if l.advance(l.capacity*s.Expansion, s.hashes(l.Total.Layers)); l.Total.Bytes > MaxBytes {
		*l = before
		return false
	}
	return true
}

// Last returns the last layer of a filter with that many items, or with as many as it can hold.
func (s Shape) Last(items int64) Layer {
	l := s.First()
	for l.Total.Capacity < items {
		if !s.Next(&l) {
			break
		}
	}
	return l
}

// hashes returns the number of bits that an item sets in the layer with that index.
func (s Shape) hashes(layer int64) int64 {
	if s.Expansion == 0 {
		return int64(s.Precision)
	}
	return int64(s.Precision + 2*bits.Len64(uint64(layer+1)) - 1)
}
