package lua

import (
	"math"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// formatSpec holds the flags, width and precision of a string.format directive.
type formatSpec struct {
	left, plus, blank, alternate, zero bool
	width, precision                   int // precision is -1 if absent
}

func (m *Machine) stringFormat(L *vm.Stack) int {
	format := argString(L, 1)
	var out []byte
	argument, buffers := 1, m.meter.buffers
	for {
		i := strings.IndexByte(format, '%')
		if i < 0 {
			break
		}
		out = append(out, format[:i]...)
		format = format[i+1:]
		if strings.HasPrefix(format, "%") {
			out, format = append(out, '%'), format[1:]
			continue
		}
		argument++
		if argument > L.Top() {
			argumentError(L, argument, "no value")
		}
		before := len(out)
		var l formatSpec
		if l, format = parseFormatSpec(L, format); format == "" {
			fail(L, "invalid option '%%' to 'format'")
		}
		if format[0] == 'q' {
			text, _ := L.Get(argument).Text()
			m.expectOutput(L, 2*len(text)+2*strings.Count(text, "\x00"))
		}
		out = l.append(L, out, format[0], argument)
		format = format[1:]
		m.chargeOutput(L, len(out)-before)
	}
	m.meter.buffers = buffers
	m.pushBytes(L, append(out, format...))
	return 1
}

func parseFormatSpec(L *vm.Stack, format string) (formatSpec, string) {
	l := formatSpec{precision: -1}
	i := 0
	for ; i < len(format); i++ {
		switch format[i] {
		case '-':
			l.left = true
		case '+':
			l.plus = true
		case ' ':
			l.blank = true
		case '#':
			l.alternate = true
		case '0':
			l.zero = true
		default:
			goto sizes
		}
	}
sizes:
	if i > 5 {
		fail(L, "invalid format (repeated flags)")
	}
	digits := func() int {
		n := 0
		for end := i + 2; i < end && i < len(format) && isDigit(format[i]); i++ {
			n = n*10 + int(format[i]-'0')
		}
		return n
	}
	l.width = digits()
	if i < len(format) && format[i] == '.' {
		i++
		l.precision = digits()
	}
	if i < len(format) && isDigit(format[i]) {
		fail(L, "invalid format (width or precision too long)")
	}
	return l, format[i:]
}

// append formats argument n with the given conversion letter and appends it to out.
func (fs formatSpec) append(L *vm.Stack, out []byte, letter byte, n int) []byte {
	switch letter {
	case 'c':
		c := argNumber(L, n)
		if math.Abs(c) >= 1<<31 {
			c = 0
		}
		return fs.pad(out, "", cutAtNUL(string([]byte{byte(toInteger(c))})))
	case 'd', 'i':
		i := argInteger(L, n)
		magnitude := uint64(i)
		if i < 0 {
			magnitude = -magnitude
		}
		return fs.integer(out, fs.sign(i < 0), strconv.FormatUint(magnitude, 10))
	case 'u':
		return fs.integer(out, "", strconv.FormatUint(toUnsigned(argNumber(L, n)), 10))
	case 'o':
		digits := strconv.FormatUint(toUnsigned(argNumber(L, n)), 8)
		if fs.alternate && digits[0] != '0' {
			digits = "0" + digits
		}
		return fs.integer(out, "", digits)
	case 'x', 'X':
		return fs.hexadecimal(out, letter, toUnsigned(argNumber(L, n)))
	case 'e', 'E', 'f', 'g', 'G':
		return fs.float(out, letter, argNumber(L, n))
	case 'q':
		return quote(out, argString(L, n))
	case 's':
		s := argString(L, n)
		if fs.precision < 0 && len(s) >= 100 {
			return append(out, s...)
		}
		s = cutAtNUL(s)
		if fs.precision >= 0 && fs.precision < len(s) {
			s = s[:fs.precision]
		}
		return fs.pad(out, "", s)
	}
	fail(L, "invalid option '%%%c' to 'format'", letter)
	return nil
}

func cutAtNUL(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return s
}

func (fs formatSpec) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case fs.plus:
		return "+"
	case fs.blank:
		return " "
	}
	return ""
}

func (fs formatSpec) hexadecimal(out []byte, letter byte, n uint64) []byte {
	digits, prefix := strconv.FormatUint(n, 16), ""
	if fs.alternate && n != 0 {
		prefix = "0x"
	}
	if letter == 'X' {
		digits, prefix = strings.ToUpper(digits), strings.ToUpper(prefix)
	}
	return fs.integer(out, prefix, digits)
}

func (fs formatSpec) integer(out []byte, prefix, digits string) []byte {
	if fs.precision >= 0 {
		fs.zero = false
		if fs.precision == 0 && digits == "0" {
			digits = ""
		}
		digits = strings.Repeat("0", max(fs.precision-len(digits), 0)) + digits
	}
	return fs.pad(out, prefix, digits)
}

func (fs formatSpec) float(out []byte, letter byte, f float64) []byte {
	precision := fs.precision
	if precision < 0 {
		precision = 6
	}
	if letter|0x20 == 'g' && precision == 0 {
		precision = 1
	}
	sign := fs.sign(math.Signbit(f))
	if word := formatNonFinite(f); word != "" {
		fs.zero = false
		if sign = ""; word == "inf" {
			sign = fs.sign(false)
		}
		if isUpper(letter) {
			word = strings.ToUpper(word)
		}
		return fs.pad(out, sign, word)
	}
	text := strconv.FormatFloat(math.Abs(f), letter, precision, 64)
	if fs.alternate {
		text = withPoint(text, letter, precision)
	}
	return fs.pad(out, sign, text)
}

// withPoint implements the # flag: it forces a decimal point and, for %g, keeps trailing zeros.
func withPoint(text string, letter byte, precision int) string {
	mantissa, exponent := text, ""
	if i := strings.IndexAny(text, "eE"); i >= 0 {
		mantissa, exponent = text[:i], text[i:]
	}
	if !strings.Contains(mantissa, ".") {
		mantissa += "."
	}
	if letter|0x20 == 'g' {
		digits := len(strings.TrimLeft(strings.Replace(mantissa, ".", "", 1), "0"))
		mantissa += strings.Repeat("0", max(precision-max(digits, 1), 0))
	}
	return mantissa + exponent
}

// pad appends prefix and text, padded to the width with spaces or with zeros after the prefix.
func (fs formatSpec) pad(out []byte, prefix, text string) []byte {
	missing := max(fs.width-len(prefix)-len(text), 0)
	switch {
	case fs.left:
		out = append(append(out, prefix...), text...)
		return append(out, strings.Repeat(" ", missing)...)
	case fs.zero:
		out = append(out, prefix...)
		out = append(out, strings.Repeat("0", missing)...)
		return append(out, text...)
	}
	out = append(out, strings.Repeat(" ", missing)...)
	return append(append(out, prefix...), text...)
}

// quote appends s as a Lua string literal.
func quote(out []byte, s string) []byte {
	out = append(out, '"')
	for i := 0; i < len(s); i++ {
		switch c := s[i]; c {
		case '"', '\\', '\n':
			out = append(out, '\\', c)
		case '\r':
			out = append(out, `\r`...)
		case 0:
			out = append(out, `\000`...)
		default:
			out = append(out, c)
		}
	}
	return append(out, '"')
}
