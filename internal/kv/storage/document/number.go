package document

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"strconv"
)

// Number is an int64 or a finite float64. Text is an int64 if it fits, and has neither a fraction nor an exponent.
type Number struct {
	IsFloat bool
	Int     int64
	Float   float64 // also set for an integer, to the nearest value
}

var (
	// ErrNotFinite is the error for a result that overflows a float64.
	ErrNotFinite = errors.New("result is not a number: it is out of range for a 64-bit float")
	// ErrOverflow is the error for a result of two integers that overflows an int64. It starts with the text that Redis has.
	ErrOverflow = errors.New("numeric overflow: the result does not fit in a 64-bit integer. To get a float, pass one, such as 2.0")
)

func integer(n int64) Number { return Number{Int: n, Float: float64(n)} }

func float(f float64) (Number, error) {
	if math.IsInf(f, 0) {
		return Number{}, ErrNotFinite
	}
	return Number{IsFloat: true, Float: f}, nil
}

func parseInteger(token []byte) (n int64, ok bool) {
	for _, c := range token[1:] {
		if !isDigit(c) {
			return 0, false // ParseInt would allocate an error
		}
	}
	n, err := strconv.ParseInt(string(token), 10, 64)
	return n, err == nil
}

func parseNumber(token []byte) Number {
	if n, ok := parseInteger(token); ok {
		return integer(n)
	}
	f, _ := strconv.ParseFloat(string(token), 64) // Parse has checked it
	return Number{IsFloat: true, Float: f}
}

// Add returns the sum, which is an integer if both numbers are. The error is ErrOverflow or ErrNotFinite.
func (a Number) Add(b Number) (Number, error) {
	if a.IsFloat || b.IsFloat {
		return float(a.Float + b.Float)
	}
	sum := a.Int + b.Int
	if (sum > a.Int) != (b.Int > 0) {
		return Number{}, ErrOverflow
	}
	return integer(sum), nil
}

// Multiply is like Add for the product.
func (a Number) Multiply(b Number) (Number, error) {
	if a.IsFloat || b.IsFloat {
		return float(a.Float * b.Float)
	}
	product := a.Int * b.Int
	if (a.Int != 0 && product/a.Int != b.Int) || (a.Int == -1 && b.Int == math.MinInt64) {
		return Number{}, ErrOverflow
	}
	return integer(product), nil
}

// AsFloat returns the nearest float.
func (a Number) AsFloat() Number { return Number{IsFloat: true, Float: a.Float} }

// normalized turns a float that is a whole number into an integer, if it fits.
func (a Number) normalized() Number {
	if a.IsFloat && a.Float == math.Trunc(a.Float) && a.Float >= math.MinInt64 && a.Float < -math.MinInt64 {
		return integer(int64(a.Float))
	}
	return a
}

// compare is exact for integers that a float64 cannot represent.
func (a Number) compare(b Number) int {
	a, b = a.normalized(), b.normalized()
	switch order := cmp.Compare(a.Float, b.Float); {
	case order != 0 || a.IsFloat == b.IsFloat:
		return cmp.Or(order, cmp.Compare(a.Int, b.Int))
	case a.IsFloat: // 2⁶³, to which the largest integers round
		return 1
	}
	return -1
}

// AppendTo appends the shortest text that parses as the same number. A float stays one: 7 is written as 7.0, and 10¹⁶ as 1e16.
func (a Number) AppendTo(dst []byte) []byte {
	if !a.IsFloat {
		return strconv.AppendInt(dst, a.Int, 10)
	}
	from := len(dst)
	if size := math.Abs(a.Float); size == 0 || size >= 1e-5 && size < 1e16 {
		if dst = strconv.AppendFloat(dst, a.Float, 'f', -1, 64); bytes.IndexByte(dst[from:], '.') < 0 {
			dst = append(dst, ".0"...)
		}
		return dst
	}
	dst = strconv.AppendFloat(dst, a.Float, 'e', -1, 64)
	sign := bytes.LastIndexByte(dst, 'e') + 1
	exponent, _ := strconv.Atoi(string(dst[sign:]))
	return strconv.AppendInt(dst[:sign], int64(exponent), 10)
}
