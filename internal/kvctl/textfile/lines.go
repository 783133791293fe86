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
	end := byte('\n')
	if head, _ := in.Peek(in.Size()); bytes.IndexByte(head, '\n') < 0 && bytes.IndexByte(head, '\r') >= 0 {
		end = '\r'
	}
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
