package store

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
)

// A snapshot for another node or for a backup includes the cold values. It is first written as an outline, a sequence of parts in which
// stubs stand for those values. A filler then reads them from their files, many at a time.

// partKind says what a part of an outline contains.
type partKind uint8

const (
	literalPart partKind = iota // bytes of the snapshot
	recordPart                  // a cold record
	leafPart                    // the stub of a leaf
	piecePart                   // ends a piece of an Exporter
	copyPart                    // begins the outline of the copy of a child, which is a snapshot within the snapshot
	copyEndPart                 // ends it
)

// outline receives the parts of a snapshot. It must copy what it retains.
type outline func(kind partKind, part []byte) error

// Write implements io.Writer for the literal parts.
func (o outline) Write(b []byte) (int, error) { return len(b), o(literalPart, b) }

// stubRef returns where the value of a recordPart or a leafPart is stored.
func stubRef(kind partKind, part []byte) valuefile.Ref {
	if kind == recordPart {
		return record(part).ref()
	}
	return valuefile.DecodeRef(part)
}

// coldSource reads the values that a snapshot needs immediately.
type coldSource interface {
	tree.Nodes
	item(r record) Item
}

// fileSource is the coldSource of a snapshot that holds no lock. It panics with a readFailure.
type fileSource struct {
	*frozenTable
	tier  *tier
	found map[uint32]int64 // may be nil; see frozenTier
}

func (f *fileSource) item(r record) Item { return r.withValue(f.tier.mustRead(r.ref(), false)) }

func (f *fileSource) Node(id uint32) []byte {
	body := f.frozenTable.Node(id)
	if !isLeafStub(body) {
		return body
	}
	if f.found != nil {
		f.found[leafRef(body).File] += coldLength(body)
	}
	return f.tier.mustRead(leafRef(body), false)
}

// writeOutline writes everything but the final checksum.
func (sn *Snapshot) writeOutline(to outline) error {
	outlined, sum := sn.outlinedTo(to)
	return outlined.writeSections(sum, sn.format())
}

// outlinedTo returns a copy of the snapshot that adds its stubs to an outline, and the writer for the literal parts.
func (sn *Snapshot) outlinedTo(to outline) (*Snapshot, *checksumWriter) {
	outlined, sum := *sn, &checksumWriter{w: to}
	outlined.outline = to
	outlined.addStub = func(b *bufio.Writer, kind partKind, part []byte) {
		if b.Flush() == nil && sum.err == nil {
			sum.err = to(kind, part)
		}
	}
	return &outlined, sum
}

// outlineAsCopy adds the snapshot of a copy to the outline of its parent, after the literal parts in b.
func (sn *Snapshot) outlineAsCopy(b *bufio.Writer, to outline) error {
	if err := b.Flush(); err != nil {
		return err
	}
	if err := to(copyPart, nil); err != nil {
		return err
	}
	if err := sn.writeOutline(to); err != nil {
		return err
	}
	return to(copyEndPart, nil)
}

// outlineLeaf adds a leaf to the outline, as one block. It reuses buf.
func (sn *Snapshot) outlineLeaf(b *bufio.Writer, id uint32, buf *tree.Elements) {
	body := sn.table.Node(id)
	if isLeafStub(body) {
		sn.addStub(b, leafPart, body[:leafStubBytes])
	} else {
		*buf = tree.AppendLeaf((*buf)[:0], body)
		writeBlock(b, *buf)
	}
}

// fillBytes is the amount of a snapshot that a filler reads ahead.
const fillBytes = 1 << 20

// filler turns an outline into a snapshot.
type filler struct {
	tier  *tier
	sum   checksumWriter
	out   *bufio.Writer
	parts []queuedPart
	buf   []byte // the content of parts
	refs  []valuefile.Ref
	bytes int // of buf and of the values of refs
	// child receives the parts between a copyPart and a copyEndPart.
	child *filler
}

type queuedPart struct {
	kind partKind
	end  int
}

// newFiller returns a filler that writes to w. t may be nil if the outline has no stubs.
func newFiller(t *tier, w io.Writer) *filler {
	f := &filler{tier: t, sum: checksumWriter{w: w}}
	f.out = bufio.NewWriterSize(&f.sum, snapshotBuffered)
	return f
}

// fill writes the snapshot whose outline write produces.
func (t *tier) fill(w io.Writer, write func(outline) error) (int64, error) {
	f := newFiller(t, w)
	err := write(f.add)
	if err == nil {
		err = f.finish()
	}
	return f.sum.n, err
}

// finish writes the remaining parts and the checksum.
func (f *filler) finish() error {
	if err := f.flush(); err != nil {
		return err
	}
	_, err := f.sum.Write(binary.LittleEndian.AppendUint32(nil, f.sum.crc))
	return err
}

func (f *filler) add(kind partKind, part []byte) error {
	switch child := f.child; {
	case kind == copyEndPart:
		f.child = nil
		return child.finish()
	case child != nil:
		return child.add(kind, part)
	case kind == copyPart:
		f.child = newFiller(f.tier, blockWriter{f.out})
		return f.flush()
	case kind != literalPart:
		ref := stubRef(kind, part)
		f.refs, f.bytes = append(f.refs, ref), f.bytes+int(ref.Length)
	}
	f.buf, f.bytes = append(f.buf, part...), f.bytes+len(part)
	if f.parts = append(f.parts, queuedPart{kind, len(f.buf)}); f.bytes < fillBytes {
		return nil
	}
	return f.flush()
}

func (f *filler) flush() (err error) {
	var found [][]byte
	if len(f.refs) > 0 {
		if found, err = f.tier.Files.ReadAll(f.refs); err != nil {
			return f.tier.fail(err)
		}
	}
	if slices.ContainsFunc(found, func(stored []byte) bool { return stored == nil }) {
		return valuefile.ErrReleased // the node is stopping
	}
	var elements tree.Elements
	from := 0
	for _, p := range f.parts {
		switch part := f.buf[from:p.end]; p.kind {
		case literalPart:
			f.out.Write(part) // errors are sticky
		case recordPart:
			it := record(part).withValue(found[0])
			writeItemHeader(f.out, record(part).key(), it)
			f.out.Write(it.Value)
			found = found[1:]
		case leafPart:
			elements, found = tree.AppendLeaf(elements[:0], found[0]), found[1:]
			writeBlock(f.out, elements)
		}
		from = p.end
	}
	f.parts, f.buf, f.refs, f.bytes = f.parts[:0], f.buf[:0], f.refs[:0], 0
	return f.out.Flush()
}

// Detached is a snapshot whose outline is in a temporary file, so it pins no memory. It must be closed.
type Detached struct {
	tier    *tier
	files   *Files
	scratch *valuefile.Scratch
}

// partHeader is the size of the kind, the length and the checksum that precede a part in the file of a Detached.
const partHeader = 9

// Detach returns a copy of the snapshot that stays valid after Release. It returns nil if that is not worthwhile, because writing the
// snapshot would take no longer, or if the volume has no space. It needs no lock.
func (sn *Snapshot) Detach() *Detached {
	// An outline has no stubs for staged values.
	if child := sn.incoming.store; !sn.HasCold() || len(sn.staged) > 0 || child != nil && len(child.staged) > 0 {
		return nil
	}
	return sn.detach(sn.writeOutline)
}

// detach saves the outline that write produces. It returns nil if that fails, or if the store has no volume with space for it.
func (sn *Snapshot) detach(write func(outline) error) *Detached {
	if sn.tier == nil || sn.tier.MayDetach != nil && !sn.tier.MayDetach() {
		return nil
	}
	t := sn.tier.tier
	d := &Detached{tier: t, files: sn.tier.files.Clone(nil)}
	var err error
	if d.scratch, err = t.Files.NewScratch(d.files); err == nil {
		b := bufio.NewWriterSize(d.scratch, snapshotBuffered)
		err = errors.Join(write(func(kind partKind, part []byte) error {
			head := binary.LittleEndian.AppendUint32(append(b.AvailableBuffer(), byte(kind)), uint32(len(part)))
			b.Write(binary.LittleEndian.AppendUint32(head, crc32.Update(uint32(kind), castagnoli, part)))
			_, err := b.Write(part)
			return err
		}), b.Flush())
	}
	if err != nil {
		d.Close()
		return nil
	}
	return d
}

// WriteTo is like Snapshot.WriteTo.
func (d *Detached) WriteTo(w io.Writer) (int64, error) {
	return d.tier.fill(w, func(to outline) error {
		for in := d.reader(); ; {
			if _, err := in.r.Peek(1); errors.Is(err, io.EOF) {
				return nil
			}
			if err := readPart(in, to); err != nil {
				return err
			}
		}
	})
}

func (d *Detached) reader() *checksumReader {
	return &checksumReader{r: bufio.NewReaderSize(d.scratch.Reader(), snapshotBuffered)}
}

// readPart passes on the next part from the file of a Detached.
func readPart(in *checksumReader, to outline) error {
	head, err := in.next(partHeader)
	if err != nil {
		return err
	}
	kind, length, crc := partKind(head[0]), binary.LittleEndian.Uint32(head[1:]), binary.LittleEndian.Uint32(head[5:])
	part, err := in.next(int(length))
	if err != nil {
		return err
	}
	if crc32.Update(uint32(kind), castagnoli, part) != crc {
		return fmt.Errorf("temporary file, at byte %d: %w", in.n, ErrCorrupt)
	}
	return to(kind, part)
}

// Close deletes the temporary file, and releases the value files.
func (d *Detached) Close() { d.files.Close() }
