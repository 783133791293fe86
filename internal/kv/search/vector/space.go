// Package vector provides the arithmetic for exact nearest-neighbor search.
//
// An index keeps a code of one byte per dimension for each vector. A search scans the codes to bound every distance (Query.Bounds),
// and computes the distance from the original vector (Query.Distance) only where the bounds leave the result open.
package vector

import (
	"fmt"
	"strings"
)

// MaxDimensions is the largest number of elements in a vector.
const MaxDimensions = 32768

// Space describes the vectors of one field. Its methods require 1 to MaxDimensions dimensions, and a defined Element and Metric.
type Space struct {
	Dimensions int
	Element    Element
	Metric     Metric
}

// Element is the type of the numbers in a vector.
type Element uint8

// The element types. BFloat16 is the upper half of a Float32, and the others are the binary formats of IEEE 754.
const (
	Float32 Element = iota
	Float64
	Float16
	BFloat16
)

// ParseElement returns the element type with the given name, ignoring case.
func ParseElement(name string) (Element, bool) {
	return parse(name, Float32, Float64, Float16, BFloat16)
}

// String returns the name that commands use, such as FLOAT32.
func (e Element) String() string {
	switch e {
	case Float32:
		return "FLOAT32"
	case Float64:
		return "FLOAT64"
	case Float16:
		return "FLOAT16"
	case BFloat16:
		return "BFLOAT16"
	}
	return fmt.Sprintf("Element(%d)", uint8(e))
}

// Size returns the number of bytes that one element takes in a blob.
func (e Element) Size() int {
	switch e {
	case Float64:
		return 8
	case Float32:
		return 4
	}
	return 2
}

// Metric is a measure of distance. Smaller values are nearer.
type Metric uint8

// The metrics.
const (
	L2           Metric = iota // the square of the Euclidean distance
	InnerProduct               // 1 minus the inner product
	Cosine                     // 1 minus the cosine of the angle, or 1 if either vector is zero
)

// ParseMetric returns the metric with the given name, ignoring case.
func ParseMetric(name string) (Metric, bool) {
	return parse(name, L2, InnerProduct, Cosine)
}

// String returns the name that commands use: L2, IP or COSINE.
func (m Metric) String() string {
	switch m {
	case L2:
		return "L2"
	case InnerProduct:
		return "IP"
	case Cosine:
		return "COSINE"
	}
	return fmt.Sprintf("Metric(%d)", uint8(m))
}

func parse[T fmt.Stringer](name string, values ...T) (T, bool) {
	for _, value := range values {
		// Equal lengths exclude the non-ASCII letters that fold to ASCII ones.
		if text := value.String(); len(name) == len(text) && strings.EqualFold(name, text) {
			return value, true
		}
	}
	var zero T
	return zero, false
}

// mustFit panics if a caller passes a vector that neither Decode nor Round would have accepted because of its length.
func (s Space) mustFit(v []float64) {
	if len(v) != s.Dimensions {
		panic(fmt.Sprintf("vector: %d elements in a space of %d dimensions", len(v), s.Dimensions))
	}
}
