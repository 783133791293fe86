package vector

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/x448/float16"
)

// Decode appends the little-endian elements of blob to dst[:0]. It fails if blob has the wrong length, or contains NaN or an infinity.
// It then returns an empty slice, which the caller may keep as its buffer.
func (s Space) Decode(dst []float64, blob []byte) ([]float64, error) {
	if size := s.Dimensions * s.Element.Size(); len(blob) != size {
		return dst[:0], fmt.Errorf("vector has %d bytes, expected %d (%d elements of type %s)", len(blob), size, s.Dimensions, s.Element)
	}
	dst = slices.Grow(dst[:0], s.Dimensions)[:s.Dimensions]
	if i := s.Element.decode(dst, blob); i < len(dst) {
		return dst[:0], notFinite(i, dst[i])
	}
	return dst, nil
}

// DecodeJSON is like Decode for a JSON array of numbers, which it rounds to the element type.
func (s Space) DecodeJSON(dst []float64, text []byte) ([]float64, error) {
	if bytes.Count(text, []byte(",")) >= MaxDimensions || bytes.Contains(text, []byte("null")) || json.Unmarshal(text, &dst) != nil {
		return dst[:0], fmt.Errorf("vector is not an array of %d numbers", s.Dimensions)
	}
	if err := s.Round(dst); err != nil {
		return dst[:0], err
	}
	return dst, nil
}

// Round rounds each number in place to the nearest value of the element type, with ties to even. It fails if v has the wrong length, or
// if a number is not finite or is too large for the type. In that case, v may be partly rounded.
func (s Space) Round(v []float64) error {
	if len(v) != s.Dimensions {
		return fmt.Errorf("vector has %d elements, expected %d", len(v), s.Dimensions)
	}
	fractionBits, minExponent, largest := s.Element.format()
	for i, x := range v {
		if !finite(x) {
			return notFinite(i, x)
		}
		if s.Element == Float64 {
			continue
		}
		// A conversion through float32 would round the 16-bit types twice.
		step := max(int(math.Float64bits(x)>>52&0x7ff)-1023, minExponent) - fractionBits
		rounded := math.RoundToEven(x*powerOfTwo(-step)) * powerOfTwo(step)
		if math.Abs(rounded) > largest {
			return fmt.Errorf("vector element %d is %g, which is out of range for %s (at most %g in magnitude)", i, x, s.Element, largest)
		}
		v[i] = rounded
	}
	return nil
}

// decode fills dst up to and including the first element that is not finite. It returns the index of that element, or len(dst).
func (e Element) decode(dst []float64, blob []byte) int {
	switch e {
	case Float32:
		for i := range dst {
			bits := binary.LittleEndian.Uint32(blob[4*i : 4*i+4 : len(blob)])
			if dst[i] = float64(math.Float32frombits(bits)); bits&0x7f800000 == 0x7f800000 {
				return i
			}
		}
	case Float64:
		for i := range dst {
			if dst[i] = math.Float64frombits(binary.LittleEndian.Uint64(blob[8*i : 8*i+8 : len(blob)])); !finite(dst[i]) {
				return i
			}
		}
	case Float16:
		for i := range dst {
			bits := binary.LittleEndian.Uint16(blob[2*i : 2*i+2 : len(blob)])
			if exponent := bits >> 10 & 0x1f; exponent != 0 && exponent != 0x1f {
				// A normal number needs only a new exponent bias, which is several times faster than the general conversion.
				dst[i] = math.Float64frombits(uint64(bits>>15)<<63 | (uint64(bits&0x7fff)<<42 + (1023-15)<<52))
			} else if dst[i] = float64(float16.Frombits(bits).Float32()); exponent == 0x1f {
				return i
			}
		}
	case BFloat16:
		for i := range dst {
			bits := uint32(binary.LittleEndian.Uint16(blob[2*i:2*i+2:len(blob)])) << 16
			if dst[i] = float64(math.Float32frombits(bits)); bits&0x7f800000 == 0x7f800000 {
				return i
			}
		}
	}
	return len(dst)
}

// format returns the number of bits after the binary point, the exponent of the smallest normal number, and the largest finite number.
func (e Element) format() (fractionBits, minExponent int, largest float64) {
	switch e {
	case Float32:
		return 23, -126, math.MaxFloat32
	case Float16:
		return 10, -14, 65504
	case BFloat16:
		return 7, -126, 0x1.fep127
	}
	return 52, -1022, math.MaxFloat64
}

// powerOfTwo requires an exponent from -1022 to 1023.
func powerOfTwo(exponent int) float64 { return math.Float64frombits(uint64(exponent+1023) << 52) }

// finite relies on the difference being NaN for NaN and the infinities.
func finite(x float64) bool { return x-x == 0 }

func notFinite(index int, x float64) error {
	return fmt.Errorf("vector element %d is %g, expected a finite number", index, x)
}
