package store

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/tree"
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
//	+-----------+---------+--------+------+-------+
//	| crc32c |                                                     of everything before it
//	+--------+
//
// format, tombstones, keyLen, valueLen, nameLen, length and crc32c are 4 bytes, id and fingerprint are 16, namespace is
// 1, and the other numbers are 8. tombstones is the number of buckets in the tombstone summary, or 0 if no key has been
// deleted yet.
//
// The top four bits of a version are the kind of the value. A collection's value is encoded as in its record (see
// Collection), but without meaningful node IDs. The elements of each of its trees follow in blocks:
//
//	+--------+----------+-----+---+
//	| length | elements | ... | 0 |                                length and 0 are 4 bytes
//	+--------+----------+-----+---+
//
// A snapshot is written in the oldest format that can represent its content, so that nodes running older versions can
// read it. Format 5 lacks streams and metadata, format 4 has only strings, format 3 also lacks the users, and format 2
// also lacks the idempotency section. Format 1 is format 2 with tombstones always 0.
const (
	snapshotMagic            = "RKVSTATE"
	snapshotFormat           = 6
	formatWithoutMetadata    = 5
	formatStringsOnly        = 4
	formatWithoutUsers       = 3
	formatWithoutIdempotency = 2
	snapshotHeader           = 40
	snapshotRecord           = 24
	usersHeader              = 12
	snapshotBuffered         = 64 << 10
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Snapshot is a point-in-time view of a store, unaffected by later changes. It must be released.
type Snapshot struct {
	store            *Store
	segments         [][]entry
	chunks           [][]byte
	seed             uint64
	revision         uint64
	count            int
	foreign          foreignKeys
	tombstones       tombstoneSummary
	idempotency      []idempotencyChunk
	idempotencyCount int // number of idempotency records
	users            users
	metadata         metadata
	nodes            frozenNodes
	collections      [kinds]int
}

// Snapshot returns a copy-on-write snapshot of the store. It copies neither keys nor index entries, only the lists of
// segments (24 bytes per roughly 150 keys) and chunks. The caller must hold the write lock.
func (s *Store) Snapshot() *Snapshot {
	p := &Snapshot{
		store:            s,
		segments:         make([][]entry, 0, len(s.index.segments)),
		chunks:           make([][]byte, len(s.arena.chunks)),
		seed:             s.seed,
		revision:         s.revision,
		count:            s.Len(),
		foreign:          s.foreign,
		tombstones:       s.tombstones,
		idempotency:      slices.Clone(s.idempotency.chunks),
		idempotencyCount: s.idempotency.count,
		users:            s.users,
		metadata:         s.metadata.freeze(),
		nodes:            s.nodes.freeze(),

		collections: s.collections,
	}
	for n := range s.index.segments {
		if g := &s.index.segments[n]; g.count > 0 {
			p.segments = append(p.segments, g.slots)
		}
	}
	for n := range s.arena.chunks {
		p.chunks[n] = s.arena.chunks[n].data
	}
	s.index.epoch++
	s.index.snapshots++
	s.compact.victim = 0 // the snapshot now pins that chunk
	return p
}

// Len returns the number of keys in the snapshot.
func (p *Snapshot) Len() int { return p.count }

// Revision returns the store's revision at the time of the snapshot.
func (p *Snapshot) Revision() uint64 { return p.revision }

// Release frees the memory that the snapshot pins. It takes the store's lock, so the caller must not hold it. Calls
// after the first do nothing.
func (p *Snapshot) Release() {
	if p.store == nil {
		return
	}
	s := p.store
	s.Lock()
	defer s.Unlock()
	s.index.snapshots--
	if s.index.snapshots == 0 {
		s.pinned, s.index.copied = 0, 0
	}
	s.compact.notBefore = 0
	*p = Snapshot{}
}

// WriteTo serializes the snapshot. It needs no lock and may be called any time before Release. It returns the number of
// bytes written and any error from w.
func (p *Snapshot) WriteTo(w io.Writer) (int64, error) {
	sum := &checksumWriter{w: w}
	b := bufio.NewWriterSize(sum, snapshotBuffered)

	buckets := p.tombstones[:]
	if p.tombstones == (tombstoneSummary{}) {
		buckets = nil
	}
	format := p.format()
	b.Write(p.head(format, buckets)) // b's errors are sticky and returned by Flush

	buf := make([]byte, 0, 4<<10) // see itemIn
	for _, slots := range p.segments {
		for _, e := range slots {
			if l := e.location(); e != 0 && p.chunks[l.chunk()] != nil {
				if r := record(p.chunks[l.chunk()][l.offset():]); !p.foreign.has(r.key()) {
					p.writeRecord(b, r, buf)
				}
			}
		}
		if sum.err != nil {
			break
		}
	}
	if format > formatWithoutIdempotency {
		b.Write(binary.LittleEndian.AppendUint64(nil, uint64(p.idempotencyCount)))
		for _, c := range p.idempotency {
			b.Write(c.buf[c.head:])
		}
	}
	if format > formatWithoutUsers {
		b.Write(p.users.encode())
	}
	if format > formatWithoutMetadata {
		b.Write(p.metadata.encode())
	}
	if err := b.Flush(); err != nil {
		return sum.n, fmt.Errorf("write snapshot: %w", err)
	}
	if _, err := sum.Write(binary.LittleEndian.AppendUint32(nil, sum.crc)); err != nil {
		return sum.n, fmt.Errorf("write snapshot: %w", err)
	}
	return sum.n, nil
}

// head encodes the header and the tombstone summary.
func (p *Snapshot) head(format uint32, buckets []uint64) []byte {
	head := make([]byte, 0, snapshotHeader+8*len(buckets))
	head = append(head, snapshotMagic...)
	head = binary.LittleEndian.AppendUint32(head, format)
	head = binary.LittleEndian.AppendUint32(head, uint32(len(buckets)))
	head = binary.LittleEndian.AppendUint64(head, p.seed)
	head = binary.LittleEndian.AppendUint64(head, p.revision)
	head = binary.LittleEndian.AppendUint64(head, uint64(p.count))
	for _, version := range buckets {
		head = binary.LittleEndian.AppendUint64(head, version)
	}
	return head
}

// format returns the oldest format that can represent the snapshot.
func (p *Snapshot) format() uint32 {
	switch {
	case p.metadata.count() > 0 || p.collections[Stream] > 0:
		return snapshotFormat
	case p.collections != [kinds]int{}:
		return formatWithoutMetadata
	case p.users.revision > 0:
		return formatStringsOnly
	case p.idempotencyCount > 0:
		return formatWithoutUsers
	default:
		return formatWithoutIdempotency
	}
}

func (p *Snapshot) writeRecord(b *bufio.Writer, r record, buf []byte) {
	var h [snapshotRecord]byte
	it := r.itemIn(buf)
	binary.LittleEndian.PutUint32(h[0:], uint32(r.keyLen()))
	binary.LittleEndian.PutUint32(h[4:], uint32(len(it.Value)))
	binary.LittleEndian.PutUint64(h[8:], it.Version|uint64(it.Kind)<<kindShift)
	binary.LittleEndian.PutUint64(h[16:], uint64(it.ExpireAt))
	b.Write(h[:])
	b.Write(r.key())
	if !it.hasTrees() { // the value is complete without trees
		b.Write(it.Value)
		return
	}
	p.writeCollection(b, it)
}

func (p *Snapshot) writeCollection(b *bufio.Writer, it Item) {
	c := it.Collection()
	roots := c.Trees
	for i := range c.roots() {
		c.Trees[i].Node = 1 // a placeholder; the reader allocates its own nodes
	}
	b.Write(c.append(nil))
	for _, root := range roots {
		if root.Node == 0 {
			continue
		}
		t := tree.Tree{Root: root, Nodes: p.nodes}
		t.EachLeaf(func(elements tree.Elements) {
			b.Write(binary.LittleEndian.AppendUint32(nil, uint32(len(elements))))
			b.Write(elements)
		})
		b.Write([]byte{0, 0, 0, 0})
	}
}

// checksumWriter counts the bytes written and computes their CRC.
type checksumWriter struct {
	w   io.Writer
	n   int64
	crc uint32
	err error
}

func (s *checksumWriter) Write(b []byte) (int, error) {
	n, err := s.w.Write(b)
	s.n += int64(n)
	s.crc = crc32.Update(s.crc, castagnoli, b[:n])
	s.err = err
	return n, err
}
