package command

import (
	"bytes"
	"math/big"
)

// LongDouble is the floating-point type that Redis uses for increments: the x86 80-bit format with a 64-bit mantissa.
// It is implemented with integer arithmetic, so results match Redis exactly on every CPU.
type LongDouble struct {
	f        big.Float // zero value: 0
	infinite bool
}

const (
	longDoubleBits   = 64
	maxExponent      = 16384  // of a finite number, as 0.1mmm x 2^e
	minExponent      = -16445 // of the smallest number that is not rounded to 0
	maxFloatArgument = 5 * 1024
	// Decimal exponents beyond this are certainly out of range. The check keeps inputs such as 1e999999999 cheap to
	// reject.
	maxDecimalExponent = 5000
)

// ParseLongDouble parses a number as strtold does. Like Redis, it rejects whitespace, NaN and out-of-range values.
func ParseLongDouble(b []byte) (LongDouble, bool) {
	var d LongDouble
	if len(b) == 0 || len(b) >= maxFloatArgument {
		return d, false
	}
	digits := b
	if b[0] == '+' || b[0] == '-' {
		digits = b[1:]
	}
	if Is(digits, "INF") && len(digits) == 3 || Is(digits, "INFINITY") && len(digits) == 8 {
		d.infinite = true
		d.f.SetInf(b[0] == '-')
		return d, true
	}
	base := 10
	if len(digits) > 2 && digits[0] == '0' && (digits[1] == 'x' || digits[1] == 'X') {
		base = 16
	}
	if !hasValidChars(digits, base) {
		return d, false
	}
	text := string(b)
	if base == 16 {
		text = string(b[:len(b)-len(digits)]) + string(digits[2:])
	} else {
		switch magnitude(digits) {
		case 0:
			return d, wellFormed(text)
		case 1:
			return d, false
		}
	}
	d.f.SetPrec(longDoubleBits).SetMode(big.ToNearestEven)
	if _, _, err := d.f.Parse(text, base); err != nil || d.f.IsInf() {
		return LongDouble{}, false
	}
	if e := d.f.MantExp(nil); d.f.Sign() != 0 && (e > maxExponent || e < minExponent) {
		return LongDouble{}, false
	}
	return d, true
}

// hasValidChars rejects characters that big.Float.Parse accepts but strtold does not.
func hasValidChars(digits []byte, base int) bool {
	allowed := "0123456789.eE+-"
	if base == 16 {
		digits, allowed = digits[2:], "0123456789abcdefABCDEF.pP+-"
	}
	for _, c := range digits {
		if bytes.IndexByte([]byte(allowed), c) < 0 {
			return false
		}
	}
	return len(digits) > 0 && digits[0] != '+' && digits[0] != '-'
}

// wellFormed reports whether text, whose mantissa digits are all zero, is a valid number.
func wellFormed(text string) bool {
	mantissa := text
	for i := 0; i < len(text); i++ {
		if text[i] == 'e' || text[i] == 'E' {
			mantissa = text[:i] + "e0"
			exponent := text[i+1:]
			if len(exponent) > 0 && (exponent[0] == '+' || exponent[0] == '-') {
				exponent = exponent[1:]
			}
			if len(exponent) == 0 {
				return false
			}
			for _, c := range exponent {
				if c < '0' || c > '9' {
					return false
				}
			}
			break
		}
	}
	_, _, err := new(big.Float).Parse(mantissa, 10)
	return err == nil
}

// magnitude classifies an unsigned decimal number. It returns 0 if all its digits are zero, 1 if it is certainly too
// large or too small, and 2 otherwise.
func magnitude(digits []byte) int {
	mantissa, exponent := digits, 0
	if i := bytes.IndexAny(digits, "eE"); i >= 0 {
		mantissa = digits[:i]
		negative := false
		for _, c := range digits[i+1:] {
			switch {
			case c == '-':
				negative = true
			case '0' <= c && c <= '9' && exponent < 1_000_000:
				exponent = exponent*10 + int(c-'0')
			}
		}
		if negative {
			exponent = -exponent
		}
	}
	// position is the decimal exponent of the first digit that is not zero.
	whole := bytes.IndexByte(mantissa, '.')
	if whole < 0 {
		whole = len(mantissa)
	}
	for i, c := range mantissa {
		if c < '1' || c > '9' {
			continue
		}
		position := whole - i + exponent
		if position > maxDecimalExponent || position < -maxDecimalExponent {
			return 1
		}
		return 2
	}
	return 0
}

// Plus returns d+e, or false if the sum is infinite or NaN.
func (d LongDouble) Plus(e LongDouble) (LongDouble, bool) {
	if d.infinite || e.infinite {
		return LongDouble{}, false
	}
	var sum LongDouble
	sum.f.SetPrec(longDoubleBits).SetMode(big.ToNearestEven)
	sum.f.Add(&d.f, &e.f)
	return sum, sum.f.Sign() == 0 || sum.f.MantExp(nil) <= maxExponent
}

// Sign returns -1, 0 or 1 according to the sign of d. It returns 0 if d is infinite.
func (d LongDouble) Sign() int {
	if d.infinite {
		return 0
	}
	return d.f.Sign()
}

// IsInf reports whether d is infinite.
func (d LongDouble) IsInf() bool { return d.infinite }

// Compare returns -1, 0 or 1 if d is less than, equal to or greater than e.
func (d LongDouble) Compare(e LongDouble) int { return d.f.Cmp(&e.f) }

// Negated returns -d.
func (d LongDouble) Negated() (n LongDouble) {
	n.f.Neg(&d.f)
	n.infinite = d.infinite
	return n
}

// MaxLongDouble returns the largest finite LongDouble.
func MaxLongDouble() (d LongDouble) {
	d.f.SetMantExp(new(big.Float).SetUint64(1<<longDoubleBits-1), maxExponent-longDoubleBits)
	return d
}

// Text formats d with at most 17 fractional digits and no exponent.
func (d LongDouble) Text() []byte {
	b := d.f.Append(nil, 'f', 17)
	b = bytes.TrimRight(b, "0")
	b = bytes.TrimSuffix(b, []byte("."))
	if string(b) == "-0" {
		b = b[1:]
	}
	return b
}
