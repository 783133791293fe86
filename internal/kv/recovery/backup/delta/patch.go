// Package delta stores a stream as its difference from an earlier stream, the base. Writing and reading need little memory and read all
// their inputs sequentially, so the streams may be of any size and in an object store.
//
// A patch is a sequence of operations, each of three unsigned varints and some bytes:
//
//	+------+------+-----+-------+
//	| skip | copy | add | bytes |
//	+------+------+-----+-------+
//
// An operation skips bytes of the base, copies the following ones, and adds bytes of its own. It never moves backwards in the base.
//
// The writer does not read the base. It gets its stream in pieces, and looks for them in the base's index, which has the hash and the
// length of each piece. It also writes the index of the new stream, as a patch of the base's index.
package delta

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"math"
)

// ErrCorrupt means that a patch or an index is malformed, or does not fit its base.
var ErrCorrupt = errors.New("the patch is malformed or belongs to another base")

// maxAdded is the number of added bytes that a patchWriter collects for one operation.
const maxAdded = 64 << 10

// patchWriter joins adjacent copies and additions into operations.
type patchWriter struct {
	w            io.Writer
	at           int64 // the position in the base after the current operation
	skip, copied int64
	added        []byte
}

// copyRange appends a range of the base, which must not begin before the end of the previous one.
func (p *patchWriter) copyRange(offset, length int64) (err error) {
	if len(p.added) > 0 || offset > p.at && p.copied > 0 {
		err = p.flush()
	}
	p.skip, p.copied, p.at = p.skip+offset-p.at, p.copied+length, offset+length
	return err
}

func (p *patchWriter) add(b []byte) error {
	if len(p.added)+len(b) > maxAdded {
		return p.flushWith(b)
	}
	p.added = append(p.added, b...)
	return nil
}

func (p *patchWriter) flush() error { return p.flushWith(nil) }

// flushWith writes the current operation, with more added bytes.
func (p *patchWriter) flushWith(more []byte) error {
	var head []byte
	for _, n := range [...]int64{p.skip, p.copied, int64(len(p.added) + len(more))} {
		head = binary.AppendUvarint(head, uint64(n))
	}
	for _, b := range [...][]byte{head, p.added, more} {
		if _, err := p.w.Write(b); err != nil {
			return err
		}
	}
	p.skip, p.copied, p.added = 0, 0, p.added[:0]
	return nil
}

// patchReader applies a patch.
type patchReader struct {
	base          io.Reader
	patch         *bufio.Reader
	copied, added int64 // what is left of the current operation
}

// NewReader returns the stream that a patch describes. At its end, both inputs have been read completely. Their errors are passed on.
func NewReader(base, patch io.Reader) io.Reader {
	return &patchReader{base: base, patch: bufio.NewReader(patch)}
}

// Read implements io.Reader.
func (r *patchReader) Read(p []byte) (int, error) {
	for r.copied == 0 && r.added == 0 {
		if err := r.next(); err != nil {
			return 0, err
		}
	}
	from, left := r.base, &r.copied
	if r.copied == 0 {
		from, left = r.patch, &r.added
	}
	n, err := from.Read(p[:min(int64(len(p)), *left)])
	if *left -= int64(n); *left == 0 && errors.Is(err, io.EOF) {
		return n, nil
	}
	return n, early(err)
}

// next begins the next operation, or returns io.EOF.
func (r *patchReader) next() error {
	head, err := r.patch.Peek(3 * binary.MaxVarintLen64)
	switch {
	case err != nil && err != io.EOF: //nolint:errorlint // the end is never wrapped
		return err
	case len(head) == 0:
		if _, err := io.Copy(io.Discard, r.base); err != nil {
			return err
		}
		return io.EOF
	}
	var skip int64
	used := 0
	for _, field := range [...]*int64{&skip, &r.copied, &r.added} {
		n, size := binary.Uvarint(head[used:])
		if size <= 0 || n > math.MaxInt64 {
			return ErrCorrupt
		}
		*field, used = int64(n), used+size
	}
	_, _ = r.patch.Discard(used) // they are buffered
	_, err = io.CopyN(io.Discard, r.base, skip)
	return early(err)
}

// early turns the end of an input that should have continued into ErrCorrupt.
func early(err error) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF { //nolint:errorlint // a wrapped one is a failure of the input
		return ErrCorrupt
	}
	return err
}
