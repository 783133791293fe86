// Package dumpfile marks, reads and checks the files of kvctl dump: a sequence of JSON objects, or an array of them.
package dumpfile

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
)

// ErrEmpty is returned for a file without records.
var ErrEmpty = errors.New("the file is empty: check that the dump succeeded")

// Reader holds the options for reading a file. Each may be nil.
type Reader struct {
	// Select chooses the keys, libraries and indexes to read. The others may be incomplete.
	Select func(Name) bool
	// Unverified is called with the last line of a key that may lack further lines: the line is full, and has no length.
	Unverified func(*Record) error
}

// Each is Reader.Each without options.
func Each(in io.Reader, f func(*Record) error) error { return Reader{}.Each(in, f) }

// Each calls f for the records of a file. The lines of a stream are joined into one record, and large collections are split into
// several.
func (o Reader) Each(in io.Reader, f func(*Record) error) error {
	j, lengths, unfinished := joiner{emit: f}, lengthChecker{unverified: o.Unverified}, 0
	err := eachValue(in, func(number int, text []byte) error {
		r, err := parse(number, text)
		if err != nil {
			return err
		}
		switch markOf(r, text) {
		case firstMark:
			unfinished++
		case lastMark:
			unfinished--
		}
		if o.Select != nil && !o.Select(r.Name) {
			return nil
		}
		if err := lengths.add(r); err != nil {
			return err
		}
		return j.add(r)
	})
	if err == nil {
		err = lengths.endKey()
	}
	if err == nil {
		err = j.flush()
	}
	if err == nil && unfinished > 0 {
		return ErrIncomplete
	}
	return err
}

// eachValue calls f for each top-level value, or element of a top-level array, with the line on which it starts. The text is valid only
// during the call.
func eachValue(in io.Reader, f func(line int, text []byte) error) error {
	buffered := bufio.NewReaderSize(in, 64<<10)
	start, _ := buffered.Peek(len("REDIS")) // the decoder gets the error
	switch {
	case bytes.HasPrefix(start, []byte("\xef\xbb\xbf")):
		_, _ = buffered.Discard(3) // cannot fail: the bytes are buffered
	case bytes.HasPrefix(start, []byte("\xff\xfe")), bytes.HasPrefix(start, []byte("\xfe\xff")):
		return errors.New("the file is UTF-16: save it as UTF-8")
	case bytes.HasPrefix(start, []byte("\x1f\x8b")):
		return errors.New("the file is compressed: pipe it through gunzip")
	case string(start) == "REDIS", string(start) == "VALKE", bytes.HasPrefix(start, []byte("*")):
		return errors.New("this is a Redis or Valkey file, not a JSON dump: load it with kvctl import")
	}
	lines := &lineIndex{Reader: buffered, line: 1}
	decoder := jsontext.NewDecoder(lines, jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true)) // parse judges these
	for isEmpty := true; ; {
		kind := decoder.PeekKind()
		line := lines.at(nextTokenOffset(decoder))
		isBracket := kind == ']' || (kind == '[' && decoder.StackDepth() == 0)
		var text jsontext.Value
		var err error
		if isBracket {
			_, err = decoder.ReadToken()
		} else {
			text, err = decoder.ReadValue()
		}
		switch {
		case errors.Is(err, io.EOF) && isEmpty:
			return ErrEmpty
		case errors.Is(err, io.EOF):
			return nil
		case errors.Is(err, io.ErrUnexpectedEOF):
			return notARecord(line, errors.New("the file is truncated"))
		case err != nil:
			return notARecord(line, cmp.Or(errors.Unwrap(err), err)) // without the decoder's name and offset
		case isBracket:
			continue
		}
		isEmpty = false
		if err := f(line, text); err != nil {
			return err
		}
	}
}

// nextTokenOffset returns where the token starts that the decoder has peeked at.
func nextTokenOffset(decoder *jsontext.Decoder) int64 {
	unread := decoder.UnreadBuffer()
	token := bytes.TrimLeft(unread, " \t\r\n,")
	return decoder.InputOffset() + int64(len(unread)-len(token))
}

func notARecord(line int, reason error) error {
	return fmt.Errorf("line %d is not a dump record: %w", line, reason)
}

// lineIndex maps byte offsets in the input to line numbers.
type lineIndex struct {
	io.Reader
	read     int64
	line     int     // line of the last offset passed to at
	newlines []int64 // offsets of the newlines after it
}

// Read implements io.Reader.
func (l *lineIndex) Read(p []byte) (int, error) {
	n, err := l.Reader.Read(p)
	for line := range bytes.Lines(p[:n]) {
		l.read += int64(len(line))
		if line[len(line)-1] == '\n' {
			l.newlines = append(l.newlines, l.read-1)
		}
	}
	return n, err
}

// at returns the line of an offset. Offsets must not decrease.
func (l *lineIndex) at(offset int64) int {
	for ; len(l.newlines) > 0 && l.newlines[0] < offset; l.newlines = l.newlines[1:] {
		l.line++
	}
	return l.line
}

// partElements is the maximum number of elements in a collection record. A node with tiering may need a cold piece of the collection in
// memory for each element of a write.
const partElements = 1000

// joiner combines lines with those that continue them.
type joiner struct {
	emit    func(*Record) error
	pending *Record // a stream, or a first line without elements
}

func (j *joiner) add(r *Record) error {
	if h := j.pending; h != nil && r.Continued && r.Name == h.Name && r.Type == h.Type {
		if r.Type == Stream {
			return h.continueStream(r)
		}
		j.pending, r.Continued = nil, false
	}
	if err := j.flush(); err != nil {
		return err
	}
	switch {
	case r.Type == Stream && r.Continued:
		return r.WrapError(errors.New("it continues a stream, but does not follow that stream's first line"))
	case r.hasValue() || r.Type == Library || r.Type == Index:
		return j.emit(r)
	case r.Type == Stream || len(r.Elements) == 0 && !r.Continued:
		j.pending = r
		return nil
	}
	for rest, continued := r.Elements, r.Continued; len(rest) > 0; continued = true {
		part, n := *r, min(len(rest), partElements)
		part.Elements, part.Continued, rest = rest[:n], continued, rest[n:]
		if err := j.emit(&part); err != nil {
			return err
		}
	}
	return nil
}

func (j *joiner) flush() error {
	r := j.pending
	switch j.pending = nil; {
	case r == nil:
		return nil
	case r.Type == Stream:
		return j.emit(r)
	case r.versioned: // dumped by a node just as the hash's last fields expired
		return nil
	}
	return r.WrapError(errors.New(`"elements" is missing or empty`))
}
