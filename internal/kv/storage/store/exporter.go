package store

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// Exporter serializes a point-in-time view of a child partition in pieces, from which its parent builds a copy; see
// Incoming.AddFragment. A piece is an unsigned varint, that many bytes of state that is not replicated, and a snapshot:
//
//   - The first piece has the end of the change history, and a snapshot of everything but the keys.
//   - The others have a level of use for each of their keys, and a snapshot that ends after those keys. A large collection
//     appears in several pieces, each with the next leaves of its trees.
//
// Each piece is first written as an outline (snapshot_filled.go). Its last part is a piecePart: a byte that is 1 in the last piece,
// and the bytes that precede the piece's keys.
//
// An Exporter must be released.
type Exporter struct {
	view    *Snapshot
	uses    []*useTable // parallel to view.segments
	codec   useCodec
	changes []byte
	limit   int
	err     error
	next    exportPosition
	// After Detach, the outlines are read from saved.
	detached *Detached
	saved    *checksumReader
}

type exportPosition struct {
	started bool
	// The position of the next key, and of the next element in each of its trees.
	segment, slot int
	ranks         [2]uint32
}

// NewExporter returns an Exporter of the store's current content. Its pieces have at most about twice limit bytes, unless a string
// or a leaf is longer. The caller must hold the write lock.
func (s *Store) NewExporter(limit int) *Exporter {
	e := &Exporter{view: s.Snapshot(), codec: s.Evictor.codec(), changes: s.Feed.history.encodeEnd(childHistoryBytes), limit: limit}
	for n := range s.index.segments {
		if seg := &s.index.segments[n]; seg.count > 0 {
			e.uses = append(e.uses, seg.uses)
		}
	}
	return e
}

// Release frees the memory and the files that the Exporter holds. The caller must hold the write lock.
func (e *Exporter) Release() {
	if e.view.Release(); e.detached != nil {
		e.detached.Close()
	}
}

// Detach saves the outlines of all pieces to a temporary file, which costs what the store has in memory. It reports whether it did; the
// caller should then call Unpin. It must precede Next, and needs no lock.
func (e *Exporter) Detach() bool {
	e.detached = e.view.detach(func(to outline) (err error) {
		for isLast := false; !isLast && err == nil; {
			isLast, err = e.outlinePiece(to)
		}
		return err
	})
	if e.next = (exportPosition{}); e.detached != nil {
		e.saved = e.detached.reader()
	}
	return e.detached != nil
}

// Unpin frees the memory that a detached Exporter pins. The caller must hold the write lock.
func (e *Exporter) Unpin() {
	e.view.Release()
	e.uses, e.changes = nil, nil
}

// HasVolume reports whether the store has a volume. Otherwise Next does not read the disk, and Detach does nothing.
func (e *Exporter) HasVolume() bool { return e.tier() != nil }

func (e *Exporter) tier() *tier {
	switch {
	case e.detached != nil:
		return e.detached.tier
	case e.view.tier != nil:
		return e.view.tier.tier
	}
	return nil
}

// Err returns the error if Next could not read a cold value or the temporary file, or ErrRevoked.
func (e *Exporter) Err() error { return e.err }

// Next returns the next piece, or nil after an error. It needs no lock.
func (e *Exporter) Next() (piece []byte, isLast bool) {
	var keys bytes.Buffer
	f := newFiller(e.tier(), &keys)
	add := func(kind partKind, part []byte) error {
		if kind != piecePart {
			return f.add(kind, part)
		}
		if err := f.flush(); err != nil {
			return err
		}
		piece, isLast = bytes.Join([][]byte{part[1:], keys.Bytes()}, nil), part[0] == 1
		return nil
	}
	for piece == nil && e.err == nil {
		if e.detached != nil {
			e.err = readPart(e.saved, add)
		} else {
			_, e.err = e.outlinePiece(add)
		}
	}
	return piece, isLast
}

// outlinePiece writes the outline of the next piece.
func (e *Exporter) outlinePiece(to outline) (isLast bool, err error) {
	defer CatchFailure(&err)
	if !e.next.started {
		e.next.started = true
		var body bytes.Buffer
		head := *e.view
		head.segments, head.count, head.incoming = nil, 0, frozenIncoming{}
		if _, err := head.WriteTo(&body); err != nil {
			return false, err
		}
		return e.view.count == 0, endPiece(to, e.changes, body.Bytes(), e.view.count == 0)
	}
	var uses []byte
	size := 0 // with the cold values
	view, literal := e.view.outlinedTo(func(kind partKind, part []byte) error {
		if size += len(part); kind != literalPart {
			size += int(stubRef(kind, part).Length)
		}
		return to(kind, part)
	})
	b, buf := bufio.NewWriter(literal), make([]byte, 0, 4<<10)
	r := e.seek()
	for p := &e.next; r != nil && literal.err == nil && size+b.Buffered() < e.limit; r = e.seek() {
		uses = append(uses, byte(e.codec.level(e.uses[p.segment].get(p.slot), e.codec.schemeOf(r.key()))))
		if !r.hasTrees() {
			view.writeRecord(b, r, buf)
		} else if !e.writeLeaves(view, b, r) {
			break
		}
		p.slot, p.ranks = p.slot+1, [2]uint32{}
	}
	if err := cmp.Or(b.Flush(), literal.err); err != nil {
		return false, err
	}
	head := Snapshot{seed: view.seed, revision: view.revision, count: len(uses), collections: view.collections}
	return r == nil, endPiece(to, uses, head.head(snapshotFormat, nil), r == nil)
}

func endPiece(to outline, local, head []byte, isLast bool) error {
	part := []byte{0}
	if isLast {
		part[0] = 1
	}
	return to(piecePart, bytes.Join([][]byte{binary.AppendUvarint(part, uint64(len(local))), local, head}, nil))
}

// seek advances to the next key, and returns its record or nil.
func (e *Exporter) seek() record {
	for p := &e.next; p.segment < len(e.view.segments); p.segment, p.slot = p.segment+1, 0 {
		for slots := e.view.segments[p.segment]; p.slot < len(slots); p.slot++ {
			if r := e.view.ownRecord(slots[p.slot]); r != nil {
				return r
			}
		}
	}
	return nil
}

// writeLeaves writes a collection with the next leaves of each tree, and reports whether those were the last.
func (e *Exporter) writeLeaves(view *Snapshot, b *bufio.Writer, r record) (complete bool) {
	it := r.item()
	c := it.Collection()
	var trees [][]uint32
	complete = true
	for i, root := range c.roots() {
		var leaves []uint32
		from, size := e.next.ranks[i], 0
		t := tree.Tree{Root: root, Nodes: view.table}
		t.EachLeafNodeFrom(from, func(l tree.Leaf) bool {
			body := view.table.Node(l.ID)
			if size += len(body); isLeafStub(body) {
				size += int(leafRef(body).Length)
			}
			leaves, e.next.ranks[i] = append(leaves, l.ID), e.next.ranks[i]+l.Count
			return size < e.limit/2
		})
		c.Trees[i] = tree.Root{Node: 1, Count: e.next.ranks[i] - from, Seed: root.Seed}
		trees, complete = append(trees, leaves), complete && e.next.ranks[i] == root.Count
	}
	it.Value = c.append(nil)
	writeItemHeader(b, r.key(), it)
	b.Write(it.Value)
	var elements tree.Elements
	for _, leaves := range trees {
		for _, id := range leaves {
			view.outlineLeaf(b, id, &elements)
		}
		blockWriter{b}.end()
	}
	return complete
}
