package command

import (
	"bytes"
	"math"
	"strconv"
)

// ParseFloat parses a number as strtod does. It accepts decimal, hexadecimal and infinite values, but not "nan". A
// value outside the float64 range becomes infinite or zero, and fits is false.
func ParseFloat(b []byte) (f float64, fits, ok bool) {
	digits := bytes.TrimLeft(b, "+-")
	isHex := len(digits) > 1 && digits[0] == '0' && digits[1]|0x20 == 'x'
	if len(b)-len(digits) > 1 || bytes.IndexByte(b, '_') >= 0 {
		return 0, false, false
	}
	text := string(b)
	if isHex && !bytes.ContainsAny(digits, "pP") {
		text += "p0"
	}
	f, err := strconv.ParseFloat(text, 64)
	if err != nil && !math.IsInf(f, 0) || math.IsNaN(f) {
		return 0, false, false
	}
	return f, err == nil && (f != 0 || isZero(digits, isHex)), true
}

// isZero reports whether a number that parsed as zero was written as zero, as opposed to underflowing.
func isZero(digits []byte, isHex bool) bool {
	exponent := "eE"
	if isHex {
		exponent = "pP"
	}
	if i := bytes.IndexAny(digits, exponent); i >= 0 {
		digits = digits[:i]
	}
	return !bytes.ContainsAny(digits, "123456789abcdfABCDF")
}

// exactInteger is the largest magnitude at which integral values are formatted as integers.
const exactInteger = 1 << 62

// AppendDouble appends f as Redis 7.2 formats it: the shortest representation that round-trips, with an exponent if
// that avoids a long run of zeros.
func AppendDouble(dst []byte, f float64) []byte {
	switch {
	case math.IsInf(f, 1):
		return append(dst, "inf"...)
	case math.IsInf(f, -1):
		return append(dst, "-inf"...)
	case math.IsNaN(f):
		return append(dst, "nan"...)
	case f == 0 && math.Signbit(f):
		return append(dst, "-0"...)
	case math.Abs(f) <= exactInteger && f == math.Trunc(f):
		return strconv.AppendInt(dst, int64(f), 10)
	}
	var buf [32]byte
	text := strconv.AppendFloat(buf[:0], f, 'e', -1, 64) // -d.ddde-xx
	if text[0] == '-' {
		dst, text = append(dst, '-'), text[1:]
	}
	e := bytes.IndexByte(text, 'e')
	exponent, _ := strconv.Atoi(string(text[e+1:]))
	digits := text[:1]
	if e > 1 {
		digits = append(digits, text[2:e]...) // overwrites the decimal point
	}
	return appendDigits(dst, digits, exponent)
}

// appendDigits appends the number whose first digit has the place value 10^exponent.
func appendDigits(dst, digits []byte, exponent int) []byte {
	n := len(digits)
	last := exponent - n + 1 // the exponent of the last digit
	switch {
	case last >= 0 && exponent < n+7:
		dst = append(dst, digits...)
		return append(dst, "0000000"[:last]...)
	case last >= 0 || last <= -7 && max(exponent, -exponent) >= 4:
		dst = append(dst, digits[0])
		if n > 1 {
			dst = append(append(dst, '.'), digits[1:]...)
		}
		dst = append(dst, 'e')
		if exponent >= 0 {
			dst = append(dst, '+')
		}
		return strconv.AppendInt(dst, int64(exponent), 10)
	case exponent < 0:
		dst = append(dst, "0."...)
		for range -exponent - 1 {
			dst = append(dst, '0')
		}
		return append(dst, digits...)
	}
	dst = append(append(dst, digits[:exponent+1]...), '.')
	return append(dst, digits[exponent+1:]...)
}
