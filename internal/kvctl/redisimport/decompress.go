package redisimport

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
)

// decompress returns a reader for the decompressed content of in. Uncompressed input is passed through.
func decompress(in io.Reader) (*bufio.Reader, error) {
	const bufferSize = 256 << 10
	file := bufio.NewReaderSize(in, bufferSize)
	head, err := file.Peek(6)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	var decompressed io.Reader
	switch {
	case bytes.HasPrefix(head, []byte("\x1f\x8b")):
		decompressed, err = gzip.NewReader(file)
	case bytes.HasPrefix(head, []byte("\x28\xb5\x2f\xfd")):
		decompressed, err = zstd.NewReader(file, zstd.WithDecoderConcurrency(1))
	case bytes.HasPrefix(head, []byte("BZh")):
		decompressed, err = bzip2.NewReader(file), nil
	case bytes.HasPrefix(head, []byte("\xfd7zXZ")), bytes.HasPrefix(head, []byte("\x04\x22\x4d\x18")), bytes.HasPrefix(head, []byte("PK")):
		return nil, errors.New("xz, lz4 and zip are not supported: decompress the file, and pass - to read it from standard input")
	default:
		return file, nil
	}
	if err != nil {
		return nil, decompressionError(err)
	}
	return bufio.NewReaderSize(&decompressor{in: decompressed}, bufferSize), nil
}

// errCompressedTruncated does not wrap io.ErrUnexpectedEOF, which readers take for the end of the content.
var errCompressedTruncated = errors.New("the compressed data is truncated: check that it was copied completely")

func decompressionError(err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errCompressedTruncated
	}
	return fmt.Errorf("the compressed data is corrupt: %w", err)
}

// decompressor keeps returning its first error, so that the error is not lost when a caller only peeks.
type decompressor struct {
	in  io.Reader
	err error
}

// Read implements io.Reader.
func (d *decompressor) Read(b []byte) (n int, _ error) {
	if d.err == nil {
		if n, d.err = d.in.Read(b); d.err != nil && !errors.Is(d.err, io.EOF) {
			d.err = decompressionError(d.err)
		}
	}
	return n, d.err
}
