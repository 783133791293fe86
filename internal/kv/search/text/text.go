// Package text divides text into words, and relates words to each other: by stem, by pattern and by edit distance.
//
// Indexes are derived again at every start, so nothing here is part of a stored format.
package text

import (
	"iter"
	"slices"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
)

// separators holds the ASCII characters that end a word: control characters, the space, and all punctuation but _ and \.
var separators = func() (is [256]bool) {
	for c := range rune(utf8.RuneSelf) {
		is[c] = !unicode.IsLetter(c) && !unicode.IsDigit(c) && c != '_' && c != '\\'
	}
	return is
}()

// IsSeparator reports whether a byte ends a word, unless it follows a backslash.
func IsSeparator(c byte) bool { return separators[c] }

// WordEnd returns the length of the word at the start of s, or 0 if s starts with a separator.
func WordEnd(s []byte) int {
	i := 0
	for ; i < len(s) && !separators[s[i]]; i++ {
		if s[i] == '\\' {
			i++
		}
	}
	return min(i, len(s))
}

// Words iterates over the words of s, in lower case and without their escapes. A word is valid only until the next one.
func Words(s []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		plain, word := make([]byte, 0, 32), make([]byte, 0, 32)
		for len(s) > 0 {
			n := WordEnd(s)
			plain = AppendUnescaped(plain[:0], s[:n])
			if word = AppendLower(word[:0], plain); len(word) > 0 && !yield(word) {
				return
			}
			s = s[max(n, 1):]
		}
	}
}

// AppendUnescaped appends s without the backslashes that precede a separator or another backslash.
func AppendUnescaped(dst, s []byte) []byte {
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+1 < len(s) && (separators[s[i+1]] || s[i+1] == '\\' || s[i+1] == '_') {
			i++
		}
		dst = append(dst, s[i])
	}
	return dst
}

// AppendLower appends s in lower case. Unlike bytes.ToLower, it keeps the bytes that are not UTF-8.
func AppendLower(dst, s []byte) []byte {
	for i := 0; i < len(s); {
		c, size := s[i], 1
		switch {
		case 'A' <= c && c <= 'Z':
			dst = append(dst, c+'a'-'A')
		case c < utf8.RuneSelf:
			dst = append(dst, c)
		default:
			var r rune
			if r, size = utf8.DecodeRune(s[i:]); size == 1 {
				dst = append(dst, c)
			} else if r == 'ς' { // the other lower case of Σ
				dst = append(dst, "σ"...)
			} else {
				dst = utf8.AppendRune(dst, unicode.ToLower(r))
			}
		}
		i += size
	}
	return dst
}

// AppendFolded appends s with the full case folding of Unicode, which also turns ß into ss.
func AppendFolded(dst, s []byte) []byte {
	if slices.ContainsFunc(s, func(c byte) bool { return c >= utf8.RuneSelf }) {
		return append(dst, cases.Fold().Bytes(s)...)
	}
	return AppendLower(dst, s)
}
