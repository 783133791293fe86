package command

import "strconv"

// Elements returns the encoded elements of an array, which alias b. It returns false unless b is exactly one array.
func Elements(b []byte) ([][]byte, bool) {
	n, rest, ok := ReplyHeader(b, '*')
	if !ok || n < 0 || n > int64(len(rest)) {
		return nil, false
	}
	elements := make([][]byte, n)
	for i := range elements {
		size, ok := ReplySize(rest)
		if !ok {
			return nil, false
		}
		elements[i], rest = rest[:size], rest[size:]
	}
	return elements, len(rest) == 0
}

// ReplyHeader parses a RESP header line of the given kind and returns its number and the remaining bytes.
func ReplyHeader(b []byte, kind byte) (n int64, rest []byte, ok bool) {
	if len(b) == 0 || b[0] != kind {
		return 0, nil, false
	}
	for i := 1; i+1 < len(b); i++ {
		if b[i] == '\r' && b[i+1] == '\n' {
			n, err := strconv.ParseInt(string(b[1:i]), 10, 64)
			return n, b[i+2:], err == nil
		}
	}
	return 0, nil, false
}

// IsInteger reports whether reply is the integer want.
func IsInteger(reply []byte, want int64) bool {
	n, rest, ok := ReplyHeader(reply, ':')
	return ok && n == want && len(rest) == 0
}

// Integers decodes an array of integers. It returns false if b is anything else.
func Integers(b []byte) ([]int64, bool) {
	elements, ok := Elements(b)
	if !ok {
		return nil, false
	}
	out := make([]int64, len(elements))
	for i, e := range elements {
		if out[i], _, ok = ReplyHeader(e, ':'); !ok {
			return nil, false
		}
	}
	return out, true
}

// Text decodes a bulk string. It returns false if reply is null or of another type.
func Text(reply []byte) ([]byte, bool) {
	n, rest, ok := ReplyHeader(reply, '$')
	if !ok || n < 0 || n+2 != int64(len(rest)) {
		return nil, false
	}
	return rest[:n:n], true
}

// ReplySize returns the encoded size of the reply that b begins with.
func ReplySize(b []byte) (int, bool) {
	size := 0
	for pending := 1; pending > 0; pending-- {
		line := lineEnd(b[size:])
		if line < 0 {
			return 0, false
		}
		body, elements, ok := parseReplyLine(b[size : size+line])
		if size += line + body; !ok || size > len(b) {
			return 0, false
		}
		pending += elements
	}
	return size, true
}

// parseReplyLine parses the first line of a reply, with its line end. It returns the number of bytes or nested replies that follow.
func parseReplyLine(line []byte) (body, elements int, ok bool) {
	switch line[0] {
	case '+', '-', ':', '_', '#', ',', '(':
		return 0, 0, true
	case '$', '=', '*', '~', '%', '>':
	default:
		return 0, 0, false
	}
	n, err := strconv.ParseInt(string(line[1:len(line)-2]), 10, 32)
	switch {
	case err != nil, n < 0: // a negative length means null
		return 0, 0, err == nil
	case line[0] == '$', line[0] == '=':
		return int(n) + 2, 0, true
	case line[0] == '%':
		n *= 2
	}
	return 0, int(n), true
}

// lineEnd returns the position after the first line end, or -1.
func lineEnd(b []byte) int {
	for i := 0; i+1 < len(b); i++ {
		if b[i] == '\r' && b[i+1] == '\n' {
			return i + 2
		}
	}
	return -1
}

// BulkText returns the contents of a bulk string that has been validated by Elements.
func BulkText(b []byte) []byte {
	line := lineEnd(b)
	return b[line : len(b)-2]
}
