package lua

import (
	"math"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// scanNumber parses a prefix of s as strtod does. It returns the number and its length in bytes, which is 0 if there is
// none.
func scanNumber(s string) (float64, int) {
	start := 0
	for start < len(s) && isSpace(s[start]) {
		start++
	}
	digits := start
	if digits < len(s) && (s[digits] == '+' || s[digits] == '-') {
		digits++
	}
	negative := digits > start && s[start] == '-'
	if f, n := scanInfOrNaN(s[digits:]); n > 0 {
		if negative {
			f = -f
		}
		return f, digits + n
	}
	var end int
	var suffix string
	if isHex(s[digits:]) {
		end = scanDigits(s, digits+2, "pP", isHexDigit)
		if !strings.ContainsAny(s[digits:end], "pP") {
			suffix = "p0"
		}
	} else if end = scanDigits(s, digits, "eE", isDigit); end == digits {
		return 0, 0
	}
	// The only possible error is overflow, in which case f is infinite, as in C.
	f, _ := strconv.ParseFloat(s[start:end]+suffix, 64)
	return f, end
}

// isHex reports whether s starts with a hexadecimal number that has at least one digit.
func isHex(s string) bool {
	return len(s) > 2 && s[0] == '0' && s[1]|0x20 == 'x' &&
		(isHexDigit(s[2]) || s[2] == '.' && len(s) > 3 && isHexDigit(s[3]))
}

func scanInfOrNaN(s string) (float64, int) {
	for _, word := range []string{"infinity", "inf", "nan"} {
		if len(s) >= len(word) && strings.EqualFold(s[:len(word)], word) {
			if word == "nan" {
				return math.NaN(), len(word)
			}
			return math.Inf(1), len(word)
		}
	}
	return 0, 0
}

// scanDigits returns the end of a run of digits with an optional point and exponent, or start if there are no digits.
func scanDigits(s string, start int, exponent string, isDigitOf func(byte) bool) int {
	i, count := start, 0
	for point := false; i < len(s); i++ {
		if s[i] == '.' && !point {
			point = true
			continue
		}
		if !isDigitOf(s[i]) {
			break
		}
		count++
	}
	if count == 0 {
		return start
	}
	if i < len(s) && strings.IndexByte(exponent, s[i]) >= 0 {
		e := i + 1
		if e < len(s) && (s[e] == '+' || s[e] == '-') {
			e++
		}
		if e < len(s) && isDigit(s[e]) {
			for i = e; i < len(s) && isDigit(s[i]); i++ {
			}
		}
	}
	return i
}

// parseNumber converts a string to a number as Lua does: surrounding white space is allowed and a NUL byte ends the
// string.
func parseNumber(s string) (float64, bool) {
	if n := len(s); n > 0 && n < 16 && isDigit(s[0]) && isDigit(s[n-1]) { // fast path for integers
		whole := int64(0)
		for i := 0; i < n && whole >= 0; i++ {
			if whole = whole*10 + int64(s[i]-'0'); !isDigit(s[i]) {
				whole = -1
			}
		}
		if whole >= 0 {
			return float64(whole), true
		}
	}
	f, n := scanNumber(s)
	if n == 0 {
		return 0, false
	}
	for n < len(s) && isSpace(s[n]) {
		n++
	}
	return f, n == len(s) || s[n] == 0
}

// asNumber converts a number or a numeric string to a float64.
func asNumber(L *vm.Stack, v vm.Value) (float64, bool) {
	if f, ok := v.Number(); ok {
		return f, true
	}
	text, ok := v.Text()
	if !ok {
		return 0, false
	}
	if len(text) > 0 && (isDigit(text[0]) || isSpace(text[0]) || strings.IndexByte("+-.", text[0]) >= 0) {
		L.Meter.Charge(len(text) / parsedPerStep)
	}
	return parseNumber(text)
}

// parsedPerStep is the number of digits that take as long to parse as a step.
const parsedPerStep = 8

// asString converts a string or a number to a string.
func asString(v vm.Value) (string, bool) {
	if f, ok := v.Number(); ok {
		return formatNumber(f), true
	}
	return v.Text()
}

// exactDigits is the smallest integer that "%.14g" formats with an exponent.
const exactDigits = 1e14

// appendNumber appends f in Lua's format, "%.14g".
func appendNumber(dst []byte, f float64) []byte {
	if f == math.Trunc(f) && math.Abs(f) < exactDigits && (f != 0 || !math.Signbit(f)) {
		return strconv.AppendInt(dst, int64(f), 10)
	}
	return appendPrecise(dst, f, 14)
}

func formatNumber(f float64) string {
	var buf [32]byte
	return string(appendNumber(buf[:0], f))
}

// appendPrecise appends f as C's "%.*g" does.
func appendPrecise(dst []byte, f float64, digits int) []byte {
	if word := formatNonFinite(f); word != "" {
		return append(dst, word...)
	}
	return strconv.AppendFloat(dst, f, 'g', digits, 64)
}

// formatNonFinite returns C's spelling of NaN or an infinity, and "" for a finite number. The sign of NaN depends on
// the CPU, so it is fixed to the sign that 0/0 has on x86.
func formatNonFinite(f float64) string {
	switch {
	case math.IsNaN(f):
		return "-nan"
	case math.IsInf(f, 1):
		return "inf"
	case math.IsInf(f, -1):
		return "-inf"
	}
	return ""
}

// toInteger truncates f. Out-of-range values become math.MinInt64 on every CPU.
func toInteger(f float64) int64 {
	if f >= -(1<<63) && f < 1<<63 {
		return int64(f)
	}
	return math.MinInt64
}

// toUnsigned truncates f to an unsigned integer. Negative values wrap around, and values that are too large become 0.
func toUnsigned(f float64) uint64 {
	switch {
	case f >= 1<<64:
		return 0
	case f >= 1<<63:
		return uint64(f-(1<<63)) + 1<<63
	}
	return uint64(toInteger(f))
}

// floatBits returns the IEEE 754 bits of f, with one canonical NaN on every CPU.
func floatBits(f float64) uint64 {
	if math.IsNaN(f) {
		return 0xfff8 << 48
	}
	return math.Float64bits(f)
}

// fromBits returns the float with the given IEEE 754 bits, discarding the sign and payload of a NaN.
func fromBits(bits uint64) float64 {
	if f := math.Float64frombits(bits); !math.IsNaN(f) {
		return f
	}
	return math.NaN()
}

func fromBits32(bits uint32) float64 {
	if f := float64(math.Float32frombits(bits)); !math.IsNaN(f) {
		return f
	}
	return math.NaN()
}

func isDigit(c byte) bool    { return '0' <= c && c <= '9' }
func isLower(c byte) bool    { return 'a' <= c && c <= 'z' }
func isUpper(c byte) bool    { return 'A' <= c && c <= 'Z' }
func isLetter(c byte) bool   { return isLower(c) || isUpper(c) }
func isHexDigit(c byte) bool { return isDigit(c) || 'a' <= c|0x20 && c|0x20 <= 'f' }
func isSpace(c byte) bool    { return c == ' ' || '\t' <= c && c <= '\r' }
func isControl(c byte) bool  { return c < ' ' || c == 127 }
func isPunct(c byte) bool {
	return ' ' < c && c < 127 && !isDigit(c) && !isLetter(c)
}
