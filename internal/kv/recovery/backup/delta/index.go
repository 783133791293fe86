package delta

import (
	"bufio"
	"encoding/binary"
	"io"
)

// An index has an entry for each piece of a stream: the first 16 bytes of a SHA-256 hash, and the length in 4 bytes, little endian.
const hashBytes, entryBytes = 16, hashBytes + 4

type entry [entryBytes]byte

func (e *entry) length() int64 { return int64(binary.LittleEndian.Uint32(e[hashBytes:])) }

// A piece is looked for among the next windowPieces of the base. If more than that were deleted, the search continues at the next
// anchor. One piece in anchorSpacing is an anchor, depending on its hash.
const windowPieces, anchorSpacing = 16 << 10, 1 << 10

func (e *entry) isAnchor() bool { return binary.LittleEndian.Uint32(e[:])%anchorSpacing == 0 }

// readEntry reads the next entry of an index, and reports whether there was one.
func readEntry(r io.Reader, e *entry) (bool, error) {
	_, err := io.ReadFull(r, e[:])
	if err == io.EOF {
		return false, nil
	}
	return err == nil, early(err)
}

// Anchors holds the positions of a sample of the pieces in an index.
type Anchors map[entry]int64

// ReadAnchors reads a whole index.
func ReadAnchors(index io.Reader) (Anchors, error) {
	anchors, r := Anchors{}, bufio.NewReader(index)
	var e entry
	for n := int64(0); ; n++ {
		if more, err := readEntry(r, &e); !more {
			return anchors, err
		}
		if !e.isAnchor() {
			continue
		}
		if _, isRepeated := anchors[e]; !isRepeated {
			anchors[e] = n
		}
	}
}

// finder passes over an index once, and finds pieces in the part that it has not passed yet.
type finder struct {
	index   *bufio.Reader // nil after its end
	anchors Anchors
	// window has the pieces from head up to tail, at their number modulo its length. numbers finds the first of equal ones.
	window     []entry
	numbers    map[entry]int64
	head, tail int64
	offset     int64 // of the piece at head
}

func newFinder(index io.Reader, anchors Anchors) *finder {
	return &finder{index: bufio.NewReader(index), anchors: anchors, window: make([]entry, windowPieces), numbers: map[entry]int64{}}
}

// find returns the number and the offset of a piece, and moves past it. The number is -1 if it is not found.
func (f *finder) find(e *entry) (number, offset int64, err error) {
	if err := f.fill(); err != nil {
		return 0, 0, err
	}
	number, found := f.head, f.isAtHead(e)
	if !found {
		number, found = f.numbers[*e]
	}
	if !found {
		number, found = f.anchors[*e]
	}
	if !found || number < f.head {
		return -1, 0, nil
	}
	for f.head < min(number, f.tail) {
		f.pass()
		if err := f.fill(); err != nil {
			return 0, 0, err
		}
	}
	if !f.isAtHead(e) { // the anchors come from another index
		return 0, 0, ErrCorrupt
	}
	offset = f.offset
	f.pass()
	return number, offset, nil
}

func (f *finder) isAtHead(e *entry) bool {
	return f.head < f.tail && f.window[f.head%windowPieces] == *e
}

// pass removes the first piece from the window.
func (f *finder) pass() {
	e := &f.window[f.head%windowPieces]
	if f.numbers[*e] == f.head {
		delete(f.numbers, *e)
	}
	f.head, f.offset = f.head+1, f.offset+e.length()
}

// fill reads entries until the window is full.
func (f *finder) fill() error {
	for f.index != nil && f.tail-f.head < windowPieces {
		e := &f.window[f.tail%windowPieces]
		if more, err := readEntry(f.index, e); !more {
			f.index = nil
			return err
		}
		if _, isRepeated := f.numbers[*e]; !isRepeated {
			f.numbers[*e] = f.tail
		}
		f.tail++
	}
	return nil
}

// finish reads the rest of the index, whose reader may find only then that it is damaged.
func (f *finder) finish() (err error) {
	if f.index != nil {
		_, err = io.Copy(io.Discard, f.index)
	}
	return err
}
