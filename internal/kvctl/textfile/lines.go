// Package textfile reads text files as the editors of any operating system save them.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// EachLine calls f for the lines that are neither blank nor comments. It accepts a byte order mark, also of UTF-16, and any
// kind of line ending. Lines count from 1. It reports whether the last line lacks its line ending.
func EachLine(raw io.Reader, f func(number int, line []byte) error) (unterminated bool, _ error) {
	in := bufio.NewReaderSize(transform.NewReader(raw, unicode.BOMOverride(encoding.Nop.NewDecoder())), 64<<10)
	end := lineEnd(in)
	for n := 1; ; n++ {
		line, readErr := in.ReadBytes(end)
		if readErr != nil && !errors.Is(readErr, io.EOF) {
			return false, readErr
		}
		line = bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r"))
		if text := bytes.TrimSpace(line); len(text) > 0 && text[0] != '#' {
			if err := f(n, line); err != nil {
				return false, err
			}
		}
		if readErr != nil {
			return len(line) > 0, nil
		}
	}
}

// lineEnd returns the byte that ends the lines of in. It waits only for the first line feed, because the writer of a pipe may wait for
// the effect of that line.
func lineEnd(in *bufio.Reader) byte {
	for {
		_, err := in.Peek(in.Buffered() + 1)
		head, _ := in.Peek(in.Buffered()) // cannot fail
		switch {
		case bytes.IndexByte(head, '\n') >= 0:
			return '\n'
		case err != nil && bytes.IndexByte(head, '\r') >= 0:
			return '\r'
		case err != nil: // the transformer returns a read error again
			return '\n'
		}
	}
}
