package redisimport

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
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
		return nil, err
	}
	return bufio.NewReaderSize(decompressed, bufferSize), nil
}
