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
//	+----------+--------+--------+------+----------+-------+
//	| RKVSTATE | format |  gone  | seed | revision | count |   header, 40 bytes
//	+----------+--------+--------+------+----------+-------+
//	| version |                                              gone times
//	+---------+
//	| keyLen | valueLen | version | expireAt | key | value |   count times
//	+--------+----------+---------+----------+-----+-------+
//	| answers |                                              their number
//	+----+----+--------+----------+--------+--------+
//	| id | fingerprint | expireAt | length | answer |        answers times, oldest first
//	+----+-----+-------+----------+--------+--------+
//	| revision | length | document |                          of the users
//	+----------+--------+----------+
//	| documents |                                            their number
//	+-------+---+-----+--------+------+----------+
//	| shelf | nameLen | length | name | document |            documents times; see annex.go
//	+-------+---------+--------+------+----------+
//	| crc32c |                                               of all before it
//	+--------+
//
// format, gone, keyLen, valueLen, nameLen, length and crc32c are 4 bytes, id and fingerprint 16,
// shelf 1, the others 8. gone is the number of buckets that deleted keys are remembered in, or 0
// if there was none yet.
//
// The four top bits of a version are the kind of the value. That of a collection is as in its
// record (see Collection), without the numbers of nodes; the elements of each of its trees
// follow it, in pieces:
//
//	+--------+----------+-----+---+
//	| length | elements | ... | 0 |                            length and 0 are 4 bytes
//	+--------+----------+-----+---+
//
// The earliest format that has all there is to write is written, so that nodes of earlier
// versions can read it: format 5 lacks streams and the documents, format 4 has strings only, format 3 lacks the users, format 2 also the
// answers and their number. Format 1 is format 2 with 0 as gone.
const (
	snapshotMagic        = "RKVSTATE"
	snapshotFormat       = 6
	formatWithoutAnnex   = 5
	formatOfStrings      = 4
	formatWithoutUsers   = 3
	formatWithoutAnswers = 2
	snapshotHeader       = 40
	snapshotRecord       = 24
	usersHeader          = 12
	snapshotBuffered     = 64 << 10
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Snapshot is the content of a store at one moment. It stays as it is while the
// store changes. It must be released.
type Snapshot struct {
	store       *Store
	segments    [][]entry
	chunks      [][]byte
	seed        uint64
	revision    uint64
	count       int
	apart       apart
	gone        gone
	answers     []answerChunk
	answered    int // how many answers there are
	users       users
	annex       annex
	nodes       frozenNodes
	collections [kinds]int
}

// Snapshot freezes the content. It copies neither keys nor entries, only the lists
// of segments (24 bytes for about 150 keys) and of chunks; what is changed later
// is copied then. It needs the lock for writing.
func (s *Store) Snapshot() *Snapshot {
	p := &Snapshot{
		store:    s,
		segments: make([][]entry, 0, len(s.index.segments)),
		chunks:   make([][]byte, len(s.arena.chunks)),
		seed:     s.seed,
		revision: s.revision,
		count:    s.Len(),
		apart:    s.apart,
		gone:     s.gone,
		answers:  slices.Clone(s.answers.chunks),
		answered: s.answers.count,
		users:    s.users,
		annex:    s.annex.freeze(),
		nodes:    s.nodes.freeze(),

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
	s.index.shared++
	s.compact.victim = 0 // its chunk is held now
	return p
}

// Len returns the number of keys in the snapshot.
func (p *Snapshot) Len() int { return p.count }

// Revision returns the revision that the store had.
func (p *Snapshot) Revision() uint64 { return p.revision }

// Release gives up what the snapshot holds in memory. It takes the store's lock,
// so the caller must not hold it. Only the first call does something.
func (p *Snapshot) Release() {
	if p.store == nil {
		return
	}
	s := p.store
	s.Lock()
	defer s.Unlock()
	s.index.shared--
	if s.index.shared == 0 {
		s.pinned, s.index.copied = 0, 0
	}
	s.compact.notBefore = 0
	*p = Snapshot{}
}

// WriteTo writes the snapshot out. It needs no lock and may be called until
// Release. It returns the number of bytes written and the writer's error.
func (p *Snapshot) WriteTo(w io.Writer) (int64, error) {
	sum := &summingWriter{w: w}
	b := bufio.NewWriterSize(sum, snapshotBuffered)

	buckets := p.gone[:]
	if p.gone == (gone{}) {
		buckets = nil
	}
	format := p.format()
	b.Write(p.head(format, buckets)) // errors stick to b and come out of Flush

	room := make([]byte, 0, 4<<10) // see itemIn
	for _, slots := range p.segments {
		for _, e := range slots {
			if l := e.location(); e != 0 && p.chunks[l.chunk()] != nil {
				if r := record(p.chunks[l.chunk()][l.offset():]); !p.apart.has(r.key()) {
					p.writeRecord(b, r, room)
				}
			}
		}
		if sum.err != nil {
			break
		}
	}
	if format > formatWithoutAnswers {
		b.Write(binary.LittleEndian.AppendUint64(nil, uint64(p.answered)))
		for _, c := range p.answers {
			b.Write(c.buf[c.head:])
		}
	}
	if format > formatWithoutUsers {
		b.Write(p.users.encode())
	}
	if format > formatWithoutAnnex {
		b.Write(p.annex.encode())
	}
	if err := b.Flush(); err != nil {
		return sum.n, fmt.Errorf("write snapshot: %w", err)
	}
	if _, err := sum.Write(binary.LittleEndian.AppendUint32(nil, sum.crc)); err != nil {
		return sum.n, fmt.Errorf("write snapshot: %w", err)
	}
	return sum.n, nil
}

// head returns what comes before the keys.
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

// format returns the earliest one that has all of the snapshot.
func (p *Snapshot) format() uint32 {
	switch {
	case p.annex.count() > 0 || p.collections[Stream] > 0:
		return snapshotFormat
	case p.collections != [kinds]int{}:
		return formatWithoutAnnex
	case p.users.revision > 0:
		return formatOfStrings
	case p.answered > 0:
		return formatWithoutUsers
	default:
		return formatWithoutAnswers
	}
}

func (p *Snapshot) writeRecord(b *bufio.Writer, r record, room []byte) {
	var h [snapshotRecord]byte
	it := r.itemIn(room)
	binary.LittleEndian.PutUint32(h[0:], uint32(r.keyLen()))
	binary.LittleEndian.PutUint32(h[4:], uint32(len(it.Value)))
	binary.LittleEndian.PutUint64(h[8:], it.Version|uint64(it.Kind)<<kindShift)
	binary.LittleEndian.PutUint64(h[16:], uint64(it.ExpireAt))
	b.Write(h[:])
	b.Write(r.key())
	if !it.hasTrees() { // a record has what a snapshot has
		b.Write(it.Value)
		return
	}
	p.writeCollection(b, it)
}

func (p *Snapshot) writeCollection(b *bufio.Writer, it Item) {
	c := it.Collection()
	roots := c.Trees
	for i := range c.roots() {
		c.Trees[i].Node = 1 // any number: whoever reads it makes nodes of its own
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

// summingWriter counts and sums what passes.
type summingWriter struct {
	w   io.Writer
	n   int64
	crc uint32
	err error
}

func (s *summingWriter) Write(b []byte) (int, error) {
	n, err := s.w.Write(b)
	s.n += int64(n)
	s.crc = crc32.Update(s.crc, castagnoli, b[:n])
	s.err = err
	return n, err
}
