package backup

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// maxBatchSize is the size limit of a log entry.
const maxBatchSize = 1 << 30

// PartReader streams one part of a log object. It keeps the object's error, which a decoder would report as corruption.
type PartReader struct {
	R    io.Reader
	Left int64
	err  error
}

func (p *PartReader) Read(b []byte) (n int, _ error) {
	switch {
	case p.err != nil:
	case p.Left <= 0:
		return 0, io.EOF
	default:
		n, p.err = p.R.Read(b[:min(int64(len(b)), p.Left)])
		p.Left -= int64(n)
	}
	return n, p.err
}

// Finish skips the rest of the part, and returns the first error in reading it. That is io.EOF if the object ends within the part.
func (p *PartReader) Finish() error {
	if _, err := io.Copy(io.Discard, p); err != nil || p.Left <= 0 {
		return err
	}
	return io.EOF
}

// EachEntry calls visit for the entries of a compressed log part until it returns false or an error. The batch is valid only
// during the call.
func EachEntry(compressed io.Reader, visit func(index uint64, batch []byte) (more bool, err error)) error {
	z, err := zstd.NewReader(compressed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(64<<20))
	if err != nil {
		return err
	}
	defer z.Close()
	var batch []byte
	for in := bufio.NewReader(z); ; {
		index, err := binary.ReadUvarint(in)
		if err == io.EOF { //nolint:errorlint // the end is never wrapped
			return nil
		}
		if err == nil {
			batch, err = readBatch(in, batch)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", ErrBadLog, err)
		}
		if more, err := visit(index, batch); err != nil || !more {
			return err
		}
	}
}

// checkPart returns ErrBadLog unless the compressed entries of a part match their checksum.
func checkPart(p LogPart, compressed io.Reader) error {
	if p.Size == 0 {
		return nil
	}
	return EachEntry(compressed, func(uint64, []byte) (bool, error) { return true, nil })
}

func readBatch(in *bufio.Reader, buffer []byte) ([]byte, error) {
	length, err := binary.ReadUvarint(in)
	if err != nil {
		return nil, err
	}
	if length > maxBatchSize {
		return nil, fmt.Errorf("an entry has %d bytes", length)
	}
	buffer = slices.Grow(buffer[:0], int(length))[:length]
	_, err = io.ReadFull(in, buffer)
	return buffer, err
}
