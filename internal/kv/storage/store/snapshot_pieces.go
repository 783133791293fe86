package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// A piece ends after a key or an element with a probability of its size divided by usualPiece, and in any case from maxPiece on. Pieces
// are stored in backups, so changing where they end makes the next backup as large as a full one.
const usualPiece, maxPiece = 256, 4 << 10

// Divide reads a snapshot and passes an equivalent one to each, in small pieces. Where a piece ends depends only on the keys and
// elements in it, and not on the leaves that held them. Two sorted snapshots of a partition therefore have the same pieces in the same
// order, except where the data differs, even if they come from different replicas.
//
// scope identifies the tree or the long value that a piece belongs to, so that equal pieces of different keys can be told apart. Both
// slices are valid only during the call.
func Divide(snapshot io.Reader, each func(scope, piece []byte) error) error {
	in, err := openSnapshot(snapshot)
	if err != nil {
		return err
	}
	d := &divider{in: in, each: each, piece: append([]byte(nil), in.buf...)} // buf still has the header
	tombstones, err := in.next(8 * int(in.tombstoneCount))
	if err != nil {
		return err
	}
	d.piece = append(d.piece, tombstones...)
	if err := d.cut(); err != nil {
		return err
	}
	if err := in.eachItem(d.item); err != nil {
		return err
	}
	return d.rest()
}

// divider holds the state of Divide.
type divider struct {
	in           *snapshotReader
	each         func(scope, piece []byte) error
	scope, piece []byte
	crc          uint32 // of the pieces so far
}

func (d *divider) emit(piece []byte) error {
	d.crc = crc32.Update(d.crc, castagnoli, piece)
	return d.each(d.scope, piece)
}

// cut ends the current piece, unless it is empty.
func (d *divider) cut() error {
	piece := d.piece
	if d.piece = d.piece[:0]; len(piece) == 0 {
		return nil
	}
	return d.emit(piece)
}

// endsAfter reports whether the current piece ends after a key or element that has added size bytes to it.
func (d *divider) endsAfter(name []byte, size int) bool {
	return size >= usualPiece || len(d.piece) >= maxPiece || wyhash.Sum64(name, 0)%usualPiece < uint64(size)
}

func (d *divider) item(it *storedItem) error {
	if it.HasTrees() {
		return d.collection(it)
	}
	d.piece = append(appendItemHeader(d.piece, it.key, it.Item), it.key...)
	if len(it.Value) > snapshotBuffered { // too long to copy
		err := d.cut()
		if d.scope = append(d.scope, it.key...); err == nil {
			err = d.emit(it.Value)
		}
		d.scope = d.scope[:0]
		return err
	}
	if d.piece = append(d.piece, it.Value...); d.endsAfter(it.key, snapshotRecord+len(it.key)+len(it.Value)) {
		return d.cut()
	}
	return nil
}

func (d *divider) collection(it *storedItem) error {
	if err := d.cut(); err != nil {
		return err
	}
	d.piece = append(append(appendItemHeader(d.piece, it.key, it.Item), it.key...), it.Value...)
	err := d.cut()
	d.scope = append(append(d.scope, 0), it.key...)
	c := it.Collection()
	for n, trees := 0, len(c.roots()); n < trees && err == nil; n++ {
		d.scope[0] = byte(n)
		err = d.tree()
	}
	d.scope = d.scope[:0]
	return err
}

// tree divides the elements of a tree into new blocks, each of which is a piece.
func (d *divider) tree() error {
	const lengthBytes = 4
	endBlock := func() {
		if len(d.piece) > 0 {
			binary.LittleEndian.PutUint32(d.piece, uint32(len(d.piece)-lengthBytes))
		}
	}
	err := d.in.eachBlock(func(b tree.Elements) error {
		if !tree.ValidElements(b) {
			return fmt.Errorf("malformed elements: %w", ErrCorrupt)
		}
		return eachElement(b, func(element []byte) error {
			if len(d.piece) == 0 {
				d.piece = append(d.piece, make([]byte, lengthBytes)...)
			}
			if d.piece = tree.AppendElement(d.piece, element); !d.endsAfter(element, tree.ElementSize(len(element))) {
				return nil
			}
			endBlock()
			return d.cut()
		})
	})
	if err != nil {
		return err
	}
	endBlock()
	d.piece = append(d.piece, make([]byte, lengthBytes)...) // the empty block that ends a tree
	return d.cut()
}

// rest passes on the sections after the keys, and replaces the checksum.
func (d *divider) rest() error {
	for {
		if err := d.cut(); err != nil {
			return err
		}
		ahead, err := d.in.r.Peek(maxPiece + crc32.Size)
		isLast := errors.Is(err, io.EOF)
		if err != nil && !isLast {
			return err
		}
		b, err := d.in.next(max(len(ahead)-crc32.Size, 0))
		if err != nil {
			return err
		}
		if d.piece = append(d.piece, b...); isLast {
			break
		}
	}
	if err := d.in.end(); err != nil {
		return err
	}
	d.piece = binary.LittleEndian.AppendUint32(d.piece, crc32.Update(d.crc, castagnoli, d.piece))
	return d.cut()
}
