package store

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// The snapshot format, little endian:
//
//	+----------+--------+------------+------+----------+-------+
//	| RKVSTATE | format | tombstones | seed | revision | count |   header, 40 bytes
//	+----------+--------+------------+------+----------+-------+
//	| version |                                                    per tombstone bucket
//	+---------+
//	| keyLen | valueLen | version | expireAt | key | value |       per key, count times
//	+--------+----------+---------+----------+-----+-------+
//	| records |                                                    number of idempotency records
//	+----+----+--------+----------+--------+-------+
//	| id | fingerprint | expireAt | length | reply |               per record, oldest first
//	+----+-----+-------+----------+--------+-------+
//	| revision | length | users |                                  the user list
//	+----------+--------+-------+
//	| entries |                                                    number of metadata entries
//	+---------+-+---------+--------+------+-------+
//	| namespace | nameLen | length | name | value |                per entry; see metadata.go
//	+--------+--+------+--+--------+------+-------+
//	| status | pending | snapshot |                                the copy of a child; see incoming.go
//	+--------+---------+----------+
//	| crc32c |                                                     of everything before it
//	+--------+
//
// format, tombstones, keyLen, valueLen, nameLen, length and crc32c are 4 bytes, id and fingerprint are 16, namespace is
// 1, and the other numbers are 8. tombstones is the number of buckets in the tombstone summary, or 0 if no key has been
// deleted yet.
//
// The upper half of format is the number of kinds after the original ones that a reader must know. A new kind therefore needs no new
// format, and older versions refuse only the snapshots that have keys of that kind.
//
// keyLen and version also hold the kind of the value (see kind.go). A collection's value is encoded as in its record (see
// Collection), but without meaningful node IDs. The elements of each of its trees follow in blocks:
//
//	+--------+----------+-----+---+
//	| length | elements | ... | 0 |                                length and 0 are 4 bytes
//	+--------+----------+-----+---+
//
// Format 7 adds staged values (see staged.go), after the metadata. Their number (4 bytes) is followed by, for each part:
//
//	+--------+-------+------+------+-----+--------+
//	| keyLen | value | kind | tree | key | blocks |                kind and tree are 1 byte, value is 4
//	+--------+-------+------+------+-----+--------+
//
// Format 8 adds the copy of a child after them. Its pending bytes and its snapshot are divided into blocks, and either may be empty.
// Format 9 refers to value files; see snapshot_local.go.
//
// In any format, withRequestIDs adds two sections after the idempotency records: the request IDs (see request_ids.go), and the short
// replies, which are encoded like those records. Older versions take it for a newer format.
//
// Formats before 7 are only read, apart from exports, which have format 6. Format 5 lacks streams and metadata, format 4 has only
// strings, format 3 also lacks the users, and format 2 also lacks the idempotency section. Format 1 is format 2 with tombstones always 0.
const (
	snapshotMagic            = "RKVSTATE"
	latestFormat             = formatWithStubs
	formatWithStubs          = 9
	formatWithCopy           = 8
	formatWithStaged         = 7
	snapshotFormat           = 6
	formatWithoutMetadata    = 5
	formatStringsOnly        = 4
	formatWithoutUsers       = 3
	formatWithoutIdempotency = 2
	withRequestIDs           = 1 << 8
	addedKindsShift          = 16
	snapshotHeader           = 40
	snapshotRecord           = 24
	usersHeader              = 12
	snapshotBuffered         = 64 << 10
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Snapshot is a point-in-time view of a store, unaffected by later changes. It must be released.
type Snapshot struct {
	store       *Store
	segments    [][]entry
	table       *frozenTable
	seed        uint64
	revision    uint64
	count       int
	foreign     splitLeftovers
	tombstones  tombstoneSummary
	requests    requests
	users       users
	metadata    metadata
	blocks      blockSet
	staged      stagedValues
	collections [NumKinds]int
	incoming    frozenIncoming
	isSorted    bool // see Sort

	tier *frozenTier // nil without a volume
	cold coldSource  // nil without a volume
	// Each writer of a snapshot with cold values has a copy of the struct, with either outline and addStub or found set. addStub adds a
	// part to the outline. found collects the size of the values in each file, for format 9.
	outline outline
	addStub func(b *bufio.Writer, kind partKind, part []byte)
	found   map[uint32]int64
}

// Snapshot returns a copy-on-write snapshot of the store. It copies neither keys nor index entries, only the lists of
// segments (24 bytes per roughly 150 keys) and chunks. The caller must hold the write lock.
func (s *Store) Snapshot() *Snapshot {
	p := &Snapshot{
		store:      s,
		segments:   make([][]entry, 0, len(s.index.segments)),
		table:      s.freeze(),
		seed:       s.seed,
		revision:   s.revision,
		count:      s.Len(),
		foreign:    s.splitLeftovers,
		tombstones: s.tombstones,
		requests:   s.requests.freeze(),
		users:      s.users,
		metadata:   s.metadata.freeze(),
		blocks:     s.blocks.clone(),
		staged:     s.Staging.values.freeze(),

		collections: s.collections,
		incoming:    s.Incoming.freeze(),
	}
	for n := range s.index.segments {
		if seg := &s.index.segments[n]; seg.count > 0 {
			p.segments = append(p.segments, seg.slots)
		}
	}
	if p.tier = s.Tiering.freeze(); p.tier != nil {
		p.cold = &fileSource{frozenTable: p.table, tier: s.Tiering.tier}
	}
	return p
}

// HasSnapshots reports whether a snapshot has yet to be released.
func (s *Store) HasSnapshots() bool { return s.index.snapshots > 0 }

// Release frees the memory that the snapshot pins. The caller must hold the write lock. Calls after the first do
// nothing.
func (sn *Snapshot) Release() {
	if sn.store == nil {
		return
	}
	if sn.incoming.store != nil {
		sn.incoming.store.Release()
	}
	sn.tier.release()
	sn.blocks.close()
	sn.store.unfreeze(sn.table)
	*sn = Snapshot{}
}

// WriteTo serializes the snapshot. It needs no lock and may be called any time before Release. It returns the number of
// bytes written, and ErrRevoked or any error from w or from a value file.
func (sn *Snapshot) WriteTo(w io.Writer) (int64, error) {
	if sn.HasCold() {
		return sn.tier.fill(w, sn.writeOutline)
	}
	return sn.writeChecked(w, sn.format())
}

// writeChecked writes the sections and their checksum.
func (sn *Snapshot) writeChecked(w io.Writer, format uint32) (int64, error) {
	sum := &checksumWriter{w: w}
	if err := sn.writeSections(sum, format); err != nil {
		return sum.n, err
	}
	if _, err := sum.Write(binary.LittleEndian.AppendUint32(nil, sum.crc)); err != nil {
		return sum.n, fmt.Errorf("write snapshot: %w", err)
	}
	return sum.n, nil
}

func (sn *Snapshot) writeSections(sum *checksumWriter, format uint32) (err error) {
	defer CatchFailure(&err)
	b := bufio.NewWriterSize(sum, snapshotBuffered)

	buckets := sn.tombstones[:]
	if sn.tombstones == (tombstoneSummary{}) {
		buckets = nil
	}
	b.Write(sn.head(format, buckets)) // b's errors are sticky and returned by Flush

	buf := make([]byte, 0, 4<<10) // see itemIn
	sn.eachRecord(func(r record) bool {
		sn.writeRecord(b, r, buf)
		return sum.err == nil
	})
	sn.requests.long.writeTo(b)
	if sn.hasRequestIDs() {
		sn.requests.writeIDs(b)
	}
	b.Write(sn.users.encode())
	err = sn.metadata.writeTo(b, &sn.blocks)
	sn.staged.writeTo(b, sn.treeNodes())
	if format >= formatWithCopy && err == nil {
		err = sn.incoming.writeTo(b, sn)
	}
	if err = cmp.Or(err, b.Flush(), sum.err); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return nil
}

// treeNodes returns the snapshot's nodes, including the cold ones.
func (sn *Snapshot) treeNodes() tree.Nodes {
	if sn.cold != nil {
		return sn.cold
	}
	return sn.table
}

// ownRecord is like Store.ownRecord.
func (sn *Snapshot) ownRecord(e entry) record {
	if e == 0 {
		return nil
	}
	r := sn.table.record(e.location())
	if r == nil || sn.foreign.has(r.key()) {
		return nil
	}
	return r
}

// head encodes the header and the tombstone summary.
func (sn *Snapshot) head(format uint32, buckets []uint64) []byte {
	head := make([]byte, 0, snapshotHeader+8*len(buckets))
	head = append(head, snapshotMagic...)
	if sn.hasRequestIDs() {
		format |= withRequestIDs
	}
	head = binary.LittleEndian.AppendUint32(head, format|sn.addedKinds()<<addedKindsShift)
	head = binary.LittleEndian.AppendUint32(head, uint32(len(buckets)))
	head = binary.LittleEndian.AppendUint64(head, sn.seed)
	head = binary.LittleEndian.AppendUint64(head, sn.revision)
	head = binary.LittleEndian.AppendUint64(head, uint64(sn.count))
	for _, version := range buckets {
		head = binary.LittleEndian.AppendUint64(head, version)
	}
	return head
}

// hasRequestIDs reports whether the format has withRequestIDs. That also keeps older versions from taking BorrowedTimes for damage.
func (sn *Snapshot) hasRequestIDs() bool {
	return sn.requests.hasIDs() || len(sn.metadata.namespaces[BorrowedTimes]) > 0
}

// addedKinds returns the upper half of the format.
func (sn *Snapshot) addedKinds() uint32 {
	kinds := originalKinds
	for kind, keys := range sn.collections {
		if keys > 0 {
			kinds = max(kinds, kind+1)
		}
	}
	for _, parts := range sn.staged {
		for _, x := range parts {
			kinds = max(kinds, int(x.Kind)+1)
		}
	}
	return uint32(kinds - originalKinds)
}

// format returns the format in which the snapshot is written. Readers take formatWithCopy for a merge in progress.
func (sn *Snapshot) format() uint32 {
	if sn.incoming.status != (CopyStatus{}) {
		return formatWithCopy
	}
	return formatWithStaged
}

func appendItemHeader(dst, key []byte, it Item) []byte {
	keyBits, versionBits := it.Kind.bits()
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(key))|keyBits)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(it.Value)))
	dst = binary.LittleEndian.AppendUint64(dst, it.Version|versionBits)
	return binary.LittleEndian.AppendUint64(dst, uint64(it.ExpireAt))
}

func writeItemHeader(b *bufio.Writer, key []byte, it Item) {
	b.Write(appendItemHeader(b.AvailableBuffer(), key, it))
	b.Write(key)
}

func (sn *Snapshot) writeRecord(b *bufio.Writer, r record, buf []byte) {
	it := r.itemIn(buf)
	switch {
	case !it.IsCold():
	case sn.found != nil:
		sn.writeStub(b, r)
		return
	case sn.addStub != nil:
		sn.addStub(b, recordPart, r[:r.size()])
		return
	default:
		it = sn.cold.item(r)
	}
	writeItemHeader(b, r.key(), it)
	if !it.HasTrees() { // the value is complete without trees
		b.Write(it.Value)
		return
	}
	sn.writeCollection(b, it)
}

func (sn *Snapshot) writeCollection(b *bufio.Writer, it Item) {
	c := it.Collection()
	roots := c.Trees
	for i := range c.roots() {
		c.Trees[i].Node = 1 // a placeholder; the reader allocates its own nodes
	}
	b.Write(c.append(nil))
	for i, root := range roots {
		if root.Node != 0 {
			sn.writeTree(b, &tree.Tree{Root: root, Nodes: sn.treeNodes(), Order: layouts[it.Kind].orders[i]})
			b.Write([]byte{0, 0, 0, 0})
		}
	}
}

func (sn *Snapshot) writeTree(b *bufio.Writer, t *tree.Tree) {
	switch {
	case sn.found != nil:
		t.EachLeafNode(func(l tree.Leaf) { sn.writeLeafBlock(b, l) })
	case sn.addStub != nil:
		var elements tree.Elements
		t.EachLeafNode(func(l tree.Leaf) { sn.outlineLeaf(b, l.ID, &elements) })
	default:
		t.EachLeaf(func(elements tree.Elements) { writeBlock(b, elements) })
	}
}

func writeBlock(b *bufio.Writer, elements tree.Elements) {
	b.Write(binary.LittleEndian.AppendUint32(b.AvailableBuffer(), uint32(len(elements))))
	b.Write(elements)
}

// checksumWriter counts the bytes written and computes their CRC.
type checksumWriter struct {
	w   io.Writer
	n   int64
	crc uint32
	err error
}

func (w *checksumWriter) Write(b []byte) (int, error) {
	n, err := w.w.Write(b)
	w.n += int64(n)
	w.crc = crc32.Update(w.crc, castagnoli, b[:n])
	w.err = cmp.Or(w.err, err)
	return n, err
}
