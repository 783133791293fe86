package redisimport

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/ringkv/ringkv/internal/units"
)

// aofReader reads the commands of an append-only file. It tells a torn end, which is the beginning of one valid command, from damage.
type aofReader struct {
	in *bufio.Reader
	// commands counts the complete commands, and size the bytes of the current one.
	commands, size int64
	text           []byte
	args           [][]byte
}

// errTorn is the size of an incomplete command at the end of a file.
type errTorn int64

// Error implements error.
func (e errTorn) Error() string {
	return "ends with an incomplete command of " + units.Plural(int64(e), "byte")
}

const (
	crlf = "\r\n"
	// maxLengthDigits keeps lengths from overflowing.
	maxLengthDigits = 10
	// argumentChunk is how much of an argument is read at once, so that a corrupt length allocates no more than the file holds.
	argumentChunk = 1 << 20
)

// commandStart matches the end of a line, followed by a command up to its name.
var commandStart = regexp.MustCompile(`\r\n\*\d+\r\n\$\d+\r\n[A-Za-z][\w.]*\r\n`)

// next returns the arguments of the next command, or io.EOF at the end. They are valid until the next call.
func (r *aofReader) next() ([][]byte, error) {
	r.text, r.args = r.text[:0], r.args[:0]
	err := r.readCommand()
	if errors.Is(err, io.EOF) && r.size > 0 {
		err = errTorn(r.size)
	}
	r.commands++
	return r.args, err
}

func (r *aofReader) damaged(format string, args ...any) error {
	return fmt.Errorf("the file is damaged after %s: %s. Use another copy, or accept the loss of the rest with redis-check-aof --fix",
		units.Plural(r.commands, "command"), fmt.Sprintf(format, args...))
}

func (r *aofReader) readCommand() error {
	if err := r.skipAnnotations(); err != nil {
		return err
	}
	count, err := r.readLength('*')
	if err == nil && count == 0 {
		return r.damaged("a command is empty")
	}
	for ; err == nil && count > 0; count-- {
		err = r.readArgument()
	}
	return err
}

// skipAnnotations skips blank lines and annotations, such as timestamps.
func (r *aofReader) skipAnnotations() error {
	for {
		r.size = 0
		if first, err := r.in.Peek(1); err != nil || first[0] != '#' && first[0] != '\r' && first[0] != '\n' {
			return err
		}
		line, err := r.in.ReadSlice('\n')
		r.size = int64(len(line))
		if bytes.ContainsAny(bytes.TrimRight(line, crlf), "\x00\r") || errors.Is(err, bufio.ErrBufferFull) {
			return r.damaged("expected a command, found %.16q", line)
		} else if err != nil {
			return err
		}
	}
}

// readLength reads a line that consists of kind and a number.
func (r *aofReader) readLength(kind byte) (int64, error) {
	line, err := r.in.ReadSlice('\n')
	r.size += int64(len(line))
	if len(line) == 0 {
		return 0, err
	}
	end := bytes.TrimLeft(line[1:], "0123456789")
	digits := line[1 : len(line)-len(end)]
	if line[0] != kind || len(digits) > maxLengthDigits || len(digits) == 0 && len(end) > 0 || !bytes.HasPrefix([]byte(crlf), end) {
		return 0, r.damaged("expected %q and a length, found %.16q", kind, line)
	}
	return parseInt(digits), err
}

func (r *aofReader) readArgument() error {
	length, err := r.readLength('$')
	start := len(r.text)
	for left := length + int64(len(crlf)); err == nil && left > 0; {
		have, n := len(r.text), int(min(left, argumentChunk))
		r.text = slices.Grow(r.text, n)
		n, err = io.ReadFull(r.in, r.text[have:have+n])
		r.text, r.size, left = r.text[:have+n], r.size+int64(n), left-int64(n)
	}
	switch got := r.text[start:]; {
	case int64(len(got)) > length && !bytes.HasPrefix([]byte(crlf), got[length:]):
		return r.damaged("an argument does not end after its length of %s", units.Plural(length, "byte"))
	case err == nil:
		r.args = append(r.args, got[:length:length])
		return nil
	case !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF):
		return err
	case commandStart.Match(got):
		return r.damaged("an argument is longer than the remaining %s, which contain more commands", units.Plural(len(got), "byte"))
	}
	return io.EOF
}
