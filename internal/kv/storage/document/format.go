package document

// Format is the whitespace that JSON.GET adds to compact text. The zero value adds none.
type Format struct {
	// Newline and one Indent for each level precede every entry, and the closing bracket of a container that is not empty.
	Newline, Indent []byte
	// Space follows the colon of a member.
	Space []byte
}

// IsCompact reports whether the format adds nothing.
func (f *Format) IsCompact() bool { return len(f.Newline)+len(f.Indent)+len(f.Space) == 0 }

// Size returns the length of compact text in the format.
func (f *Format) Size(text []byte) int64 {
	size := int64(len(text))
	eachGap(text, func(_, depth int) {
		if depth == afterColon {
			size += int64(len(f.Space))
		} else {
			size += int64(len(f.Newline)) + int64(depth)*int64(len(f.Indent))
		}
	})
	return size
}

// Append appends compact text in the format.
func (f *Format) Append(dst, text []byte) []byte {
	copied := 0
	eachGap(text, func(offset, depth int) {
		if dst, copied = append(dst, text[copied:offset]...), offset; depth == afterColon {
			dst = append(dst, f.Space...)
			return
		}
		dst = append(dst, f.Newline...)
		for range depth {
			dst = append(dst, f.Indent...)
		}
	})
	return append(dst, text[copied:]...)
}

const afterColon = -1

// eachGap calls f for each offset that gets whitespace, with the indentation of the line that starts there or with afterColon.
func eachGap(text []byte, f func(offset, depth int)) {
	for i, depth := 0, 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			i = stringEnd(text, i) - 1
		case isOpener(c) && isCloser(text[i+1]):
			i++
		case isOpener(c):
			depth++
			f(i+1, depth)
		case isCloser(c):
			depth--
			f(i, depth)
		case c == ',':
			f(i+1, depth)
		case c == ':':
			f(i+1, afterColon)
		}
	}
}
