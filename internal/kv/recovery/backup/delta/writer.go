package delta

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash"
	"io"
)

// Writer writes a stream and its index as patches. A piece is copied from the base if it comes after the last piece that was copied.
// The result is correct for pieces in any order, but small only if the unchanged ones keep theirs.
type Writer struct {
	// Copied and Added count the bytes of the stream that come from the base and from the patch.
	Copied, Added int64

	data, index patchWriter
	base        *finder
	hash        hash.Hash
	sum         []byte
	entry       entry
}

// NewWriter returns a Writer for the patches of a stream and of its index. It must be closed. For a stream without a base, baseIndex
// is empty and anchors is nil.
func NewWriter(data, index io.Writer, baseIndex io.Reader, anchors Anchors) *Writer {
	return &Writer{data: patchWriter{w: data}, index: patchWriter{w: index}, base: newFinder(baseIndex, anchors), hash: sha256.New()}
}

// WritePiece appends a piece of less than 4 GiB to the stream. It matches only pieces that had the same scope.
func (w *Writer) WritePiece(scope, piece []byte) error {
	w.sum = binary.AppendUvarint(w.sum[:0], uint64(len(scope)))
	w.hash.Reset()
	w.hash.Write(w.sum)
	w.hash.Write(scope)
	w.hash.Write(piece)
	w.sum = w.hash.Sum(w.sum[:0])
	copy(w.entry[:hashBytes], w.sum)
	binary.LittleEndian.PutUint32(w.entry[hashBytes:], uint32(len(piece)))

	number, offset, err := w.base.find(&w.entry)
	switch {
	case err != nil:
		return err
	case number < 0:
		w.Added += int64(len(piece))
		return errors.Join(w.data.add(piece), w.index.add(w.entry[:]))
	}
	w.Copied += int64(len(piece))
	return errors.Join(w.data.copyRange(offset, int64(len(piece))), w.index.copyRange(number*entryBytes, entryBytes))
}

// Close completes the patches. It fails if the base's index cannot be read to its end.
func (w *Writer) Close() error { return errors.Join(w.base.finish(), w.data.flush(), w.index.flush()) }
