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

// eachEntry calls visit for the entries of a compressed log part until it returns false or an error. The batch is valid only
// during the call.
func eachEntry(compressed io.Reader, visit func(index uint64, batch []byte) (more bool, err error)) error {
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
			return fmt.Errorf("%w: %w", errBadLog, err)
		}
		if more, err := visit(index, batch); err != nil || !more {
			return err
		}
	}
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
