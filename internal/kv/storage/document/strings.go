package document

import (
	"bytes"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// In compact text, a string escapes only what JSON requires: quotes, backslashes and control characters. It uses the two-character
// escape where there is one, and otherwise \u00xx in lower case.
const (
	escapedBytes  = "\"\\\b\f\n\r\t"
	escapeLetters = `"\bfnrt`
)

// AppendQuoted appends valid UTF-8 as a compact JSON string.
func AppendQuoted(dst, s []byte) []byte {
	dst = append(dst, '"')
	for _, c := range s {
		dst = appendEscaped(dst, c)
	}
	return append(dst, '"')
}

func appendEscaped(dst []byte, c byte) []byte {
	const hex = "0123456789abcdef"
	if c >= ' ' && c != '"' && c != '\\' {
		return append(dst, c)
	}
	if i := bytes.IndexByte([]byte(escapedBytes), c); i >= 0 {
		return append(dst, '\\', escapeLetters[i])
	}
	return append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
}

// unquote returns the content of a compact string. The result aliases quoted unless that has escapes.
func unquote(quoted []byte) []byte {
	rest := quoted[1 : len(quoted)-1]
	var out []byte
	for {
		i := bytes.IndexByte(rest, '\\')
		switch {
		case i < 0 && out == nil:
			return rest
		case i < 0:
			return append(out, rest...)
		}
		if out == nil {
			out = make([]byte, 0, len(rest))
		}
		r, size := decodeEscape(rest[i:])
		out, rest = append(append(out, rest[:i]...), byte(r)), rest[i+size:]
	}
}

// decodeEscape decodes the escape sequence or surrogate pair at the start of b. size is 0 if it is malformed.
func decodeEscape(b []byte) (r rune, size int) {
	if len(b) < 2 {
		return 0, 0
	}
	if i := bytes.IndexByte([]byte(escapeLetters), b[1]); i >= 0 {
		return rune(escapedBytes[i]), 2
	}
	if b[1] == '/' {
		return '/', 2
	}
	r, ok := decodeCodeUnit(b)
	switch {
	case !ok:
		return 0, 0
	case !utf16.IsSurrogate(r):
		return r, codeUnitBytes
	}
	low, _ := decodeCodeUnit(b[codeUnitBytes:])
	if r = utf16.DecodeRune(r, low); r == utf8.RuneError {
		return 0, 0
	}
	return r, 2 * codeUnitBytes
}

const codeUnitBytes = len(`\u0000`)

func decodeCodeUnit(b []byte) (r rune, ok bool) {
	if len(b) < codeUnitBytes || b[0] != '\\' || b[1] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(string(b[2:codeUnitBytes]), 16, 16)
	return rune(n), err == nil
}
